import { vi } from 'vitest';
import type { ClusterWave } from '../../../../src/k3s/planner/cluster-plan.ts';
import { GatedRun, type GatedWorld } from './gated-run.ts';
import { type Harm, Kubelets, type Oddity } from './kubelets.ts';
import { calmPolicy, found } from './sequence.ts';
import { Tape } from './tape.ts';
import { hostsOf, pendingOf, type Request, roleOf } from './wish.ts';
import { Broken, World } from './world.ts';

const never = Number.POSITIVE_INFINITY;

/**
 * One sequence: a healthy cluster gets a change that may do harm. Somebody repeats the run, with pauses, limits, kills and an unrelated
 * edit. In the end a harmful change is reverted, and a harmless one completed.
 * @returns the endings of the runs
 * @throws Broken where something came about that fleet promises will not
 */
export async function playHarm(bytes: ArrayLike<number>): Promise<readonly string[]> {
  const tape = new Tape(bytes);
  const original = { release: 1, config: 0 };
  const request: Request = {
    ...original,
    servers: ['s1', 's2', 's3'].slice(0, tape.one([3, 1])),
    agents: ['a1', 'a2', 'a3', 'a4'].slice(0, tape.below(5)),
    live: 0,
    isExternal: false,
    policy: calmPolicy,
  };
  const hosts = hostsOf(request);
  const world = new World();
  found(world, request);
  const isUpgrade = tape.percent(30);
  const harm = tape.percent(75) ? drawHarm(tape, isUpgrade) : undefined;
  // A node that is full, under pressure or cordoned can hide harm.
  const oddities: readonly Oddity[] = harm
    ? ['broken pod', 'slow pod']
    : ['broken pod', 'slow pod', 'full', 'pressure', 'cordoned'];
  const kubelets = new Kubelets(
    world,
    harm,
    new Map(hosts.map((name) => [name, tape.percent(30) ? tape.one(oddities) : undefined])),
  );
  const cluster: GatedWorld = {
    world,
    kubelets,
    records: new Map(),
    kept: new Map(hosts.map((name) => [name, { binary: 1, config: 0 }])),
  };
  const isEarly = harm !== undefined && harm.afterS <= 20;
  const begun = new Set<string>();
  let firstHarmed: readonly string[] | undefined;
  const onWave = (wave: ClusterWave): void => {
    const shown = hosts.filter((name) => kubelets.shownOn(name) !== undefined);
    if (shown.length > 0 && wave.hosts.some((name) => !begun.has(name)))
      throw new Broken(`${wave.hosts} changes, while ${shown} shows harm`);
    for (const name of wave.hosts) begun.add(name);
  };
  const endings: string[] = [];
  const run = async (lifetime: number, watch: typeof onWave): Promise<string> => {
    const ending = await new GatedRun(cluster, request, lifetime, watch).ending();
    endings.push(ending);
    for (let moment = 0; moment < 4; moment += 1) world.pass();
    return ending;
  };

  Object.assign(request, isUpgrade ? { release: 2 } : { config: 1 });
  const policy = {
    ...calmPolicy,
    agentBatch: tape.one([1, 2, '100%']) ?? 1,
    canary: tape.percent(40) ? [tape.one(hosts) ?? ''] : [],
  };
  for (let runs = 1 + tape.below(5); runs > 0; runs -= 1) {
    // A run with a limit ends its rollout, so harm that comes later counts as old.
    const limit = isEarly && !isUpgrade && tape.percent(25) ? [tape.one(hosts) ?? ''] : undefined;
    request.policy = { ...policy, limit, pauseAfter: tape.percent(40) ? ['canary', 'servers'] : [] };
    const ending = await run(tape.percent(40) ? tape.below(60) : never, (wave) => {
      onWave(wave);
      if (
        kubelets.reached.size === 0 &&
        wave.hosts.some((name) => harm?.roles.includes(roleOf(request, name)))
      )
        firstHarmed = [...(firstHarmed ?? []), ...wave.hosts];
    });
    if (harm === undefined && !['done', 'paused', 'killed'].includes(ending))
      throw new Broken(`a healthy cluster is stopped: ${ending}`);
    if (isEarly && [...kubelets.reached].some((name) => !firstHarmed?.includes(name)))
      throw new Broken(`harm has reached ${[...kubelets.reached]}, after the wave of ${firstHarmed}`);
    vi.advanceTimersByTime((tape.one([0, 10, 600]) ?? 0) * 1000);
    if (cluster.records.size === 0 && limit === undefined && ending === 'done') break;
    if (!isUpgrade && runs > 1 && tape.percent(20)) request.config |= 2;
  }

  // After a rollout that has ended well, somebody reverts it only when the harm shows.
  if (
    ![...cluster.records.values()].every((text) => text.includes('"rollout"')) ||
    cluster.records.size === 0
  )
    vi.advanceTimersByTime(600_000);
  if (harm !== undefined) Object.assign(request, original);
  request.policy = policy;
  if (tape.percent(30)) await run(tape.below(40), () => {});
  const ending = await run(never, () => {});
  const left = hosts.filter(
    (name) => pendingOf(request, world, world.machine(name)) !== 'nothing' || kubelets.testPods.has(name),
  );
  if (ending !== 'done' || left.length > 0)
    throw new Broken(`${harm ? 'the revert' : 'a healthy rollout'} leaves [${left}]: ${endings}`);
  return endings;
}

function drawHarm(tape: Tape, isUpgrade: boolean): Harm {
  const kind =
    tape.one(['pressure', 'crash', 'pressure', 'crash', 'max-pods', 'sandbox'] as const) ?? 'crash';
  return {
    kind,
    roles: tape.one([['server', 'agent'], ['agent'], ['server']] as const) ?? [],
    afterS: kind === 'pressure' || kind === 'crash' ? (tape.one([10, 0, 20, 25, 30, 45, 100]) ?? 0) : 0,
    isIn: ({ ran, runsConfig }) => (isUpgrade ? ran === 2 : (runsConfig & 1) === 1),
  };
}

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { runsVariants } from '../fleet/tiers.ts';
import { endedAs, type FleetProcess, ofKind } from './fleet-cli.ts';
import { on, remains, serviceStarts } from './lab.ts';
import { startUpgradeLab, type UpgradeLab } from './upgrade-lab.ts';

/** What the next run makes of one that sleeps or was killed. It also runs on real releases of k3s. */

const { first, patch } = testedReleases;
const soon = { timeout: 120_000, interval: 300 };
let lab: UpgradeLab;

const kubectl = (args: string) => on(lab, 'server-1', `k3s kubectl ${args}`);

function startUp(env: NodeJS.ProcessEnv = {}): FleetProcess {
  const running = lab.cli.start(['up', '--yes', '--output', 'json'], { env });
  onTestFinished(() => running.kill('SIGKILL'));
  return running;
}

/** The PIDs of `kubectl drain`. k3s hides its arguments, so each is found by the `timeout` that has started it. */
async function drains(): Promise<string[]> {
  const script = `for parent in $(pgrep -f '^timeout.*kubectl drain'); do pgrep -P $parent; done; true`;
  return (await on(lab, 'server-1', script)).match(/\d+/g) ?? [];
}

/** Begins an upgrade, and kills it while a PodDisruptionBudget blocks its drain. @returns whether that drain's kubectl still runs */
async function killedInDrain(vars: object = {}): Promise<() => Promise<boolean>> {
  await expect
    .poll(() => kubectl('get deployment web -o jsonpath={.status.availableReplicas}'), soon)
    .toBe('1');
  await lab.write({ k3s_version: patch, drain: 'agents', ...vars });
  const running = startUp();
  await running.until((event) => event.kind === 'task-started' && event.step === 'k3s_drain');
  await expect.poll(drains, soon).toHaveLength(1);
  const [pid] = await drains();
  running.kill('SIGKILL');
  await running.ended;
  return async () => (await on(lab, 'server-1', `readlink /proc/${pid}/exe; true`)) !== '';
}

beforeAll(async () => {
  const { directory } = await k3sArtifacts([first, patch]);
  const vars = {
    airgap_dir: directory,
    server_config_yaml: 'disable: [traefik, servicelb, metrics-server, local-storage]',
  };
  lab = await startUpgradeLab({ servers: 1, agents: 1, vars }, [first, patch]);
  await lab.cli.up();
  const image =
    realReleases() === undefined
      ? 'web'
      : await on(lab, 'server-1', `k3s ctr images ls -q | grep -m 1 'pause:[^@]*$'`);
  await kubectl(`apply -f - <<'END'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {nodeSelector: {kubernetes.io/hostname: agent-1}, containers: [{name: web, image: "${image}"}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: default}
spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
END`);
});

afterAll(async () => {
  await lab?.stop();
});

test('a run that wakes after a colleague has applied another value restarts nothing, and names the colleague', async () => {
  const maxPods = (count: number) =>
    lab.write({
      extra_server_args: `--kubelet-arg max-pods=${count}`,
      extra_agent_args: `--kubelet-arg max-pods=${count}`,
    });
  await maxPods(50);
  const sleeper = startUp({ FLEET_LOCK_LEASE: '6' });
  await sleeper.until(
    (event) => event.kind === 'task-finished' && event.step === 'k3s_service' && event.status === 'changed',
  );
  sleeper.kill('SIGSTOP');
  for (const node of lab.nodes.nodes)
    await expect
      .poll(
        async () =>
          Number(await on(lab, node, 'echo $(($(date +%s) - $(cat /run/fleet/lock/beat || echo 0)))')),
        soon,
      )
      .toBeGreaterThan(90);
  await maxPods(60);
  const [colleague] = ofKind((await lab.cli.up()).events, 'run-started');
  const starts = () => Promise.all(lab.nodes.nodes.map((node) => serviceStarts(lab, node)));
  const before = await starts();
  sleeper.kill('SIGCONT');
  const { code, events } = await sleeper.ended;
  expect([code, ...ofKind(events, 'run-failed').map(({ error }) => error)]).toMatchObject([
    1,
    { code: 'LOCK_LOST', message: expect.stringContaining(`run ${colleague?.run}`) },
  ]);
  expect(await starts()).toEqual(before);
  await lab.cli.plan({ expect: 0 });
});

test.runIf(runsVariants)(
  'the drain of a killed run ends by its deadline, and uncordons the node',
  async () => {
    const isDraining = await killedInDrain({ drain_timeout: 15 });
    await expect.poll(isDraining, soon).toBe(false);
    await expect.poll(lab.cordoned, soon).toEqual([]);
  },
);

test.runIf(runsVariants)('repair ends that drain before it uncordons the node', async () => {
  const isDraining = await killedInDrain();
  expect([await isDraining(), await lab.cordoned()]).toEqual([true, ['agent-1']]);
  await lab.cli.run(['repair', '--yes'], { expect: 0 });
  expect([await isDraining(), await lab.cordoned()]).toEqual([false, []]);
  for (const node of lab.nodes.nodes) expect(await remains(lab, node)).toEqual([]);
});

test('up ends it too, so that there is one drain, and upgrades the node', async () => {
  const isDraining = await killedInDrain();
  const next = startUp();
  await next.until((event) => event.kind === 'task-started' && event.step === 'k3s_drain');
  expect(await isDraining()).toBe(false);
  await expect.poll(drains, soon).toHaveLength(1);
  await kubectl('delete poddisruptionbudget web');
  const { code, events } = await next.ended;
  expect([code, endedAs(events, 'failed'), await lab.cordoned()]).toEqual([0, [], []]);
  expect(ofKind(events, 'warning')).toContainEqual(
    expect.objectContaining({ code: 'UNFINISHED_JOB', host: 'server-1' }),
  );
  expect(await lab.versions()).toEqual({ 'server-1': patch, 'agent-1': patch });
});

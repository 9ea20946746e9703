/** The time of a rollout with drains in which only fleet's queries run, on a real k3s. */
import type { StampedEvent } from '../src/engine/event.ts';
import { realReleases, testedReleases } from '../test/fleet/k3s-artifacts.ts';
import { deployWebService } from '../test/up/web-service.ts';
import { median, seconds, table } from './figures.ts';
import { measure, turned } from './measure.ts';
import type { PackedFleet } from './packed-fleet.ts';
import { fleetUp, runningCluster, writeUpgrade } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

const phases = ['between waves', 'before the restart', 'after the restart'] as const;

/** In ms for each wave. */
type QueryTimes = Record<(typeof phases)[number], number>;

/** Returns Markdown. Each run changes all nodes to the other of two patch versions. */
export async function rolloutQueries(workbench: Workbench, rounds: number): Promise<string> {
  if (realReleases() === undefined) throw new Error('rollout needs pods: set FLEET_TEST_K3S_DIR');
  await using nodes = await runningCluster(workbench, 3);
  let version = testedReleases.first;
  const rollOut = async (packed: PackedFleet): Promise<{ wallMs: number; queries: QueryTimes }> => {
    version = version === testedReleases.first ? testedReleases.patch : testedReleases.first;
    await writeUpgrade(nodes, version, 'all');
    await deployWebService(nodes, 1);
    const up = fleetUp({ packed }, nodes);
    const { code, stdout, wallMs } = await measure({ ...up, argv: [...up.argv, '--output', 'json'] });
    if (code !== 0) throw new Error(`fleet up failed:\n${stdout.slice(-4000)}`);
    const events = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as StampedEvent);
    return { wallMs, queries: queryTimes(events) };
  };
  // A new k3s unpacks itself in the first call of its kubectl, which on a server is a query.
  const unpacking = {
    name: 'the first, in which k3s unpacks itself',
    runs: [await rollOut(workbench.packed)],
  };
  const results = [...workbench.builds].map(([name, packed]) => ({
    name,
    packed,
    runs: [] as typeof unpacking.runs,
  }));
  for (let round = 0; round < rounds; round += 1)
    for (const { packed, runs } of turned(results, round)) runs.push(await rollOut(packed));
  const rows = [...results, unpacking].map(({ name, runs }) => [
    name,
    ...phases.map((phase) => seconds([median(runs.map(({ queries }) => queries[phase]))])),
    seconds(runs.map(({ queries }) => phases.reduce((sum, phase) => sum + queries[phase], 0))),
    seconds(runs.map(({ wallMs }) => wallMs)),
  ]);
  return `\n### Queries for each wave\n\n${table(['', ...phases, 'all queries', 'whole rollout'], rows)}`;
}

/** The time of the rolling play in which no task acts and nothing is waited for. Each wave must have one node. */
function queryTimes(events: readonly StampedEvent[]): QueryTimes {
  const waves = events.filter((event) => event.kind === 'wave-started');
  const queries: QueryTimes = { 'between waves': 0, 'before the restart': 0, 'after the restart': 0 };
  const working = new Set<string>();
  let phase: keyof QueryTimes | undefined;
  for (const [index, event] of events.entries()) {
    if (event.kind === 'play-started') phase = event.play === waves[0]?.play ? 'between waves' : undefined;
    if (phase === undefined) continue;
    if (event.kind === 'wave-started') phase = 'before the restart';
    else if (event.kind === 'wave-waiting') working.add(event.what);
    else if (event.kind === 'task-started' || event.kind === 'task-waiting') working.add(event.step);
    else if (event.kind === 'task-finished') working.delete(event.step);
    else if (event.kind === 'wait-ended') {
      working.delete(event.what ?? '');
      // Only queries follow the waits of a restart.
      if (working.delete('k3s_service')) phase = 'after the restart';
    }
    if (event.kind === 'task-finished' && event.step === 'k3s_uncordon') phase = 'between waves';
    const untilNextMs = Date.parse((events[index + 1] ?? event).at) - Date.parse(event.at);
    if (working.size === 0) queries[phase] += untilNextMs / waves.length;
  }
  return queries;
}

/** What a run costs the control node as one cluster grows. Three nodes are real, and the other agents are copies. */
import type { FakeFleet } from '../test/fleet/nodes.ts';
import { CopiedAgents, copiesStayReady } from './copied-agents.ts';
import { digits, median, megabytes, seconds, table, times } from './figures.ts';
import { measure, type Reading, turned } from './measure.ts';
import type { PackedFleet } from './packed-fleet.ts';
import { runningCluster } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

/** Makes `agent-1` restart. */
const oneChange = (round: number): Readonly<Record<string, object>> => ({
  'agent-1': { agent_config_yaml: `kubelet-arg: [max-pods=${200 + round}]` },
});

/** A build of fleet, with the cluster that it has installed. Another build would find changes there. */
interface Side {
  readonly name: string;
  readonly packed: PackedFleet;
  readonly nodes: FakeFleet;
}

type CopiedSide = Side & { readonly copies: CopiedAgents };

/** Returns Markdown. */
export async function clusterSize(
  workbench: Workbench,
  { counts, rounds }: { readonly counts: readonly number[]; readonly rounds: number },
): Promise<string> {
  await using sides = disposedTogether<Side>(({ nodes }) => nodes);
  for (const [name, packed] of workbench.builds)
    sides.push({ name, packed, nodes: await runningCluster({ ...workbench, packed }, 3, copiesStayReady) });
  const rows: string[][] = [];
  let smaller: { readonly count: number; readonly cpuMs: number } | undefined;
  for (const count of counts) {
    process.stderr.write(`bench: ${count} hosts\n`);
    await using runs = disposedTogether<CopiedSide & { readonly plans: Reading[] }>(({ copies }) => copies);
    for (const side of sides)
      runs.push({ ...side, copies: await CopiedAgents.start(side.nodes, count), plans: [] });
    for (let round = 0; round < rounds; round += 1)
      for (const run of turned(runs, round))
        run.plans.push(await readingOf(run, ['plan'], /Nothing to change/));
    const [own, ...others] = runs;
    if (own === undefined) throw new Error('there is no build to measure');
    const readingsOf = async (
      command: readonly string[],
      expected: RegExp,
      hostVars?: typeof oneChange,
    ): Promise<readonly Reading[]> => {
      const readings: Reading[] = [];
      for (let round = 0; round < rounds; round += 1)
        readings.push(await readingOf(own, command, expected, hostVars?.(round)));
      return readings;
    };
    const { plans } = own;
    const cpuMs = median(plans.map((reading) => reading.cpuMs));
    const further = smaller && `${digits((cpuMs - smaller.cpuMs) / (count - smaller.count))} ms`;
    smaller = { count, cpuMs };
    rows.push([...rowOf(`plan of ${count} hosts`, plans), further ?? '']);
    for (const other of others)
      rows.push([...rowOf(`– by ${other.name}: ${ratiosOf(other.plans, plans)}`, other.plans), '']);
    if (count !== counts.at(-1)) continue;
    rows.push(
      [...rowOf('– with one change', await readingsOf(['plan'], /to change on 1 host/, oneChange)), ''],
      [...rowOf('`up` with nothing to change', await readingsOf(['up', '--yes'], /Nothing to change/)), ''],
      [...rowOf('– with one change', await readingsOf(['up', '--yes'], /^Done on/m, oneChange)), ''],
    );
  }
  const head = ['', 'wall', 'control CPU', 'peak RSS', 'CPU for each further host'];
  return `\n### One cluster of many hosts\n\n${table(head, rows)}`;
}

async function readingOf(
  { packed, nodes, copies }: CopiedSide,
  command: readonly string[],
  expected: RegExp,
  hostVars?: Readonly<Record<string, object>>,
): Promise<Reading> {
  const argv = ['node', packed.entry, ...command, '-i', await copies.writeInventory(hostVars)] as const;
  const reading = await measure({ argv, cwd: nodes.directory }, { sampleMemory: true });
  const printed = reading.stdout + reading.stderr;
  if (!expected.test(printed)) throw new Error(`${argv.join(' ')} printed:\n${printed.slice(-4000)}`);
  return reading;
}

/** An empty list for `await using`. Node 20 has no `AsyncDisposableStack`. */
function disposedTogether<Item>(resourceOf: (item: Item) => AsyncDisposable): Item[] & AsyncDisposable {
  const items: Item[] = [];
  return Object.assign(items, {
    async [Symbol.asyncDispose](): Promise<void> {
      await Promise.all(items.map((item) => resourceOf(item)[Symbol.asyncDispose]()));
    },
  });
}

function ratiosOf(other: readonly Reading[], own: readonly Reading[]): string {
  const ratio = (key: 'wallMs' | 'cpuMs'): string =>
    times(median(other.map((reading) => reading[key])) / median(own.map((reading) => reading[key])));
  return `${ratio('wallMs')} the time, ${ratio('cpuMs')} the CPU time`;
}

function rowOf(label: string, readings: readonly Reading[]): readonly string[] {
  return [
    label,
    seconds(readings.map(({ wallMs }) => wallMs)),
    seconds(readings.map(({ cpuMs }) => cpuMs)),
    megabytes(Math.max(...readings.map(({ peakRss }) => peakRss ?? 0))),
  ];
}

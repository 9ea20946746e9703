/** What a run costs the control node as one cluster grows. Three nodes are real, and the other agents are copies. */
import { CopiedAgents } from './copied-agents.ts';
import { digits, median, megabytes, seconds, table } from './figures.ts';
import { measure, type Reading } from './measure.ts';
import { runningCluster } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

/** Makes `agent-1` restart. */
const oneChange = (round: number): Readonly<Record<string, object>> => ({
  'agent-1': { agent_config_yaml: `kubelet-arg: [max-pods=${200 + round}]` },
});

/** Returns Markdown. */
export async function clusterSize(
  workbench: Workbench,
  { counts, rounds }: { readonly counts: readonly number[]; readonly rounds: number },
): Promise<string> {
  await using nodes = await runningCluster(workbench, 3);
  const rows: string[][] = [];
  let smaller: { readonly count: number; readonly cpuMs: number } | undefined;
  for (const count of counts) {
    process.stderr.write(`bench: ${count} hosts\n`);
    await using copies = await CopiedAgents.start(nodes, count);
    const readingsOf = async (
      command: readonly string[],
      expected: RegExp,
      hostVars: typeof oneChange = () => ({}),
    ): Promise<readonly Reading[]> => {
      const readings: Reading[] = [];
      for (let round = 0; round < rounds; round += 1) {
        const inventory = await copies.writeInventory(hostVars(round));
        const argv = ['node', workbench.packed.entry, ...command, '-i', inventory] as const;
        const reading = await measure({ argv, cwd: nodes.directory }, { sampleMemory: true });
        const printed = reading.stdout + reading.stderr;
        if (!expected.test(printed))
          throw new Error(`${command.join(' ')} printed:\n${printed.slice(-4000)}`);
        readings.push(reading);
      }
      return readings;
    };
    const plans = await readingsOf(['plan'], /Nothing to change/);
    const cpuMs = median(plans.map((reading) => reading.cpuMs));
    const further = smaller && `${digits((cpuMs - smaller.cpuMs) / (count - smaller.count))} ms`;
    smaller = { count, cpuMs };
    rows.push([...rowOf(`plan of ${count} hosts`, plans), further ?? '']);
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

function rowOf(label: string, readings: readonly Reading[]): readonly string[] {
  return [
    label,
    seconds(readings.map(({ wallMs }) => wallMs)),
    seconds(readings.map(({ cpuMs }) => cpuMs)),
    megabytes(Math.max(...readings.map(({ peakRss }) => peakRss ?? 0))),
  ];
}

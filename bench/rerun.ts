/** A run on a cluster that is as the inventory says. */
import type { FakeFleet } from '../test/fleet/nodes.ts';
import { comparedTimes } from './figures.ts';
import { type Installer, installersOf } from './installers.ts';
import { type Command, measure, timeOf, turned, untilQuiet } from './measure.ts';
import { nodesForCluster } from './running-cluster.ts';
import { outcomeOf } from './tools.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

/** Returns Markdown. Each tool has a cluster of its own, because it would rewrite the files of another. */
export async function rerun(
  workbench: Workbench,
  {
    checkout,
    count,
    rounds,
  }: { readonly checkout: string | undefined; readonly count: number; readonly rounds: number },
): Promise<string> {
  const clusters: FakeFleet[] = [];
  try {
    const runs: (Installer & { again: Command; timesMs: number[] })[] = [];
    for (const installer of await installersOf(workbench, checkout)) {
      const nodes = await nodesForCluster(workbench, count, { ansible: true });
      clusters.push(nodes);
      const again = await installer.command(nodes);
      await timeOf(again);
      // Records that the add-ons have started.
      if (installer.isFleet) await timeOf(again);
      runs.push({ ...installer, again, timesMs: [] });
    }
    const cpu = await cpuOfNodes({ nodes: clusters.flatMap(({ nodes }) => nodes) });
    for (let round = 0; round < rounds; round += 1) {
      for (const { again, isFleet, timesMs } of turned(runs, round)) {
        await untilQuiet(cpu);
        timesMs.push(await (isFleet ? timeWithoutChange(again) : timeOf(again)));
      }
    }
    return `\n### Another run on ${count} nodes\n\n${comparedTimes(runs)}`;
  } finally {
    await Promise.all(clusters.map((nodes) => nodes.stop()));
  }
}

async function timeWithoutChange(up: Command): Promise<number> {
  const reading = await measure(up);
  if (outcomeOf('fleet', reading).changed > 0) throw new Error(`fleet changed something:\n${reading.stderr}`);
  return reading.wallMs;
}

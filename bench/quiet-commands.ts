/** What `status` and an `up` without changes cost a server and take, near and far, and a patch upgrade, for each build of fleet. */
import { readFile, writeFile } from 'node:fs/promises';
import { parseDocument } from 'yaml';
import { testedReleases } from '../test/fleet/k3s-artifacts.ts';
import type { FakeFleet } from '../test/fleet/nodes.ts';
import { Relay } from '../test/up/takeover/relay.ts';
import { digits, median, spread, table } from './figures.ts';
import { type Command, type CpuOf, sleep, timeOf, turned, untilQuiet } from './measure.ts';
import { usedDuring } from './plan-cost.ts';
import { runningCluster, writeUpgrade } from './running-cluster.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const roundTripMs = 150;

/** Returns Markdown. The ratio is that of this build to the last one of `--beside`. */
export async function quietCommands(workbench: Workbench, rounds: number): Promise<string> {
  await using nodes = await runningCluster(workbench, 3);
  const [all, server] = [await cpuOfNodes(nodes), await cpuOfNodes({ nodes: nodes.servers })];
  const builds = [...workbench.builds.values()].map(({ entry }) => entry);
  const figures = new Map<string, number[][]>();
  const note = (row: string, entry: string, ms: number): void => {
    if (!figures.has(row))
      figures.set(
        row,
        builds.map(() => []),
      );
    figures.get(row)?.[builds.indexOf(entry)]?.push(ms);
  };
  const command = (entry: string, words: string, inventory = nodes.inventoryPath): Command => ({
    argv: ['node', entry, ...words.split(' '), '-i', inventory],
    cwd: nodes.directory,
  });
  const relays = nodes.nodes.map((node) => new Relay(node, () => {}, roundTripMs / 2));
  try {
    const far = await inventoryThrough(relays, nodes);
    await untilQuiet(all);
    for (let round = 0; round < rounds; round += 1)
      for (const words of ['status', 'up --yes'])
        for (const entry of turned(builds, round)) {
          const { wallMs, cpuMs } = await costOf(command(entry, words), server);
          note(`\`${words}\`: CPU time on the server`, entry, cpuMs);
          note(`\`${words}\`: time`, entry, wallMs);
          note(`\`${words}\`: time over ${roundTripMs} ms`, entry, await timeOf(command(entry, words, far)));
        }
  } finally {
    for (const relay of relays) relay.close();
  }
  const versions = [testedReleases.patch, testedReleases.first];
  // The first change to a version also unpacks it, so it does not count.
  for (const [index, entry] of (versions.includes('') ? [] : [builds[0] as string, ...builds]).entries()) {
    await writeUpgrade(nodes, versions[index % 2] as string, 'minor');
    await untilQuiet(all);
    const wallMs = await timeOf(command(entry, 'up --yes'));
    if (index > 0) note('patch upgrade without drains: time', entry, wallMs);
  }
  const rows = [...figures].map(([row, ofBuilds]) => [
    row,
    ...ofBuilds.map((values) => `${spread(values)} ms`),
    digits(median(ofBuilds[0] ?? []) / median(ofBuilds.at(-1) ?? [])),
  ]);
  return `\n### One server and two agents\n\n${table(['', 'this build', ...builds.slice(1), 'ratio'], rows)}`;
}

/** Without what the server uses when idle. */
async function costOf(command: Command, server: CpuOf): Promise<Record<'wallMs' | 'cpuMs', number>> {
  const idle = await usedDuring([server], () => sleep(2000));
  let wallMs = 0;
  const busy = await usedDuring([server], async () => {
    wallMs = await timeOf(command);
  });
  return { wallMs, cpuMs: (busy.cpuMs[0] ?? 0) - ((idle.cpuMs[0] ?? 0) * busy.wallMs) / idle.wallMs };
}

/** @returns the path of the inventory */
async function inventoryThrough(relays: readonly Relay[], { inventoryPath }: FakeFleet): Promise<string> {
  const inventory = parseDocument(await readFile(inventoryPath, 'utf8'));
  for (const relay of relays) await relay.enterInto(inventory);
  const path = inventoryPath.replace(/\.yml$/, '-far.yml');
  await writeFile(path, String(inventory));
  return path;
}

/** `fleet status --all` beside a shell that runs `fleet status` for each cluster, one after the other or ten at a time, on clusters of one node. */
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../test/fleet/k3s-artifacts.ts';
import { type FakeFleet, startNodes } from '../test/fleet/nodes.ts';
import { digits, median, seconds, table, times } from './figures.ts';
import { type CpuOf, measure, quietly, type Reading, turned } from './measure.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

/** Lines of sh. $1 is fleet, $2 the folder of inventories. `--all` works on ten clusters at a time too. */
const ways = {
  'fleet status --all': 'exec node "$1" status --all -i "$2"',
  'a loop': 'for one in "$2"/*.yml; do node "$1" status -i "$one" || exit 1; done',
  'xargs -P 10': 'printf "%s\\n" "$2"/*.yml | xargs -P 10 -n 1 node "$1" status -i',
} as const;
type Way = keyof typeof ways;
const all = Object.keys(ways) as Way[];

interface Looked extends Reading {
  /** Processor time of the nodes, which are on this machine too. */
  readonly nodesMs: number;
}

/** Returns Markdown. */
export async function statusOfClusters(
  { packed }: Workbench,
  { count, rounds }: { readonly count: number; readonly rounds: number },
): Promise<string> {
  const airgap = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
  process.stderr.write(`bench: ${count} clusters of one node\n`);
  const nodes = await startNodes({ servers: count, vars: { airgap_dir: airgap } });
  try {
    const folder = await writeInventories(nodes);
    const argv = ['node', packed.entry, 'up', '--all', '-i', folder, '--yes'] as const;
    const { code, wallMs, stderr } = await measure({ argv, cwd: nodes.directory });
    if (code !== 0) throw new Error(`fleet up --all ended with status ${code}: ${stderr}`);
    process.stderr.write(`bench: built by fleet up --all in ${digits(wallMs / 1000)} s\n`);
    return await compareWays({ entry: packed.entry, folder, count, rounds, cpu: await cpuOfNodes(nodes) });
  } finally {
    await nodes.stop();
  }
}

/** An inventory for each server, and what they have in common. Returns their folder. */
async function writeInventories(nodes: FakeFleet): Promise<string> {
  const folder = path.join(nodes.directory, 'clusters');
  const kubeconfig = path.join(nodes.directory, 'kubeconfig');
  const { k3s_cluster: common } = parse(nodes.inventoryText({ kubeconfig })) as {
    readonly k3s_cluster: { readonly vars: object };
  };
  await mkdir(path.join(folder, 'group_vars'), { recursive: true });
  await writeFile(path.join(folder, 'group_vars', 'all.yml'), stringify(common.vars, { lineWidth: 0 }));
  for (const { name, address } of nodes.servers) {
    const inventory = { server: { hosts: { [name]: { ansible_host: address } } } };
    await writeFile(path.join(folder, `shop-${name}.yml`), stringify(inventory));
  }
  return folder;
}

/** Returns Markdown. The ways take turns on the same clusters, which must all be well. */
async function compareWays({
  entry,
  folder,
  count,
  rounds,
  cpu,
}: {
  readonly entry: string;
  readonly folder: string;
  readonly count: number;
  readonly rounds: number;
  readonly cpu: CpuOf;
}): Promise<string> {
  const readings = new Map<Way, Looked[]>(all.map((way) => [way, []]));
  const take = async (way: Way): Promise<Looked> => {
    const before = cpu.cpuMs();
    const argv = ['sh', '-c', ways[way], 'sh', entry, folder] as const;
    const reading = await measure({ argv, cwd: path.dirname(folder) }, { nodes: cpu });
    const well = [...reading.stdout.matchAll(/^\S+ +(?:ok|server +ready) /gm)].length;
    if (reading.code !== 0 || well !== count)
      throw new Error(`${way}: ${well} of ${count} clusters are well:\n${reading.stdout}${reading.stderr}`);
    return { ...reading, nodesMs: cpu.cpuMs() - before };
  };
  for (let round = 0; round < rounds; round += 1) {
    for (const way of turned(all, round)) {
      process.stderr.write(`bench: status of ${count} clusters, ${way}\n`);
      readings.get(way)?.push(await quietly(() => take(way), cpu));
    }
  }
  const figures = (way: Way, what: 'wallMs' | 'cpuMs' | 'nodesMs' | 'foreignShare'): readonly number[] =>
    (readings.get(way) ?? []).map((one) => one[what]);
  const timesOurs = (way: Way, what: 'wallMs' | 'cpuMs'): string =>
    times(median(figures(way, what)) / median(figures('fleet status --all', what)));
  const rows = all.map((way) => [
    way,
    seconds(figures(way, 'wallMs')),
    timesOurs(way, 'wallMs'),
    seconds(figures(way, 'cpuMs')),
    timesOurs(way, 'cpuMs'),
    seconds(figures(way, 'nodesMs')),
    `${digits(100 * Math.max(...figures(way, 'foreignShare')))} %`,
  ]);
  const head = ['', 'wall', 'times --all', 'control CPU', 'times --all', 'CPU of the nodes', 'others'];
  return `\n### Status of ${count} clusters of one node\n\n${table(head, rows)}`;
}

/** The processor time of a `plan` with nothing to change, on the nodes and here, beside that of a login with sudo. */
import { digits, median, spread, table } from './figures.ts';
import { type CpuOf, measure, sleep, turned, untilQuiet } from './measure.ts';
import { runningCluster } from './running-cluster.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const ways = ['plan', 'login', 'node -e 0'] as const;
type Way = (typeof ways)[number];

/** In ms. Those of the nodes are per node, without what they use when idle. */
type Cost = Readonly<Record<'here' | 'server' | 'agent', number>>;

/** A node closes the session after the command has ended. */
const closingMs = 300;

/** Returns Markdown. With FLEET_TEST_K3S_DIR the nodes run a real k3s. */
export async function planCost(
  workbench: Workbench,
  { count, rounds }: { readonly count: number; readonly rounds: number },
): Promise<string> {
  await using nodes = await runningCluster(workbench, count);
  const [all, servers, agents] = [
    await cpuOfNodes(nodes),
    await cpuOfNodes({ nodes: nodes.servers }),
    await cpuOfNodes({ nodes: nodes.agents }),
  ];
  const fleet = ['node', workbench.packed.entry] as const;
  const inventory = ['-i', nodes.inventoryPath];
  const commands: Readonly<Record<Way, readonly [string, ...string[]]>> = {
    plan: [...fleet, 'plan', ...inventory],
    login: [...fleet, 'run', '-b', 'all', ...inventory, '--', 'true'],
    'node -e 0': ['node', '-e', '0'],
  };
  const costOf = async (way: Way): Promise<Cost> => {
    const idle = await usedDuring([servers, agents], () => sleep(1000));
    let here = 0;
    const busy = await usedDuring([servers, agents], async () => {
      const { code, cpuMs, stdout, stderr } = await measure({ argv: commands[way], cwd: nodes.directory });
      if (code !== 0 || (way === 'plan' && !stdout.includes('Nothing to change')))
        throw new Error(`${way} ended with status ${code}:\n${stdout}${stderr}`);
      here = cpuMs;
      await sleep(closingMs);
    });
    const [server = 0, agent = 0] = busy.cpuMs.map(
      (used, index) => used - ((idle.cpuMs[index] ?? 0) * busy.wallMs) / idle.wallMs,
    );
    return { here, server, agent: agent / nodes.agents.length };
  };
  const costs = new Map<Way, Cost[]>(ways.map((way) => [way, []]));
  await untilQuiet(all);
  for (let round = 0; round < rounds; round += 1)
    for (const way of turned(ways, round)) costs.get(way)?.push(await costOf(way));
  const figures = (way: Way, where: keyof Cost): readonly number[] =>
    (costs.get(way) ?? []).map((cost) => cost[where]);
  const row = (label: string, where: keyof Cost, other: Way): readonly string[] => [
    label,
    `${spread(figures('plan', where))} ms`,
    `${other}: ${spread(figures(other, where))} ms`,
    digits(median(figures('plan', where)) / median(figures(other, where))),
  ];
  const rows = [
    row('the server', 'server', 'login'),
    ...(count > 1 ? [row('an agent', 'agent', 'login')] : []),
    row('the control node', 'here', 'login'),
    row('the control node', 'here', 'node -e 0'),
  ];
  return `\n### Processor time of a plan of ${count} hosts\n\n${table(['on', 'plan', 'beside', 'ratio'], rows)}`;
}

export async function usedDuring(
  groups: readonly CpuOf[],
  work: () => Promise<void>,
): Promise<{ readonly cpuMs: readonly number[]; readonly wallMs: number }> {
  const [before, begun] = [groups.map((group) => group.cpuMs()), performance.now()];
  await work();
  return {
    cpuMs: groups.map((group, index) => group.cpuMs() - (before[index] ?? 0)),
    wallMs: performance.now() - begun,
  };
}

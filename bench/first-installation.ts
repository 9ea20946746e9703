/** From bare nodes until all are Ready and CoreDNS runs: fleet beside k3s' install script and k3s-ansible, on a real k3s. */
import path from 'node:path';
import { airgapFolder, defaultK3sVersion, k3sArtifacts, realReleases } from '../test/fleet/k3s-artifacts.ts';
import type { FakeFleet, FakeNode } from '../test/fleet/nodes.ts';
import { sshOptions } from '../test/fleet/ssh-access.ts';
import { on } from '../test/up/lab.ts';
import { digits, median, seconds, table } from './figures.ts';
import { type Installer, installersOf } from './installers.ts';
import { type Command, timeOf, turned, untilQuiet } from './measure.ts';
import { nodesForCluster, withoutAddons } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

/** In ms since the start of the command. */
interface Timeline {
  readonly firstStart: number;
  readonly firstActive: number;
  readonly lastStart: number;
  readonly end: number;
}

interface Comparison {
  readonly count: number;
  readonly servers: number;
  readonly rounds: number;
  readonly checkout: string | undefined;
}

/** Returns Markdown. Every run gets new nodes. */
export async function firstInstallation(
  workbench: Workbench,
  { count, servers, rounds, checkout }: Comparison,
): Promise<string> {
  if (realReleases() === undefined) throw new Error('install needs a real k3s: set FLEET_TEST_K3S_DIR');
  const installers = [
    { name: 'the script by hand', command: byHand },
    ...(await installersOf(workbench, checkout)),
  ];
  const results = installers.map((installer) => ({ installer, timelines: [] as Timeline[] }));
  for (let round = 0; round < rounds; round += 1) {
    for (const { installer, timelines } of turned(results, round)) {
      await using nodes = await nodesForCluster(workbench, count, { servers, ansible: true });
      timelines.push(await timelineOf(installer, nodes));
      process.stderr.write(
        `bench:   ${Object.values(timelines[round] ?? {})
          .map((ms) => seconds([ms]))
          .join(', ')}\n`,
      );
    }
  }
  const scriptMs = median(results[0]?.timelines.map(({ end }) => end) ?? []);
  const rows = results.map(({ installer, timelines }) => {
    const all = (point: keyof Timeline): number[] => timelines.map((timeline) => timeline[point]);
    const points = (['firstStart', 'firstActive', 'lastStart'] as const).map((point) => median(all(point)));
    const ratio = digits(median(all('end')) / scriptMs);
    return [installer.name, ...points.map((ms) => seconds([ms])), seconds(all('end')), ratio];
  });
  const head = ['', 'first server starts', 'is active', 'last node starts', 'usable', 'ratio'];
  return `\n### First installation of ${count} nodes, ${servers} of them servers\n\n${table(head, rows)}`;
}

async function byHand(nodes: FakeFleet): Promise<Command> {
  const addresses = (some: readonly FakeNode[]): string => some.map(({ address }) => address).join(' ');
  return {
    argv: ['sh', path.join(import.meta.dirname, 'install-by-hand.sh'), ...sshOptions(nodes), '-l', 'debian'],
    env: {
      SERVERS: addresses(nodes.servers),
      AGENTS: addresses(nodes.agents),
      AIRGAP_DIR: await airgapFolder(await k3sArtifacts(), defaultK3sVersion),
      SERVER_CONFIG: withoutAddons,
    },
  };
}

async function timelineOf({ command, isFleet }: Installer, nodes: FakeFleet): Promise<Timeline> {
  const prepared = await command(nodes);
  await untilQuiet();
  const begun = monotonicMs();
  const commandMs = await timeOf(prepared);
  await untilUsable(nodes);
  // fleet waits for the same conditions.
  const end = isFleet ? commandMs : monotonicMs() - begun;
  const unitTime = async ({ name, role }: FakeNode, event: string): Promise<number> => {
    const unit = role === 'server' ? 'k3s' : 'k3s-agent';
    const microseconds = await on({ nodes }, name, `systemctl show -P ${event}TimestampMonotonic ${unit}`);
    return Number(microseconds) / 1000 - begun;
  };
  const starts = await Promise.all(nodes.nodes.map((node) => unitTime(node, 'InactiveExit')));
  const firstActive = await unitTime(nodes.node('server-1'), 'ActiveEnter');
  return { firstStart: Math.min(...starts), firstActive, lastStart: Math.max(...starts), end };
}

/** The clock of systemd's timestamps, which containers share with this machine. */
function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** `kubectl wait` fails for an object that does not exist yet. */
async function untilUsable(nodes: FakeFleet): Promise<void> {
  const conditions = [
    '--for=jsonpath={.status.availableReplicas}=1 -n kube-system deployment/coredns',
    `--for=condition=Ready ${nodes.nodes.map(({ name }) => `node/${name}`).join(' ')}`,
  ];
  const waits = conditions.map((condition) => `until k3s kubectl wait ${condition}; do sleep 0.5; done`);
  await on({ nodes }, 'server-1', `timeout 300 sh -c '${waits.join('; ')}'`);
}

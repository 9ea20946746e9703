/** A first installation from a release server, with and without a limit on what the control node sends. */
import path from 'node:path';
import { defaultK3sVersion, k3sArtifacts } from '../test/fleet/k3s-artifacts.ts';
import type { FakeFleet } from '../test/fleet/nodes.ts';
import { startReleaseServer } from '../test/fleet/release-server.ts';
import { dropPacketsTo, limitUplink } from '../test/fleet/slow-uplink.ts';
import { sshOptions } from '../test/fleet/ssh-access.ts';
import { on } from '../test/up/lab.ts';
import { digits, median, seconds, table } from './figures.ts';
import { type Command, timeOf, turned, untilQuiet } from './measure.ts';
import { fleetUp, nodesForCluster } from './running-cluster.ts';
import type { Workbench } from './workbench.ts';

const megabitsPerSecond = 10;

interface Case {
  readonly name: string;
  readonly isLimited: boolean;
  readonly isPageClosed?: true;
  readonly vars?: Readonly<Record<string, unknown>>;
  readonly command: (nodes: FakeFleet) => Command;
  /** The cases whose times together are what it is compared with. */
  readonly against?: readonly Case[];
}

/** Returns Markdown. Every run gets new nodes. Other builds run only without the limit. */
export async function slowLink(workbench: Workbench, count: number, rounds: number): Promise<string> {
  const release = path.join((await k3sArtifacts()).directory, defaultK3sVersion);
  const command = (nodes: FakeFleet): Command => fleetUp(workbench, nodes);
  const unlimited: Case = { name: 'no limit', isLimited: false, command };
  const limit = `${megabitsPerSecond} Mbit/s`;
  const onNodes: Case = {
    name: `${limit}, \`binary_source: node\``,
    isLimited: true,
    vars: { binary_source: 'node' },
    command,
  };
  const transfer: Case = {
    name: `${limit}, one transfer by ssh`,
    isLimited: true,
    command: (nodes) => ({
      argv: [
        'sh',
        '-c',
        'ssh "$@" "cat > /dev/null" < "$BINARY"',
        'sh',
        ...sshOptions(nodes),
        `debian@${nodes.node('server-1').address}`,
      ],
      env: { BINARY: path.join(release, 'k3s') },
    }),
  };
  const cases: readonly Case[] = [
    unlimited,
    ...[...workbench.builds].slice(1).map(
      ([name, packed]): Case => ({
        name: `no limit, ${name}`,
        isLimited: false,
        command: (nodes) => fleetUp({ packed }, nodes),
        against: [unlimited],
      }),
    ),
    onNodes,
    { name: `${limit}, nodes reach the release page`, isLimited: true, command, against: [onNodes] },
    transfer,
    {
      name: `${limit}, their packets to it vanish`,
      isLimited: true,
      isPageClosed: true,
      command,
      against: [transfer, unlimited],
    },
  ];
  const times = new Map(cases.map((each) => [each, [] as number[]]));
  for (let round = 0; round < rounds; round += 1)
    for (const each of turned(cases, round))
      times.get(each)?.push(await timeOfCase(workbench, count, release, each));
  const medianMs = (of: Case): number => median(times.get(of) ?? []);
  const rows = cases.map((each) => {
    const { name, against = [] } = each;
    const baseMs = against.reduce((sum, other) => sum + medianMs(other), 0);
    const ratio = `${digits(medianMs(each) / baseMs)} of ${against.map((other) => `"${other.name}"`).join(' plus ')}`;
    return [name, seconds(times.get(each) ?? []), against.length === 0 ? '' : ratio];
  });
  return `\n### First installation of ${count} nodes from a release server\n\n${table(['', 'time', 'ratio'], rows)}`;
}

async function timeOfCase(workbench: Workbench, count: number, release: string, each: Case): Promise<number> {
  await using nodes = await nodesForCluster(workbench, count, { mounts: { '/mnt/release': release } });
  await using server = await startReleaseServer({
    artifacts: await k3sArtifacts(),
    addresses: [nodes.network.gateway],
  });
  await nodes.writeInventory({
    airgap_dir: null,
    artifact_url: `${server.releasesUrl}/download`,
    k3s_install_url: server.installScriptUrl,
    ...each.vars,
  });
  // In place of a registry.
  const images = '/var/lib/rancher/k3s/agent/images';
  for (const node of nodes.nodes)
    await on(
      { nodes },
      node,
      `mkdir -p ${images} && cp /mnt/release/k3s-airgap-images-amd64.tar.zst ${images}`,
    );
  if (each.isLimited) await limitUplink(nodes, megabitsPerSecond);
  if (each.isPageClosed === true) await dropPacketsTo(nodes, server.origin);
  await untilQuiet();
  const ms = await timeOf(each.command(nodes));
  process.stderr.write(`bench:   ${each.name}: ${seconds([ms])}\n`);
  return ms;
}

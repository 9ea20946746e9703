/** The first installation of one server and its agents: fleet beside the commands that install k3s by hand. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../test/fleet/k3s-artifacts.ts';
import { type FakeFleet, startNodes } from '../test/fleet/nodes.ts';
import { median, seconds, table, times } from './figures.ts';
import { type Command, measure, untilQuiet } from './measure.ts';
import { fleetUp } from './running-cluster.ts';
import { turned } from './steps-on-one-host.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const ways = ['fleet up', 'by hand'] as const;
type Way = (typeof ways)[number];

interface Installed {
  readonly wallMs: number;
  /** Of the command and of the nodes together: on a busy machine it varies less than the wall time. */
  readonly cpuMs: number;
}

/**
 * On all nodes at once: copies k3s and its images from a folder, writes a configuration and a unit, and starts k3s. Agents retry until
 * the server answers. Then it waits until all nodes are Ready.
 */
const byHand = `set -eu
cd "$1"; options=$2; shift 2; server=$1
install() {
  scp -q $options k3s k3s-airgap-images-* "root@$1:/usr/local/bin/"
  ssh $options "root@$1" "chmod 755 /usr/local/bin/k3s; mkdir -p /etc/rancher/k3s /var/lib/rancher/k3s/agent/images
mv /usr/local/bin/k3s-airgap-images-* /var/lib/rancher/k3s/agent/images/
echo 'token: by-hand' > /etc/rancher/k3s/config.yaml
cat > /etc/systemd/system/$2.service
systemctl daemon-reload; systemctl enable --quiet $2; systemctl start $2; $4" << END
[Unit]
After=network-online.target
[Service]
Type=notify
ExecStart=/usr/local/bin/k3s $3
KillMode=process
Delegate=yes
LimitNOFILE=1048576
TasksMax=infinity
TimeoutStartSec=0
Restart=always
[Install]
WantedBy=multi-user.target
END
}
until_ready="until k3s kubectl get nodes --no-headers 2> /dev/null | grep -cw Ready | grep -qx $#; do sleep 0.5; done"
shift
for agent; do install "$agent" k3s-agent "agent --server https://$server:6443" true & done
install "$server" k3s 'server --disable=coredns' "$until_ready"`;

/** Returns Markdown. With FLEET_TEST_K3S_DIR it installs a real k3s, else the stand-in, which starts within seconds. */
export async function firstInstallation(
  workbench: Workbench,
  { count, rounds }: { readonly count: number; readonly rounds: number },
): Promise<string> {
  const folder = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
  const readings = new Map<Way, Installed[]>(ways.map((way) => [way, []]));
  for (let round = 0; round < rounds; round += 1)
    for (const way of turned(ways, round))
      readings.get(way)?.push(await installed(way, { workbench, folder, count }));
  const all = (way: Way, of: keyof Installed): readonly number[] =>
    (readings.get(way) ?? []).map((one) => one[of]);
  const timesByHand = (way: Way, of: keyof Installed): string =>
    times(median(all(way, of)) / median(all('by hand', of)));
  const rows = ways.map((way) => [
    way,
    seconds(all(way, 'wallMs')),
    timesByHand(way, 'wallMs'),
    seconds(all(way, 'cpuMs')),
    timesByHand(way, 'cpuMs'),
  ]);
  const head = ['', 'wall', 'times by hand', 'processor time', 'times by hand'];
  return `\n### First installation of 1 + ${count - 1} nodes, ${defaultK3sVersion}\n\n${table(head, rows)}`;
}

async function installed(
  way: Way,
  { workbench, folder, count }: { workbench: Workbench; folder: string; count: number },
): Promise<Installed> {
  process.stderr.write(`bench: the first installation of ${count} nodes, ${way}\n`);
  await using nodes = await startNodes({ servers: 1, agents: count - 1, vars: { airgap_dir: folder } });
  // A real k3s would ask registries for the images of its add-ons.
  for (const node of nodes.nodes) await nodes.exec(node, 'echo nameserver 127.0.0.1 > /etc/resolv.conf');
  const cpu = await cpuOfNodes(nodes);
  await untilQuiet(cpu);
  const before = cpu.cpuMs();
  const reading = await measure(await commandOf(way, { workbench, nodes, folder }), { nodes: cpu });
  if (reading.code !== 0) throw new Error(`${way} failed:\n${reading.stdout}${reading.stderr}`);
  return { wallMs: reading.wallMs, cpuMs: reading.cpuMs + cpu.cpuMs() - before };
}

async function commandOf(
  way: Way,
  { workbench, nodes, folder }: { workbench: Workbench; nodes: FakeFleet; folder: string },
): Promise<Command> {
  if (way === 'fleet up') {
    // Both ways end at Ready: with CoreDNS, fleet would also wait for its pod, whose image may be missing.
    await nodes.writeInventory({
      kubeconfig: path.join(nodes.directory, 'kubeconfig'),
      extra_server_args: '--disable=coredns',
    });
    return fleetUp(workbench, nodes);
  }
  const script = path.join(nodes.directory, 'by-hand.sh');
  await writeFile(script, byHand);
  const options = `-F /dev/null -i ${nodes.key} -o UserKnownHostsFile=${nodes.knownHostsFile}`;
  return { argv: ['sh', script, folder, options, ...nodes.nodes.map(({ address }) => address)] };
}

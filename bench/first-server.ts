/** The first installation of one server: fleet beside the commands that install k3s by hand. */
import { link, mkdir, readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { airgapFolder, defaultK3sVersion, k3sArtifacts } from '../test/fleet/k3s-artifacts.ts';
import { type FakeFleet, startNodes } from '../test/fleet/nodes.ts';
import { median, seconds, table, times } from './figures.ts';
import { type Command, measure, untilQuiet } from './measure.ts';
import { turned } from './steps-on-one-host.ts';
import { cpuOfNodes, type Workbench } from './workbench.ts';

const ways = ['fleet up', 'by hand'] as const;
type Way = (typeof ways)[number];

interface Installed {
  readonly wallMs: number;
  /** Of the command and of the node together: on a busy machine it varies less than the wall time. */
  readonly cpuMs: number;
}

/** Copies k3s and its images from a folder, writes a configuration and a unit, starts k3s, and waits until the node is Ready. */
const byHand = `set -eu
host=$1 folder=$2; shift 2; cd "$folder"
scp -q "$@" k3s $(ls | grep ^k3s-airgap-images-) "root@$host:/usr/local/bin/"
ssh "$@" "root@$host" 'chmod 755 /usr/local/bin/k3s; mkdir -p /etc/rancher/k3s /var/lib/rancher/k3s/agent/images
for images in /usr/local/bin/k3s-airgap-images-*; do [ ! -e "$images" ] || mv "$images" /var/lib/rancher/k3s/agent/images/; done
echo "write-kubeconfig-mode: \\"0600\\"" > /etc/rancher/k3s/config.yaml
cat > /etc/systemd/system/k3s.service
systemctl daemon-reload; systemctl enable --quiet k3s; systemctl start k3s
until k3s kubectl get nodes --no-headers 2> /dev/null | grep -qw Ready; do sleep 0.5; done' << 'END'
[Unit]
After=network-online.target
[Service]
Type=notify
ExecStart=/usr/local/bin/k3s server --disable=coredns
KillMode=process
Delegate=yes
LimitNOFILE=1048576
TasksMax=infinity
TimeoutStartSec=0
Restart=always
[Install]
WantedBy=multi-user.target
END`;

/** Returns Markdown. With FLEET_TEST_K3S_DIR it installs a real k3s, else the stand-in, which starts within seconds. */
export async function firstServer(
  workbench: Workbench,
  options: { readonly rounds: number },
): Promise<string> {
  const complete = await airgapFolder(await k3sArtifacts(), defaultK3sVersion);
  const folders = new Map([
    ['with its images', complete],
    ['without images', await withoutImages(complete, path.join(workbench.folder, 'without-images'))],
  ]);
  const rows: string[][] = [];
  for (const [what, folder] of folders) {
    const readings = await installed(workbench, folder, options.rounds);
    const all = (way: Way, of: keyof Installed): readonly number[] =>
      (readings.get(way) ?? []).map((one) => one[of]);
    const timesByHand = (way: Way, of: keyof Installed): string =>
      times(median(all(way, of)) / median(all('by hand', of)));
    for (const way of ways)
      rows.push([
        `${way}, ${what}`,
        seconds(all(way, 'wallMs')),
        timesByHand(way, 'wallMs'),
        seconds(all(way, 'cpuMs')),
        timesByHand(way, 'cpuMs'),
      ]);
  }
  const head = ['', 'wall', 'times by hand', 'processor time', 'times by hand'];
  return `\n### First installation of one server, ${defaultK3sVersion}\n\n${table(head, rows)}`;
}

async function installed(
  workbench: Workbench,
  folder: string,
  rounds: number,
): Promise<ReadonlyMap<Way, readonly Installed[]>> {
  const readings = new Map<Way, Installed[]>(ways.map((way) => [way, []]));
  for (let round = 0; round < rounds; round += 1) {
    for (const way of turned(ways, round)) {
      process.stderr.write(`bench: the first server, ${way}, from ${folder}\n`);
      const nodes = await startNodes({ servers: 1, vars: { airgap_dir: folder } });
      try {
        // Without its images a real k3s would ask registries for them.
        await nodes.exec(nodes.node('server-1'), 'echo nameserver 127.0.0.1 > /etc/resolv.conf');
        const cpu = await cpuOfNodes(nodes);
        await untilQuiet(cpu);
        const before = cpu.cpuMs();
        const reading = await measure(await commandOf(way, { workbench, nodes, folder }), { nodes: cpu });
        if (reading.code !== 0) throw new Error(`${way} failed:\n${reading.stdout}${reading.stderr}`);
        readings.get(way)?.push({ wallMs: reading.wallMs, cpuMs: reading.cpuMs + cpu.cpuMs() - before });
      } finally {
        await nodes.stop();
      }
    }
  }
  return readings;
}

/** The same release for hosts that fetch their images from a registry. */
async function withoutImages(complete: string, folder: string): Promise<string> {
  await mkdir(folder);
  const names = (await readdir(complete)).filter((name) =>
    /^(?:k3s|k3s-install\.sh|sha256sum-.*)$/.test(name),
  );
  for (const name of names) await link(path.join(complete, name), path.join(folder, name));
  return folder;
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
    return {
      argv: ['node', workbench.packed.entry, 'up', '-i', nodes.inventoryPath, '--yes'],
      cwd: nodes.directory,
    };
  }
  const script = path.join(nodes.directory, 'by-hand.sh');
  await writeFile(script, byHand);
  const options = ['-F', '/dev/null', '-i', nodes.key, '-o', `UserKnownHostsFile=${nodes.knownHostsFile}`];
  return { argv: ['sh', script, nodes.node('server-1').address, folder, ...options] };
}

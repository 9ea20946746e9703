/** The virtual node as a user's Linux machine: Docker on cgroup v2, fleet, and a resolver on loopback. */
import { execFileSync } from 'node:child_process';
import { chmod, cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { inject } from 'vitest';
import { type CommandResult, provideDocker, repositoryRoot } from '../fleet/docker.ts';
import { nodeImage } from '../fleet/image.ts';
import { airgapFolder, defaultK3sVersion, k3sArtifacts, realReleases } from '../fleet/k3s-artifacts.ts';
import { startVirtualNode, type VirtualNode } from '../fleet/virtual-node.ts';

/** Only the resolver of the Docker host knows it. */
export const companyHost = { name: 'wiki.company.test', address: '192.0.2.7' };

export interface DockerHost {
  readonly node: VirtualNode;
  readonly image: string;
  /** The flags with which `fleet try` needs no download. */
  readonly source: string;
  /** Runs fleet as a user who is not root. */
  fleet(args: string): Promise<CommandResult>;
  /** The settings among vm.*, kernel.* and fs.* that differ from those at the start. */
  changedKernelParameters(): Promise<readonly string[]>;
  stop(): Promise<void>;
}

const shared = '/mnt/shared';
const counters =
  /^(?:fs\.(?:dentry-|inode-|quota\.|file-nr|aio-nr)|kernel\.(?:random\.|ns_last_pid|pty\.nr|tainted|hung_task_detect_count))/;
/** Values that neither the kubelet, nor systemd, nor Debian's defaults would leave alone. */
const ownValues =
  'kernel.keys.root_maxkeys=500000 kernel.pid_max=100000 fs.file-max=500000 fs.protected_fifos=0';

export interface DockerHostOptions {
  /** More files of this machine, which the node gets in /mnt/shared. */
  readonly files?: readonly string[];
  /** A script that runs as root before Docker starts. */
  readonly beforeDocker?: string;
}

export async function startDockerHost({
  files = [],
  beforeDocker = '',
}: DockerHostOptions = {}): Promise<DockerHost> {
  await provideDocker();
  const image = await nodeImage(realReleases() === undefined ? 'debian' : 'machine');
  const directory = await stage(image, files);
  const node = await startVirtualNode({ mounts: { [shared]: directory } });
  const stop = async (): Promise<void> => {
    await node.stop();
    await rm(directory, { recursive: true, force: true });
  };
  const parameters = async (): Promise<readonly string[]> =>
    (await node.run("sysctl -a -r '^(vm|kernel|fs)[.]'")).split('\n').filter((line) => !counters.test(line));
  try {
    await node.run(`set -e; cp ${shared}/node /usr/local/bin/
      systemd-run -q node ${shared}/dns-server.cjs 127.0.0.53 ${companyHost.name} ${companyHost.address}
      echo 'nameserver 127.0.0.53' > /etc/resolv.conf
      ${beforeDocker}
      systemctl start docker; docker load -q -i ${shared}/image.tar; sysctl -qw ${ownValues}`);
    const before = await parameters();
    return {
      node,
      image,
      source: `--image ${image} --from ${shared}/k3s --k3s-version ${defaultK3sVersion}`,
      fleet: (args) => node.exec(`FLEET_TIMEOUT_FACTOR=10 node ${shared}/dist/fleet.js ${args}`, 'debian'),
      changedKernelParameters: async () => {
        const now = await parameters();
        return before.filter((line) => !now.includes(line));
      },
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** A directory with Node, fleet as it is installed, the image and a release of k3s. */
async function stage(image: string, files: readonly string[]): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'fleet-try-host-'));
  const copy = (source: string, name: string): Promise<void> =>
    cp(source, join(directory, name), { recursive: true, dereference: true });
  await chmod(directory, 0o755);
  await copy(process.execPath, 'node');
  await copy(dirname(inject('fleetCommand')), 'dist');
  for (const name of ['package.json', 'playbooks', 'probes', 'schemas'])
    await copy(join(repositoryRoot, name), name);
  for (const file of [join(import.meta.dirname, 'dns-server.cjs'), ...files])
    await copy(file, basename(file));
  await copy(await airgapFolder(await k3sArtifacts(), defaultK3sVersion), 'k3s');
  execFileSync('docker', ['save', '--output', join(directory, 'image.tar'), image]);
  return directory;
}

import { createServer } from 'node:net';
import pLimit from 'p-limit';
import { FleetError } from '../core/errors.ts';
import { type ShellScript, sh } from '../core/shell.ts';
import { waitForSshd } from './boot.ts';
import { privilegeArguments, withMostPrivileges } from './container-rights.ts';
import { docker, runIn } from './docker.ts';
import { noFreePort } from './error-codes.ts';
import { loadModulesScript, modulesMount } from './kernel-modules.ts';
import {
  addressIn,
  type ContainerPrivileges,
  makeNetwork,
  restartPolicy,
  runFolder,
} from './machine-container.ts';
import { dockerOutputOf } from './retry-docker.ts';
import { releasesFolder } from './supply.ts';

/** On containers, networks and volumes: the name of the cluster that they belong to. */
const clusterLabel = 'fleet-try';
/** On containers: the `Machine` and the directory of its inventory, in JSON. */
const machineLabel = 'fleet-try.machine';

const maxConcurrentStarts = 8;
/** How long Docker may need to notice that removed containers have left their network. */
const networkFreedMs = 10_000;

/** A machine of a cluster, as its container is labelled. */
export interface Machine {
  /** Its name in the inventory and its host name: `server-1`. */
  readonly name: string;
  readonly role: 'server' | 'agent';
  /** Its IP address on the cluster's Docker network. */
  readonly address: string;
  /** The ports published on 127.0.0.1 for sshd and, on a server, for the API server. */
  readonly sshPort: number;
  readonly apiPort?: number;
}

/** A machine that has a container. */
export interface MachineContainer extends Machine {
  readonly cluster: string;
  /** The directory of the cluster's inventory. */
  readonly folder: string;
  readonly isRunning: boolean;
}

/** All machines of `fleet try` on this Docker, servers first. */
export async function listMachineContainers(): Promise<readonly MachineContainer[]> {
  const format = `{{.State}}\t{{.Label "${clusterLabel}"}}\t{{.Label "${machineLabel}"}}`;
  const rows = await docker(['ps', '--all', '--filter', `label=${machineLabel}`, '--format', format]);
  return inOrder(
    rows.split('\n').flatMap((row): MachineContainer[] => {
      const [state, cluster = '', machine = ''] = row.split('\t');
      return machine === '' ? [] : [{ ...JSON.parse(machine), cluster, isRunning: state === 'running' }];
    }),
  );
}

/** Servers first, each role in the order of its numbers. */
export function inOrder<Any extends Machine>(machines: readonly Any[]): Any[] {
  return machines.toSorted(
    (one, two) =>
      two.role.localeCompare(one.role) || one.name.localeCompare(two.name, 'en', { numeric: true }),
  );
}

export const containerName = (cluster: string, machine: Pick<Machine, 'name'>): string =>
  `${cluster}-${machine.name}`;

/**
 * The machines that are missing for these numbers of servers and agents, with addresses and ports that nothing uses yet.
 * @param existing the machines that the cluster has
 * @param taken ports of other clusters, whose machines may be stopped
 */
export async function planMachines(
  desired: Readonly<Record<Machine['role'], number>>,
  existing: readonly Machine[],
  subnet: string,
  taken: readonly number[],
): Promise<readonly Machine[]> {
  const ports = new Set([...taken, ...existing.flatMap(portsOf)]);
  const addresses = new Set(existing.map(({ address }) => address));
  const missing: Machine[] = [];
  for (const role of ['server', 'agent'] as const) {
    for (let number = 1; number <= desired[role]; number += 1) {
      const name = `${role}-${number}`;
      if (existing.some((machine) => machine.name === name)) continue;
      // The first address is the gateway's.
      let nth = 2;
      while (addresses.has(addressIn(subnet, nth))) nth += 1;
      const address = addressIn(subnet, nth);
      addresses.add(address);
      const sshPort = await freePort(2201, ports);
      const api = role === 'server' ? { apiPort: await freePort(16_443, ports) } : {};
      missing.push({ name, role, address, sshPort, ...api });
    }
  }
  return missing;
}

export function portsOf({ sshPort, apiPort }: Machine): readonly number[] {
  return apiPort === undefined ? [sshPort] : [sshPort, apiPort];
}

/** The first port from this one on that no program and no stopped machine uses. */
async function freePort(first: number, taken: Set<number>): Promise<number> {
  for (let port = first; port < first + 1000; port += 1) {
    if (taken.has(port) || !(await isFree(port))) continue;
    taken.add(port);
    return port;
  }
  throw new FleetError(noFreePort({ first, last: first + 999 }));
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/** The subnet of a cluster's network, which is created if it is missing. */
export async function networkOf(cluster: string): Promise<string> {
  const subnets = async (): Promise<readonly string[]> => {
    const format = '{{range .IPAM.Config}}{{.Subnet}} {{end}}';
    return (await docker(['network', 'inspect', cluster, '--format', format])).split(' ');
  };
  const networkId = await docker([
    'network',
    'ls',
    '--quiet',
    '--filter',
    `label=${clusterLabel}=${cluster}`,
  ]);
  if (networkId !== '') return (await subnets())[0] ?? '';
  const { subnet } = await makeNetwork({
    create: async (chosen) => {
      const fixed = chosen ? ['--subnet', chosen.subnet, '--gateway', chosen.gateway] : [];
      await docker(['network', 'create', '--label', `${clusterLabel}=${cluster}`, ...fixed, cluster]);
    },
    subnets,
    remove: async () => void (await docker(['network', 'rm', cluster])),
  });
  return subnet;
}

export interface MachineSettings {
  readonly cluster: string;
  readonly image: string;
  readonly folder: string;
  /** The airgap directory with k3s, to be mounted in the machines. */
  readonly releases?: string | undefined;
}

/** Creates and starts machines, each with the most privileges that this Docker allows. */
export async function makeMachines(machines: readonly Machine[], settings: MachineSettings): Promise<void> {
  const limit = pLimit(maxConcurrentStarts);
  await Promise.all(machines.map((machine) => limit(() => makeMachine(machine, settings))));
}

async function makeMachine(machine: Machine, settings: MachineSettings): Promise<void> {
  await withMostPrivileges(
    (rights) => docker(runArguments(machine, rights, settings)),
    () => docker(['rm', '--force', containerName(settings.cluster, machine)]),
  );
}

/** The arguments of Docker that start a machine. */
export function runArguments(
  machine: Machine,
  rights: ContainerPrivileges,
  { cluster, image, folder, releases }: MachineSettings,
): readonly string[] {
  const name = containerName(cluster, machine);
  const label = `${clusterLabel}=${cluster}`;
  return [
    ...['run', '--detach', '--name', name, '--hostname', machine.name],
    ...['--label', label, '--label', `${machineLabel}=${JSON.stringify({ ...machine, folder })}`],
    ...privilegeArguments(rights),
    // `init: true` in daemon.json would take PID 1 from systemd.
    '--init=false',
    ...[
      '--cgroupns',
      'private',
      '--restart',
      restartPolicy,
      '--tmpfs',
      `${runFolder.path}:${runFolder.options}`,
    ],
    ...['--network', cluster, '--ip', machine.address, '--network-alias', machine.name],
    ...['--publish', `127.0.0.1:${machine.sshPort}:22`],
    ...(machine.apiPort === undefined ? [] : ['--publish', `127.0.0.1:${machine.apiPort}:6443`]),
    // containerd needs a file system that is not an overlay itself.
    ...['--mount', `type=volume,source=${name},target=/var,volume-label=${label}`],
    ...modulesMount(),
    ...(releases === undefined
      ? []
      : ['--mount', `type=bind,source=${releases},target=${releasesFolder},readonly`]),
    image,
  ];
}

/**
 * Waits for the sshd of machines, authorizes a key, and runs a script as root. Returns their host keys as known_hosts lines:
 * they are read through Docker, so they can be trusted.
 */
export async function openMachines(
  cluster: string,
  machines: readonly Machine[],
  publicKey: string,
  supply: ShellScript,
  bootTimeoutMs: number | undefined,
): Promise<readonly string[]> {
  const file = '/root/.ssh/authorized_keys';
  const script = sh`${loadModulesScript}
grep -qxF ${publicKey} ${file} 2> /dev/null || (umask 077; echo ${publicKey} >> ${file})
${supply}
cat /etc/ssh/ssh_host_*_key.pub`;
  const known = await Promise.all(
    machines.map(async (machine) => {
      const name = containerName(cluster, machine);
      await waitForSshd(name, machine.sshPort, bootTimeoutMs);
      const keys = await runIn(name, 'install the SSH key and k3s', script);
      return keys.split('\n').map((key) => {
        const [type, value] = key.split(' ');
        return `[127.0.0.1]:${machine.sshPort} ${type} ${value}`;
      });
    }),
  );
  return known.flat();
}

/** Starts machines that are down. */
export async function startMachines(cluster: string, machines: readonly Machine[]): Promise<void> {
  if (machines.length === 0) return;
  await docker(['start', ...machines.map((machine) => containerName(cluster, machine))]);
}

/**
 * Removes the containers, volumes and the network of a cluster, and nothing else.
 * @returns whether the network stays, because Docker reports it as in use. Docker 20.10 may also do so for an empty one, until it restarts
 */
export async function removeCluster(cluster: string): Promise<{ readonly networkStays: boolean }> {
  const filter = ['--filter', `label=${clusterLabel}=${cluster}`];
  const containers = await docker(['ps', '--all', '--quiet', ...filter]);
  if (containers !== '') await docker(['rm', '--force', '--volumes', ...containers.split('\n')]);
  const [volumes, networks] = await Promise.all([
    docker(['volume', 'ls', '--quiet', ...filter]),
    docker(['network', 'ls', '--quiet', ...filter]),
  ]);
  if (volumes !== '') await docker(['volume', 'rm', ...volumes.split('\n')]);
  try {
    if (networks !== '')
      await docker(['network', 'rm', ...networks.split('\n')], { retriesMs: networkFreedMs });
    return { networkStays: false };
  } catch (error) {
    if (!/has active endpoints/.test(dockerOutputOf(error))) throw error;
    return { networkStays: true };
  }
}

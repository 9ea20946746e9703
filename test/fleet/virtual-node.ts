/**
 * A node with a kernel of its own: Debian 13 in QEMU, with the inventory, key and known_hosts file that reach it.
 *
 *     await using node = await startVirtualNode({ vars: { swap: 'limited' } });
 *     await node.run('cat /proc/swaps');
 */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { stringify } from 'yaml';
import { addressIn } from '../../src/try/machine-container.ts';
import { untilEnded } from './awaited.ts';
import { type CommandResult, dockerClient, runCommand } from './docker.ts';
import type { NodeUser } from './image.ts';
import { defaultK3sVersion } from './k3s-artifacts.ts';
import type { FakeFleet } from './nodes.ts';
import { createKeyPair, sshOptions } from './ssh-access.ts';
import { type PiDisk, type VirtualDisk, virtualDisk } from './virtual-disk.ts';
import { startMachine, type VirtualMachine } from './virtual-machine.ts';

type Variables = Readonly<Record<string, unknown>>;

export interface VirtualNodeOptions {
  /** Default: Debian 13 with AppArmor. */
  readonly disk?: VirtualDisk | PiDisk;
  /** Containers whose network the node joins. Default: it is alone in a network of QEMU. */
  readonly beside?: FakeFleet;
  /** Variables of the group k3s_cluster, over the defaults. */
  readonly vars?: Variables;
  /** Directories of this machine that the node can read, by their path on the node. */
  readonly mounts?: Readonly<Record<string, string>>;
  /** Default 1: under software emulation a second one costs more processor time than it saves. */
  readonly processors?: number;
}

/** A boot takes half a minute under software emulation on an idle machine, and several minutes on a busy one. */
const bootDeadlineMs = 900_000;

/** Starts the node and waits until it has booted. On failure it is removed again. */
export async function startVirtualNode(options: VirtualNodeOptions = {}): Promise<VirtualNode> {
  const directory = await mkdtemp(path.join(tmpdir(), 'fleet-test-virtual-'));
  let node: VirtualNode | undefined;
  try {
    const authorizedKey = await createKeyPair(path.join(directory, 'id_ed25519'), 'fleet-test');
    const hostKeyFile = path.join(directory, 'host_key');
    const hostKey = await createKeyPair(hostKeyFile, 'server-1');
    const file = (target: string, owner: string, text: string): string =>
      `f~ ${target} 0600 ${owner} ${owner} - ${Buffer.from(text).toString('base64')}\n`;
    const mounts = Object.entries(options.mounts ?? {});
    const bridge = options.beside === undefined ? undefined : await bridgeOf(options.beside);
    const machine = await startMachine({
      bridge,
      disk: options.disk ?? (await virtualDisk()),
      directory,
      processors: options.processors ?? 1,
      shares: Object.fromEntries(mounts.map(([, source], index) => [`share${index}`, source])),
      credentials: {
        ...(bridge === undefined ? {} : { 'network.network.10-bridge': bridge.networkFile }),
        'tmpfiles.extra': [
          file('/etc/ssh/ssh_host_ed25519_key', 'root', await readFile(hostKeyFile, 'utf8')),
          file('/root/.ssh/authorized_keys', 'root', authorizedKey),
          ...['debian', 'ops'].map((user) => file(`/home/${user}/.ssh/authorized_keys`, user, authorizedKey)),
        ].join(''),
        'fstab.extra': mounts
          .map(
            ([target], index) => `share${index} ${target} 9p trans=virtio,ro,cache=loose,msize=512000 0 0\n`,
          )
          .join('')
          .concat('\n'),
      },
    });
    node = new VirtualNode(directory, machine, options.vars ?? {});
    const knownAs = machine.port === 22 ? machine.host : `[${machine.host}]:${machine.port}`;
    await writeFile(node.knownHostsFile, `${knownAs} ${hostKey}`);
    await node.writeInventory();
    await node.untilReady();
    return node;
  } catch (error) {
    await node?.stop();
    await rm(directory, { recursive: true, force: true });
    throw error;
  }
}

/** The bridge of the containers, the next free address on it, and the settings for systemd-networkd. */
async function bridgeOf({
  network,
  nodes,
}: FakeFleet): Promise<{ name: string; address: string; networkFile: string }> {
  const { Options } = await (await dockerClient()).container.dockerode.getNetwork(network.name).inspect();
  const address = addressIn(network.subnet, nodes.length + 2);
  const prefixLength = network.subnet.split('/')[1];
  return {
    name: Options?.['com.docker.network.bridge.name'] ?? '',
    address,
    networkFile: `[Match]\nDriver=virtio_net\n[Network]\nAddress=${address}/${prefixLength}\nGateway=${network.gateway}\n`,
  };
}

export class VirtualNode implements AsyncDisposable {
  readonly name = 'server-1';
  /** Has the files below, and the node's disks. */
  readonly directory: string;
  readonly key: string;
  readonly knownHostsFile: string;
  readonly inventoryPath: string;
  readonly #machine: VirtualMachine;
  readonly #vars: Variables;

  /** Not for tests: see `startVirtualNode`. */
  constructor(directory: string, machine: VirtualMachine, vars: Variables) {
    this.directory = directory;
    this.key = path.join(directory, 'id_ed25519');
    this.knownHostsFile = path.join(directory, 'known_hosts');
    this.inventoryPath = path.join(directory, 'inventory.yml');
    this.#machine = machine;
    this.#vars = vars;
  }

  /** Writes the inventory again, with other variables over those of the start, and with agents and their variables. */
  async writeInventory(vars: Variables = {}, agents?: Readonly<Record<string, Variables>>): Promise<void> {
    const all = {
      ansible_port: this.#machine.port,
      ansible_user: 'debian',
      ansible_ssh_private_key_file: this.key,
      ansible_ssh_common_args: `-o UserKnownHostsFile=${this.knownHostsFile} -o StrictHostKeyChecking=yes`,
      k3s_version: defaultK3sVersion,
      token: 'q7Vd2mXw9LbT4hRz',
      api_endpoint: this.#machine.address,
      // That address may exist only inside QEMU: this machine must get no kubeconfig that leads to it.
      kubeconfig_server: 'https://127.0.0.1:6443',
      ...this.#vars,
      ...vars,
    };
    const children = {
      server: { hosts: { [this.name]: { ansible_host: this.#machine.host } } },
      ...(agents === undefined ? {} : { agent: { hosts: agents } }),
    };
    await writeFile(
      this.inventoryPath,
      stringify({ k3s_cluster: { children, vars: all } }, { lineWidth: 0 }),
    );
  }

  /** With `beside`, this machine reaches it. */
  get address(): string {
    return this.#machine.address;
  }

  /** The arguments with which the system's ssh reaches the node. */
  sshArguments(user: NodeUser = 'root'): string[] {
    return [...sshOptions(this), '-p', String(this.#machine.port), `${user}@${this.#machine.host}`];
  }

  /** Runs a shell script with the system's ssh. Calls share one connection, because a login takes seconds under emulation. */
  async exec(script: string, user: NodeUser = 'root'): Promise<CommandResult> {
    const options = [
      'ControlMaster=auto',
      `ControlPath=${this.directory}/ssh-%r`,
      'ControlPersist=yes',
      'ConnectTimeout=120',
      'ServerAliveInterval=30',
      'ServerAliveCountMax=10',
    ];
    return await runCommand('ssh', [
      ...options.flatMap((each) => ['-o', each]),
      ...this.sshArguments(user),
      script,
    ]);
  }

  /** The output of a shell script. @throws if it fails */
  async run(script: string, user: NodeUser = 'root'): Promise<string> {
    const { stdout, stderr, code } = await this.exec(script, user);
    if (code !== 0) throw new Error(`on the virtual node: ${script}\nexit ${code}: ${stderr}${stdout}`);
    return stdout.trimEnd();
  }

  /** Another one after each reboot. */
  async bootId(): Promise<string> {
    return await this.run('cat /proc/sys/kernel/random/boot_id');
  }

  /** Waits until systemd has finished booting; with the id of a boot, until it has done so in another one. */
  async untilReady(afterBoot = ''): Promise<void> {
    const { qemu, consoleLog } = this.#machine;
    const script = `[ "$(cat /proc/sys/kernel/random/boot_id)" != '${afterBoot}' ] && systemctl is-system-running --wait`;
    const end = Date.now() + bootDeadlineMs;
    // A connection that is opened before sshd listens, or during the shutdown, may never get an answer from QEMU.
    const deadlines = ['-o', 'ConnectTimeout=20', '-o', 'ServerAliveInterval=20'];
    const ssh = [...deadlines, ...this.sshArguments(), script];
    while (!/^(running|degraded)$/m.test((await runCommand('ssh', ssh)).stdout)) {
      if (Date.now() > end || qemu.exitCode !== null || qemu.signalCode !== null) {
        const log = await readFile(consoleLog, 'utf8');
        throw new Error(`the virtual node has not booted. The end of its console:\n${log.slice(-4000)}`);
      }
      await setTimeout(1000);
    }
  }

  /** Ends QEMU and removes the node's files. Safe to call twice. */
  async stop(): Promise<void> {
    this.#machine.qemu.kill('SIGKILL');
    await untilEnded(this.#machine.qemu);
    await rm(this.directory, { recursive: true, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}

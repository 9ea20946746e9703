/**
 * One container that behaves like a machine: an init system as PID 1, an address that it keeps, a name of its own. What Docker must be
 * told for that differs between engines, so it is found out by starting one.
 */
import { randomBytes } from 'node:crypto';
import { readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { GenericContainer, type WaitStrategy } from 'testcontainers';
import { sendsSshBanner } from '../../src/try/boot.ts';
import {
  type ContainerPrivileges,
  inotifyInstances,
  machinePrivileges,
  restartPolicy,
  runFolder,
} from '../../src/try/machine-container.ts';
import { cacheDirectory, dockerClient } from './docker.ts';
import { exclusively } from './machine.ts';

/** A container as Docker's client sees it. */
type DockerContainer = Parameters<WaitStrategy['waitUntilReady']>[0];

/** A way of starting nodes that was seen to work with this engine. Not `privileged`: Docker drops no capability from that. */
export type Freedom = Exclude<keyof typeof machinePrivileges, 'privileged'>;

/** Capabilities that act on the kernel that the nodes share with this machine, and that neither systemd nor k3s needs. */
const kernelWideCapabilities: readonly string[] = [
  'SYS_TIME',
  'WAKE_ALARM',
  'BLOCK_SUSPEND',
  'SYS_MODULE',
  'SYS_RAWIO',
  'SYS_PACCT',
  'AUDIT_CONTROL',
  'MAC_ADMIN',
  'MAC_OVERRIDE',
];

/** The rights as Docker's API takes them, which calls `systempaths=unconfined` no paths. */
function hostConfigOf(freedom: Freedom): object {
  const { capAdd = [], capDrop = [], securityOpt = [] }: ContainerPrivileges = machinePrivileges[freedom];
  const paths = 'systempaths=unconfined';
  return {
    CapAdd: capAdd,
    CapDrop: [...capDrop, ...kernelWideCapabilities],
    SecurityOpt: securityOpt.filter((option) => option !== paths),
    ...(securityOpt.includes(paths) ? { MaskedPaths: [], ReadonlyPaths: [] } : {}),
  };
}

/** For Docker's `--dns`: its resolver passes names that are no container's to the container's own loopback, where nothing answers. */
export const closedResolver = '127.0.0.1';

const bootDeadline = 300_000;

/** What a new node is given before it starts. */
export interface NodeSettings {
  readonly image: string;
  readonly freedom: Freedom;
  readonly containerName: string;
  readonly hostName: string;
  readonly labels: Record<string, string>;
  readonly machineId: string;
  readonly authorizedKeys: string;
  readonly hostKeyTypes: readonly string[];
  readonly network?: { readonly name: string; readonly address: string };
  /** A folder of real releases: the node is to run their kubelet, and takes their images from there. */
  readonly releases?: string | undefined;
  /** Read-only bind mounts: paths of this machine by their path on the node. */
  readonly mounts?: Readonly<Record<string, string>> | undefined;
}

/** Where a node sees the folder of real releases. */
const releasesOnNode = '/opt/k3s-releases';

/** Ready is: systemd or OpenRC has finished booting and, where the node has an address, sshd answers there. */
class Booted implements WaitStrategy {
  readonly #address: string | undefined;
  #deadline = bootDeadline;
  constructor(address: string | undefined) {
    this.#address = address;
  }
  async waitUntilReady(container: DockerContainer): Promise<void> {
    await untilBooted(container.id, this.#address, this.#deadline);
  }
  withStartupTimeout(milliseconds: number): this {
    this.#deadline = milliseconds;
    return this;
  }
  isStartupTimeoutSet(): boolean {
    return true;
  }
  getStartupTimeout(): number {
    return this.#deadline;
  }
}

/** testcontainers' container, with what it has no method for. */
export class NodeContainer extends GenericContainer {
  constructor(settings: NodeSettings) {
    super(settings.image);
    Object.assign(this.hostConfig, hostConfigOf(settings.freedom), {
      CgroupnsMode: 'private',
      RestartPolicy: { Name: restartPolicy },
      Dns: [closedResolver],
      // Docker does not answer for an unknown name then, and by default each lookup waits 10 s.
      DnsOptions: ['timeout:1', 'attempts:1'],
    });
    this.withName(settings.containerName)
      .withHostname(settings.hostName)
      .withLabels(settings.labels)
      .withTmpFs({ [runFolder.path]: runFolder.options })
      .withAutoCleanup(false)
      .withCopyContentToContainer([
        { content: `${settings.machineId}\n`, target: '/etc/machine-id', mode: 0o444 },
      ])
      .withEnvironment({
        AUTHORIZED_KEYS: settings.authorizedKeys.trim(),
        HOST_KEY_TYPES: settings.hostKeyTypes.join(' '),
      })
      .withWaitStrategy(new Booted(settings.network?.address));
    const releases = settings.releases === undefined ? {} : { [releasesOnNode]: settings.releases };
    this.withBindMounts(
      Object.entries({ ...releases, ...settings.mounts }).map(([target, source]) => ({
        source,
        target,
        mode: 'ro',
      })),
    );
    if (settings.network) {
      this.withNetworkMode(settings.network.name);
      // Docker hands out addresses again when containers stop; a machine keeps its own.
      this.createOpts.NetworkingConfig = {
        EndpointsConfig: {
          [settings.network.name]: {
            IPAMConfig: { IPv4Address: settings.network.address },
            Aliases: [settings.hostName],
          },
        },
      };
    }
  }
}

/** Runs `sh -c script` in a container, as root and without SSH. */
export async function execIn(
  containerId: string,
  script: string,
): Promise<{ stdout: string; stderr: string; code: number }> {
  const { container } = await dockerClient();
  const { stdout, stderr, exitCode } = await container.exec(container.getById(containerId), [
    'sh',
    '-c',
    script,
  ]);
  return { stdout, stderr, code: exitCode };
}

/** Runs `sh -c script` in a short-lived container that sees the network of the machine that Docker runs on. */
export async function runOnHostNetwork(image: string, script: string): Promise<void> {
  await runInHelper(image, script, { NetworkMode: 'host', CapAdd: ['NET_ADMIN'] });
}

async function runInHelper(image: string, script: string, hostConfig: object): Promise<void> {
  const docker = (await dockerClient()).container.dockerode;
  const helper = await docker.createContainer({
    Image: image,
    Cmd: ['sh', '-c', script],
    Tty: true,
    HostConfig: hostConfig,
  });
  try {
    await helper.start();
    const { StatusCode: code }: { StatusCode: number } = await helper.wait();
    if (code !== 0) {
      throw new Error(
        `a helper container failed: ${String(await helper.logs({ stdout: true, stderr: true }))}`,
      );
    }
  } finally {
    await helper.remove({ force: true });
  }
}

/** Each systemd holds three inotify instances: raises the limit of this machine where the nodes need it, and says so. */
export async function makeRoomFor(nodes: number, image: string, freedom: Freedom): Promise<void> {
  const { file: limitFile, enough } = inotifyInstances;
  const limit = Number(await readFile(limitFile, 'utf8'));
  const docker = (await dockerClient()).container.dockerode;
  const running = await docker.listContainers({ filters: { label: ['fleet-test.node'] } });
  if (limit >= enough || 3 * (running.length + nodes) + 64 <= limit) return;
  await writeFile(limitFile, String(enough)).catch(
    async () =>
      await runInHelper(image, `echo ${enough} >${limitFile}`, {
        ...hostConfigOf(freedom),
        NetworkMode: 'none',
      }),
  );
  process.stderr.write(
    `nodes: for ${running.length + nodes} of them fs.inotify.max_user_instances of this machine is now ${enough} (was ${limit}; back at its next boot)\n`,
  );
}

/** Waits until systemd has booted and, where an address is given, sshd sends its banner; throws with the node's journal if not. */
export async function untilBooted(
  containerId: string,
  address: string | undefined,
  deadline = bootDeadline,
): Promise<void> {
  const end = Date.now() + deadline;
  const boot = untilBootedScript(deadline);
  let failure: string | undefined;
  do {
    failure = await Promise.race([
      execIn(containerId, boot).then(
        ({ code, stdout }) => (code === 0 ? undefined : `its init is ${stdout.trim() || 'not up'}`),
        (error: unknown) =>
          `no command can be run in it: ${error instanceof Error ? error.message : String(error)}`,
      ),
      after(end - Date.now(), `it has not finished booting within ${deadline / 1000} s`),
    ]);
    // In the middle of a reboot there is a moment when the container runs nothing, and a command that ran is gone.
    if (failure) await new Promise((resolve) => setTimeout(resolve, 50));
  } while (failure && Date.now() < end && (await isUp(containerId)));
  if (failure) throw new Error(`${failure}\n${await diagnosis(containerId)}`);
  if (address === undefined) return;
  while (!(await sendsSshBanner(address, 22, 2000))) {
    if (Date.now() > end)
      throw new Error(`sshd does not answer at ${address}\n${await diagnosis(containerId)}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Whether a container runs, or is about to. */
async function isUp(containerId: string): Promise<boolean> {
  const { container } = await dockerClient();
  const { State } = await container.getById(containerId).inspect();
  return State.Running || State.Restarting;
}

function after(milliseconds: number, message: string): Promise<string> {
  return new Promise((resolve) => {
    setTimeout(resolve, milliseconds, message).unref();
  });
}

/** A script for the container that ends once systemd or OpenRC has finished booting, and fails if it does not within the time. */
function untilBootedScript(deadlineMs: number): string {
  // `--wait` needs systemd's own socket, which is not there in the first moments; then it waits without asking again.
  return `for try in $(seq ${Math.ceil(deadlineMs / 50)}); do
    if [ -x /sbin/openrc-run ]; then
      [ "$(cat /run/openrc/softlevel 2>/dev/null)" = default ] && [ ! -e /run/openrc/rc.starting ] && exit 0
    fi
    [ ! -S /run/systemd/private ] || state=$(systemctl is-system-running --wait 2>/dev/null)
    case $state in running | degraded | maintenance) echo "$state"; exit 0 ;; esac
    sleep 0.05
  done
  exit 1`;
}

/** The logs and states that explain why a node does not start. */
async function diagnosis(containerId: string): Promise<string> {
  const { container } = await dockerClient();
  const { State } = await container.getById(containerId).inspect();
  const state = `container: ${State.Status}, exit code ${State.ExitCode} ${State.Error}`.trimEnd();
  if (!State.Running) return state;
  const observed = await execIn(
    containerId,
    'if [ -x /sbin/openrc-run ]; then rc-status -a; else systemctl --failed --no-legend --plain; journalctl -b -n 30 --no-pager -p notice; fi 2>&1',
  );
  return `${state}\n${observed.stdout}${observed.stderr}`;
}

/**
 * The narrowest way in which this engine boots systemd: tried once with a container of its own, then remembered per engine
 * and image.
 */
export async function workingFreedom(image: string): Promise<Freedom> {
  const { container } = await dockerClient();
  const info: { ID?: string } = await container.dockerode.info();
  const memory = path.join(cacheDirectory, `freedom-${image.replace(/[^\w.-]/g, '-')}.json`);
  const known = async (): Promise<Freedom | undefined> => {
    const text = await readFile(memory, 'utf8').catch(() => '{}');
    const { engine, freedom }: { engine?: string; freedom?: string } = JSON.parse(text);
    return engine === info.ID && freedom !== undefined && isFreedom(freedom) ? freedom : undefined;
  };
  // Another process may have found and saved the answer while this one waited for the lock.
  return (
    (await known()) ??
    (await exclusively(
      `${memory}.lock`,
      async () => (await known()) ?? (await narrowest(image, memory, info.ID)),
    ))
  );
}

/** Tries what freedoms there are, the narrowest first, and remembers the first that does. */
async function narrowest(image: string, memory: string, engine: string | undefined): Promise<Freedom> {
  const { container } = await dockerClient();
  const failures: string[] = [];
  for (const freedom of Object.keys(machinePrivileges).filter(isFreedom)) {
    const containerName = `fleet-test-probe-${randomBytes(4).toString('hex')}`;
    try {
      await new NodeContainer({
        image,
        freedom,
        containerName,
        hostName: 'probe',
        labels: {},
        machineId: randomBytes(16).toString('hex'),
        authorizedKeys: '',
        hostKeyTypes: ['ed25519'],
      })
        .withStartupTimeout(bootDeadline)
        .start();
      await writeFile(`${memory}.new`, JSON.stringify({ engine, freedom }));
      await rename(`${memory}.new`, memory);
      return freedom;
    } catch (error) {
      failures.push(`${freedom}: ${error instanceof Error ? error.message : String(error)}`);
    } finally {
      await container.dockerode
        .getContainer(containerName)
        .remove({ force: true, v: true })
        .catch(() => undefined);
    }
  }
  throw new Error(`this Docker Engine boots systemd in no way that we know:\n${failures.join('\n')}`);
}

function isFreedom(name: string): name is Freedom {
  return name !== 'privileged' && Object.hasOwn(machinePrivileges, name);
}

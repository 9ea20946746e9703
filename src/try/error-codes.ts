import { bundleListMissing } from '../airgap/error-codes.ts';
import { declareError } from '../core/declare-error.ts';
import { formatDuration } from '../core/duration-text.ts';
import { quote } from '../core/shell.ts';
import { slowHostAdvice } from '../core/timeout-factor.ts';
import { count } from '../core/wording.ts';
import { k3sArchitectures } from '../k3s/rules/version.ts';

export const dockerNotRunning = declareError('NO_DOCKER', {
  explanation:
    'Docker is not installed, not running, not accessible to this user, or on another machine. `fleet try` needs it on this machine.',
  message: ({ stderr }: { stderr: string }) =>
    `Docker is not running, or DOCKER_HOST is wrong: ${stderr.trim()}`,
  fix: 'Start Docker Desktop, or the service: sudo systemctl start docker',
  example: { stderr: 'Cannot connect to the Docker daemon at unix:///var/run/docker.sock.' },
});

export const dockerNotInstalled = dockerNotRunning.variant({
  message: 'fleet try needs docker, which was not found',
  fix: 'Install Docker Engine or Docker Desktop: https://docs.docker.com/get-started/get-docker/ (Podman is not supported)',
});

export const dockerAccessDenied = dockerNotRunning.variant({
  message: 'this user may not use Docker',
  fix: 'Add the user to the group docker and log in again, or run fleet try with sudo.',
});

export const dockerIsRemote = dockerNotRunning.variant({
  message: ({ endpoint }: { endpoint: string }) =>
    `Docker runs on another machine, ${endpoint}, whose containers cannot be reached from here`,
  fix: 'Run fleet try there, or choose Docker on this machine: docker context use default, with DOCKER_HOST not set.',
  example: { endpoint: 'tcp://192.0.2.5:2376' },
});

const unsupported = 'fleet try does not support';
const seeEngines = 'docs/try.md lists the engines that work.';
const useDocker = `Use Docker Engine or Docker Desktop. ${seeEngines}`;

export const podmanUnsupported = declareError('DOCKER_UNSUPPORTED', {
  explanation:
    'The container engine on this machine cannot run the nodes of `fleet try`, which run systemd and k3s.',
  message: `${unsupported} Podman, which provides the docker command or socket here`,
  fix: useDocker,
});

export const rootlessDocker = podmanUnsupported.variant({
  message: `${unsupported} rootless Docker: its containers cannot load kernel modules, and by default lack the cpuset controller that k3s needs`,
  fix: `Use the system's Docker daemon: docker context use default, with DOCKER_HOST not set. ${seeEngines}`,
});

export const containersNotLinux = podmanUnsupported.variant({
  message: ({ os }: { os: string }) => `${unsupported} ${os} containers`,
  fix: `Switch Docker Desktop to Linux containers. ${seeEngines}`,
  example: { os: 'windows' },
});

export const dockerTooOld = podmanUnsupported.variant({
  message: ({ version }: { version: string }) => `${unsupported} Docker ${version}`,
  fix: `Upgrade Docker to 20.10 or newer. ${seeEngines}`,
  example: { version: '19.03.15' },
});

export const dockerRemapsUsers = podmanUnsupported.variant({
  message: `${unsupported} Docker with userns-remap, which allows no privileged containers`,
  fix: `Remove userns-remap from /etc/docker/daemon.json and restart Docker, or run fleet try in a virtual machine. ${seeEngines}`,
});

export const dockerArchUnsupported = podmanUnsupported.variant({
  message: ({ arch }: { arch: string }) =>
    `${unsupported} Docker on ${arch}: k3s is released for ${k3sArchitectures.join(', ')}`,
  fix: `Run fleet try on a machine with one of these processors. ${seeEngines}`,
  example: { arch: 'riscv64' },
});

export const noDockerEngine = podmanUnsupported.variant({
  message: `${unsupported} this docker command: \`docker version\` reports no Docker Engine`,
  fix: useDocker,
});

export const dockerFailed = declareError('DOCKER_FAILED', {
  explanation: 'A Docker command of `fleet try` failed.',
  message: ({ args, reason }: { args: readonly string[]; reason: string }) =>
    `docker ${args[0]} failed: ${reason}`,
  fix: ({ args }) => `Run it by hand: docker ${args.map(quote).join(' ')}`,
  example: {
    args: ['start', 'lab-server-1'],
    reason: 'Bind for 127.0.0.1:2201 failed: port is already allocated',
  },
});

/** A script that `docker exec` runs. */
export interface ContainerScript {
  readonly container: string;
  /** Completes "could not …". */
  readonly purpose: string;
}

export const containerScriptFailed = dockerFailed.variant({
  message: ({ purpose, container, reason }: ContainerScript & { reason: string }) =>
    `could not ${purpose} in ${container}: ${reason}`,
  fix: ({ container }) =>
    `Run fleet try again. If it fails again, read: docker exec ${container} journalctl -b`,
  example: {
    container: 'lab-server-1',
    purpose: 'install the SSH key and k3s',
    reason: 'No space left on device',
  },
});

export const dockerTimedOut = dockerFailed.variant({
  message: ({
    args,
    script,
    reason,
  }: {
    args: readonly string[];
    script?: ContainerScript;
    reason: string;
  }) =>
    `docker ${args[0]}${script === undefined ? '' : ` to ${script.purpose} in ${script.container}`} ${reason}`,
  fix: `Run the same command again. ${slowHostAdvice}`,
  example: { args: ['ps'], reason: 'took longer than 120 s' },
});

export const machineImageNotBuilt = declareError('MACHINE_IMAGE', {
  explanation: '`fleet try` builds the image of its nodes on the first run, and that build failed.',
  message: ({ output }: { output: string }) =>
    `the machine image cannot be built: ${output.trim().split('\n').slice(-5).join('\n')}`,
  fix: `The build needs debian:12-slim and a Debian mirror. Without them, build the image from another base, as docs/try.md shows, and pass it with --image. ${slowHostAdvice}`,
  example: { output: 'E: Unable to locate package systemd' },
});

export const sshdNotAnswering = declareError('MACHINE_NOT_STARTED', {
  explanation: 'A container of `fleet try` did not boot far enough to accept SSH connections.',
  message: ({ container, port, timeoutMs }: { container: string; port: number; timeoutMs: number }) =>
    `the sshd of ${container} did not answer on 127.0.0.1:${port} within ${formatDuration(timeoutMs)}`,
  fix: ({ container }) =>
    `Run it again with --timeout 10m, or read: docker exec ${container} journalctl -b. ${slowHostAdvice}`,
  example: { container: 'lab-server-1', port: 2201, timeoutMs: 120_000 },
});

export const machineExited = sshdNotAnswering.variant({
  message: ({ container, exitCode }: { container: string; exitCode: string | undefined }) =>
    `${container} exited with code ${exitCode} before its sshd answered`,
  fix: ({ container }) =>
    `Read its output: docker logs ${container}. An image for --image must be built as docs/try.md shows.`,
  example: { container: 'lab-server-1', exitCode: '255' },
});

export const noFreePort = declareError('NO_PORT', {
  explanation:
    '`fleet try` publishes sshd and the API server on local ports, and all ports of the range are in use.',
  message: ({ first, last }: { first: number; last: number }) =>
    `no port from ${first} to ${last} is free on 127.0.0.1`,
  fix: 'Remove clusters that you do not need: fleet try down --name NAME.',
  example: { first: 2201, last: 3200 },
});

export const inventoryNotOfTry = declareError('FILE_EXISTS', {
  explanation: 'A command would overwrite an existing file, and has left it unchanged.',
  message: ({ path }: { path: string }) => `${path} is an inventory that fleet try has not written`,
  fix: 'Choose another name with --name, or run fleet try in another directory.',
  example: { path: '/home/ops/lab/inventory.yml' },
});

export const clusterCannotShrink = declareError('TOO_MANY_MACHINES', {
  explanation: '`fleet try` adds nodes to an existing cluster, but does not remove any.',
  message: ({
    role,
    existing,
    requested,
  }: {
    role: 'server' | 'agent';
    existing: number;
    requested: number;
  }) => `the cluster already has ${count(existing, role)} and cannot shrink to ${requested}`,
  fix: 'Recreate the cluster: fleet try down, then fleet try.',
  example: { role: 'server', existing: 3, requested: 1 },
});

export const invalidServerCount = declareError('SERVER_COUNT', {
  explanation:
    'A cluster needs an odd number of servers: with an even number, the etcd quorum survives no more failures than with one server fewer.',
  message: ({ reason }: { reason: string }) => reason,
  fix: 'Choose 1, 3 or 5 with --servers.',
  example: { reason: '2 servers survive no more failures than 1' },
});

export const bundleWithoutK3s = bundleListMissing.variant({
  message: ({ folder }: { folder: string }) => `${folder} has no bundle.json that lists a k3s version`,
  fix: 'Specify a directory created by fleet airgap pull, or give its version with --k3s-version.',
  example: { folder: 'airgap' },
});

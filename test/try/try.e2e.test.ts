import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sysctlPath } from '../../src/ansible/facts/sysctl.ts';
import { kubeletKernelParameters } from '../../src/k3s/rules/kubelet-kernel.ts';
import { removeCluster } from '../../src/try/containers.ts';
import { type Ended, fleet } from '../cli/run-fleet.ts';
import { provideDocker } from '../fleet/docker.ts';
import { nodeImage } from '../fleet/image.ts';
import { airgapFolder, k3sArtifacts, testedReleases } from '../fleet/k3s-artifacts.ts';
import { guard, unguard } from '../fleet/leftovers.ts';
import { provideProgram } from '../fleet/machine.ts';
import { makeRoomFor, workingFreedom } from '../fleet/node-container.ts';
import { variant } from '../fleet/variants.ts';
import { pathWithClosedDocker } from './closed-docker.ts';
import { resolveFromPodScript } from './pod-network.ts';

/** `fleet try` from its first run to `down`, with the k3s of the tests: each test goes on with the cluster of the one before. */

const name = `fleet-try-${randomBytes(3).toString('hex')}`;
const home = mkdtempSync(join(tmpdir(), 'fleet-try-'));
const inventory = join(home, name, 'inventory.yml');
const kubeconfig = join(home, '.kube', 'config');
let source: readonly string[];
let path: string;

beforeAll(async () => {
  await provideDocker();
  await provideProgram('kubectl', 'kubernetes-client', 'fleet try is for kubectl');
  const version = testedReleases.first;
  const folder = await airgapFolder(await k3sArtifacts([version]), version);
  const image = await nodeImage();
  // Otherwise fleet try raises the limit, and down lowers it again under the nodes of other tests.
  await makeRoomFor(100, image, await workingFreedom(image));
  source = ['--image', image, '--from', folder, '--k3s-version', version];
  path = await pathWithClosedDocker(join(home, 'bin'));
  guard(name, async () => void (await removeCluster(name)));
});

afterAll(async () => {
  await removeCluster(name);
  await removeCluster(`${name}-own`);
  unguard(name);
  rmSync(home, { recursive: true, force: true });
});

function tryOut(...args: readonly string[]): Ended {
  return fleet(['try', '--name', name, ...args], {
    cwd: home,
    env: { HOME: home, KUBECONFIG: '', PATH: path },
  });
}

function kubectl(...args: readonly string[]): string {
  const command = ['--kubeconfig', kubeconfig, '--context', name, ...args];
  return execFileSync('kubectl', command, { encoding: 'utf8' });
}

function docker(...args: readonly string[]): string {
  return execFileSync('docker', args, { encoding: 'utf8' }).trim();
}

const onServer = (script: string): string => docker('exec', `${name}-server-1`, 'sh', '-ec', script);

const nodes = (): readonly string[] =>
  kubectl('get', 'nodes', '--no-headers', '-o', 'custom-columns=:.metadata.name').trim().split('\n').sort();

test('one command makes a cluster that kubectl reaches', () => {
  writeFileSync(join(home, 'mine.txt'), 'stays');
  const made = tryOut(...source);
  expect(made).toMatchObject({ code: 0 });
  expect(made.err).toContain(`kubectl --context ${name} get nodes`);
  expect(nodes()).toEqual(['server-1']);
});

test('the kubelet and systemd cannot set parameters of the kernel that the machines share with this one', () => {
  const files = [
    ...kubeletKernelParameters.map((parameter) => parameter.name),
    'fs.file-max',
    'fs.nr_open',
  ].map(sysctlPath);
  expect(onServer(`stat -f -c '%n %T' ${files.join(' ')}`)).toBe(
    files.map((file) => `${file} tmpfs`).join('\n'),
  );
  expect(onServer("systemd-analyze cat-config sysctl.d | grep '^[a-z]' | grep -v '^net' || true")).toBe('');
  expect(onServer('grep binfmt /proc/self/mounts || true')).toBe('');
});

test.each(['udp', 'tcp'] as const)("pods reach Docker's resolver by %s", (protocol) => {
  const address = docker(
    'inspect',
    '--format',
    '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}',
    `${name}-server-1`,
  );
  expect(onServer(resolveFromPodScript(`${name}-server-1`, protocol))).toBe(address);
});

test.each([
  ['zfs', true],
  ['fuseblk', true],
  ['overlayfs', true],
  ['btrfs', false],
])('with its data on %s, k3s uses the native snapshotter: %s', (fileSystem, isNative) => {
  const script = `printf '#!/bin/sh\\necho ${fileSystem}\\n' > /var/tmp/stat; chmod 755 /var/tmp/stat
    unshare --mount sh -ec 'mount -t tmpfs none /etc/rancher; PATH=/var/tmp:$PATH /usr/local/lib/container-machine/kubelet-in-container
      cat /etc/rancher/k3s/config.yaml.d/00-container.yaml'`;
  expect(onServer(script).includes('snapshotter: native')).toBe(isNative);
});

test('every other command works with its inventory', () => {
  const status = fleet(['status', '-i', inventory], { cwd: home });
  expect(status).toMatchObject({ code: 0 });
  const plan = fleet(['plan', '-i', inventory], { cwd: home, env: { HOME: home, KUBECONFIG: '' } });
  expect(plan).toMatchObject({ code: 0 });
});

test("other numbers add machines, and the user's own lines of the inventory stay", variant, () => {
  expect(tryOut(...source)).toMatchObject({ code: 0 });
  writeFileSync(inventory, readFileSync(inventory, 'utf8').replace('  vars:', '  # mine\n  vars:'));
  expect(tryOut('--agents', '1', ...source)).toMatchObject({ code: 0 });
  expect(readFileSync(inventory, 'utf8')).toContain('# mine');
  expect(nodes()).toEqual(['agent-1', 'server-1']);
});

test('fewer machines than there are is an error that changes nothing', variant, () => {
  const fewer = tryOut('--agents', '0');
  expect(fewer).toMatchObject({ code: 64 });
  expect(fewer.err).toContain('TOO_MANY_MACHINES');
  expect(nodes()).toEqual(['agent-1', 'server-1']);
});

test(
  'a machine that was killed is started again at the same address, however long its services take',
  variant,
  () => {
    onServer(`cd /etc/systemd/system; mkdir -p k3s.service.d
    printf '[Service]\\nEnvironment=K3S_STANDIN_START_DELAY_SECONDS=4\\n' > k3s.service.d/slow.conf; touch -d 2020-01-01 k3s.service.d k3s.service.d/slow.conf
    printf '[Service]\\nType=oneshot\\nExecStart=sleep infinity\\n' > endless.service; ln -s ../endless.service multi-user.target.wants/`);
    const port = docker('port', `${name}-server-1`, '22');
    docker('kill', `${name}-server-1`);
    expect(tryOut()).toMatchObject({ code: 0 });
    expect(onServer('systemctl is-system-running || true')).toBe('starting');
    expect(docker('port', `${name}-server-1`, '22')).toBe(port);
    expect(nodes()).toEqual(['agent-1', 'server-1']);
  },
);

test('more servers and agents join side by side', variant, () => {
  const grown = tryOut('--servers', '3', '--agents', '2', '--verbose', ...source);
  expect(grown).toMatchObject({
    code: 0,
    err: expect.stringMatching(/^wave 2 of 2: .* on server-2, server-3, agent-2 /m),
  });
  expect(nodes()).toEqual(['agent-1', 'agent-2', 'server-1', 'server-2', 'server-3']);
  expect(fleet(['status', '-i', inventory], { cwd: home })).toMatchObject({ code: 0 });
});

test('an inventory of the same name that try has not written is neither changed nor deleted', () => {
  const own = join(home, `${name}-own`, 'inventory.yml');
  mkdirSync(dirname(own));
  writeFileSync(own, 'server: {hosts: {mine: }}\n');
  const command = ['try', '--name', `${name}-own`];
  expect(fleet([...command, ...source], { cwd: home }).err).toContain('FILE_EXISTS');
  expect(fleet([...command, 'down'], { cwd: home })).toMatchObject({ code: 0 });
  expect(readFileSync(own, 'utf8')).toBe('server: {hosts: {mine: }}\n');
});

test('down works from any folder, and removes all that try has made and nothing else', () => {
  const down = fleet(['try', 'down', '--name', name], { env: { HOME: home, KUBECONFIG: '' } });
  expect(down).toMatchObject({ code: 0 });
  for (const list of [
    ['ps', '-aq'],
    ['volume', 'ls', '-q'],
    ['network', 'ls', '-q'],
  ])
    expect(docker(...list, '--filter', `label=fleet-try=${name}`)).toBe('');
  expect(existsSync(join(home, name))).toBe(false);
  expect(readFileSync(kubeconfig, 'utf8')).not.toContain(name);
  expect(readFileSync(join(home, 'mine.txt'), 'utf8')).toBe('stays');
});

test('down leaves a network that another container uses, and says so', variant, () => {
  const own = `${name}-own`;
  expect(fleet(['try', 'down', '--name', own], { cwd: home })).toMatchObject({ code: 0 });
  docker('network', 'create', '--label', `fleet-try=${own}`, own);
  const image = source[source.indexOf('--image') + 1] ?? '';
  const other = docker('run', '--detach', '--network', own, image, 'sleep', '600');
  try {
    const down = fleet(['try', 'down', '--name', own], { cwd: home });
    expect(down).toMatchObject({ code: 0, err: expect.stringContaining(`The network ${own} stays`) });
  } finally {
    docker('rm', '--force', other);
  }
});

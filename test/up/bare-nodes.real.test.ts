import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { keepOnlyListedPrograms } from '../fleet/bare-node.ts';
import { k3sArtifacts, realReleases, testedReleases } from '../fleet/k3s-artifacts.ts';
import { endedAs } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';

/** Every operation on nodes that have only the programs of docs/machines.md. It also runs with the stand-in for k3s. */

const { first, patch } = testedReleases;
const confirmed = ['--yes', '--confirm', 'k3s-ansible'];
const config =
  realReleases() === undefined
    ? ''
    : 'disable: [coredns, local-storage, traefik, metrics-server, servicelb]\n';

let lab: Lab;
let vars: Readonly<Record<string, unknown>> = {};

async function write(more: Readonly<Record<string, unknown>>): Promise<void> {
  vars = { ...vars, ...more };
  await lab.nodes.writeInventory(vars);
}

async function fleet(...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await lab.cli.run(args, { expect: 0 });
  expect(stdout + stderr).not.toMatch(/: (?:command )?not found/);
  return stdout;
}

async function expectSettled(): Promise<void> {
  expect(endedAs((await lab.cli.up()).events, 'changed')).toEqual([]);
  expect(Object.values(await clusterNodes(lab.cli)).map(({ ready }) => ready)).toEqual([true, true]);
}

beforeAll(async () => {
  const { directory } = await k3sArtifacts([first, patch]);
  lab = await startLab({ servers: 1, agents: 1, vars: { airgap_dir: directory, k3s_version: first } });
  await on(lab, 'server-1', `cp /usr/bin/openssl /opt/; ${keepOnlyListedPrograms()}`);
  await on(lab, 'agent-1', keepOnlyListedPrograms());
  const manifest = path.join(lab.nodes.directory, 'manifests/note.yaml');
  await mkdir(path.dirname(manifest));
  await writeFile(manifest, 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: note, namespace: default}\n');
  await write({ server_config_yaml: config, extra_manifests: [manifest], hosts_entries: true });
});

afterAll(async () => {
  await lab?.stop();
});

test.each(['awk', 'find', 'sed', 'grep', 'sha256sum', 'stat', 'setsid'])(
  'without %s, check names it and up changes nothing',
  async (program) => {
    await on(lab, 'agent-1', `mv /usr/bin/${program} /opt/`);
    const check = await lab.cli.run(['check']);
    const up = await lab.cli.run(['up', '--yes', '--output', 'json']);
    await on(lab, 'agent-1', `mv /opt/${program} /usr/bin/`);
    expect(check.stdout + check.stderr).toContain(`it has no ${program}, which fleet needs`);
    expect(up.stdout).toContain(`it has no ${program}, which fleet needs`);
    expect(endedAs(up.events, 'changed')).toEqual([]);
  },
);

test('the main job, and the commands that only read', async () => {
  await fleet('check');
  await fleet('up', '--yes');
  await expectSettled();
  for (const command of ['ping', 'facts', 'plan', 'status', 'certs', 'history', 'drift', 'kubeconfig'])
    await fleet(command);
});

test('a change of settings, a rollback and an upgrade', async () => {
  await write({ extra_manifests: [], agent_config_yaml: 'kubelet-arg: [max-pods=50]' });
  await fleet('up', '--yes');
  const broken = await lab.cli.run([
    'up',
    '--yes',
    '-e',
    '{"agent_config_yaml": "kubelet-arg: [no-such-flag=1]"}',
  ]);
  expect(broken.stdout + broken.stderr).toMatch(/rolled back/i);
  await expectSettled();
  await write({ k3s_version: patch });
  await fleet('upgrade', '--yes');
  expect((await clusterNodes(lab.cli))['agent-1']?.version).toBe(patch);
});

test('snapshots of SQLite', async () => {
  await on(lab, 'server-1', 'systemctl start fleet-k3s-snapshot');
  const saved = (await fleet('snapshot', 'save', 'kept')).trim().split('\n').at(-1) ?? '';
  expect(await fleet('snapshot', 'ls')).toContain('sqlite-snapshot-server-1');
  await fleet('snapshot', 'restore', saved, ...confirmed);
  await expectSettled();
});

test('stop, start, restart, reboot and repair', async () => {
  await fleet('stop', '--yes');
  await fleet('start');
  for (const command of ['restart', 'reboot', 'repair']) await fleet(command, '--yes');
  await expectSettled();
});

test('snapshots of etcd', async () => {
  await write({ server_config_yaml: `${config}cluster-init: true\n` });
  await fleet('up', '--yes');
  const saved = (await fleet('snapshot', 'save', 'kept')).trim().split('\n').at(-1) ?? '';
  await fleet('snapshot', 'restore', saved, ...confirmed);
  await expectSettled();
});

test('rotations', async () => {
  await fleet('rotate', 'certs', '--yes');
  const token = 'cat /var/lib/rancher/k3s/server/token';
  const before = await on(lab, 'server-1', token);
  await fleet('rotate', 'token', '--yes');
  const after = await on(lab, 'server-1', token);
  expect(after).not.toBe(before);
  await write({ token: after.split(':').at(-1) });
  const refused = await lab.cli.run(['rotate', 'ca', '--yes'], { expect: 1 });
  expect(refused.stdout + refused.stderr).toContain('openssl is not installed');
  await on(lab, 'server-1', 'mv /opt/openssl /usr/bin/');
  await fleet('rotate', 'ca', '--yes');
  await expectSettled();
});

test('remove and reset', async () => {
  await fleet('remove', 'agent-1', '--yes');
  await fleet('reset', ...confirmed);
  const leftovers = "find /usr/local/bin /etc/systemd/system /var/lib -path '*k3s*' -o -path '*rancher*'";
  for (const node of ['server-1', 'agent-1']) expect.soft(await on(lab, node, leftovers), node).toBe('');
});

// @module-tag variant: further cases of test/up/rotate.e2e.test.ts
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterNodes, kubectl, type Lab, on, restartServers, startLab } from './lab.ts';

/** Restores of compressed snapshots, from before and after rotations. */

const data = '/var/lib/rancher/k3s/server';
const servers = ['server-1', 'server-2', 'server-3'];
const confirmed = ['--yes', '--confirm', 'k3s-ansible', '--output', 'json'];

let lab: Lab;

beforeAll(async () => {
  lab = await startLab({
    servers: 3,
    agents: 1,
    vars: { server_config_yaml: 'etcd-snapshot-compress: true\nsecrets-encryption: true\n' },
  });
  await lab.cli.up();
});

afterAll(async () => {
  await lab?.stop();
});

/** The names of snapshots, newest last. */
async function snapshots(): Promise<string[]> {
  const { stdout } = await lab.cli.run(['snapshot', 'ls', '--output', 'json'], { expect: 0 });
  return (JSON.parse(stdout) as { snapshots: { name: string }[] }).snapshots.map(({ name }) => name);
}

async function note(name: string): Promise<void> {
  const file = path.join(lab.cli.folder, `${name}.json`);
  await writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }));
  expect(await kubectl(lab.cli, 'create', '-f', file)).toMatchObject({ code: 0, stderr: '' });
}

async function notes(): Promise<string[]> {
  const { stdout } = await kubectl(lab.cli, 'get', 'namespaces', '-o', 'name');
  return stdout.split('\n').flatMap((line) => /^namespace\/(note-.*)$/.exec(line)?.[1] ?? []);
}

const identities = (): Promise<string[]> =>
  Promise.all(
    servers.map((name) => on(lab, name, `cd ${data} && sha256sum token tls/server-ca.crt cred/passwd`)),
  );

async function everybodyIsWell(): Promise<void> {
  const nodes = await clusterNodes(lab.cli);
  expect(Object.values(nodes).filter(({ ready, voter }) => ready && voter !== false)).toHaveLength(4);
  await lab.cli.plan({ expect: 0 });
}

test('a compressed snapshot from before a rotation of the token and an interrupted one of the authorities', async () => {
  await note('note-1');
  const before = await identities();
  await lab.cli.run(['snapshot', 'save', 'old'], { expect: 0 });
  const [old = ''] = await snapshots();
  expect(old).toMatch(/^old-server-1-\d+\.zip$/);
  await note('note-2');
  // The snapshot has the node password from before the agent was reinstalled.
  expect(await kubectl(lab.cli, 'delete', 'node', 'agent-1')).toMatchObject({ code: 0 });
  await on(
    lab,
    'agent-1',
    'systemctl stop k3s-agent && rm /etc/rancher/node/password /var/lib/rancher/k3s/agent/client-kubelet.crt && systemctl start k3s-agent',
  );
  await lab.cli.run(['rotate', 'token', '--yes'], { expect: 0 });
  const rotation = lab.cli.start(['rotate', 'ca', '--yes', '--output', 'json']);
  await rotation.until((event) => event.kind === 'task-started' && event.host === 'server-2');
  rotation.kill('SIGKILL');
  await rotation.ended;

  await lab.cli.run(['snapshot', 'restore', old, ...confirmed], { expect: 0 });
  expect(await notes()).toEqual(['note-1']);
  expect(await identities()).toEqual(before);
  expect(await on(lab, 'server-1', `ls -A ${data}/db/snapshots`)).not.toMatch(
    /^(var|\.fleet.*|old-server-1-\d+)$/m,
  );
  await everybodyIsWell();
  await restartServers(lab);
});

test('the snapshot from before that restore opens with the token of its time', async () => {
  const saved = (await snapshots()).findLast((name) => name.startsWith('before-restore-')) ?? '';
  await lab.cli.run(['snapshot', 'restore', saved, ...confirmed], { expect: 0 });
  expect(await notes()).toEqual(['note-1', 'note-2']);
  expect(new Set(await identities()).size).toBe(1);
  await restartServers(lab);
});

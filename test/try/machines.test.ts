import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import ssh2 from 'ssh2';
import { expect, it, onTestFinished } from 'vitest';
import { ensureKeyPair, newKeyPair } from '../../src/try/cluster-folder.ts';
import { inOrder, type Machine, planMachines, runArguments } from '../../src/try/containers.ts';
import { inventoryOf, machinesIn, releaseIn, withMachines } from '../../src/try/inventory.ts';
import { machinePrivileges } from '../../src/try/machine-container.ts';
import { emptyFolder } from '../cli/run-fleet.ts';

const release = { folder: '/home/me/.cache/fleet/k3s', version: 'v1.33.4+k3s1' };
const server: Machine = {
  name: 'server-1',
  role: 'server',
  address: '172.20.0.2',
  sshPort: 2201,
  apiPort: 16443,
};
const agent: Machine = { name: 'agent-1', role: 'agent', address: '172.20.0.3', sshPort: 2202 };

it('an inventory tells which machines and which release it was written for', () => {
  const text = inventoryOf('lab', [server, agent], release);
  expect([machinesIn(text), releaseIn(text)]).toEqual([[server, agent], release]);
});

it('machines and another release are added without a change to the rest', () => {
  const text = inventoryOf('lab', [server], release).replace(
    '  vars:',
    '  # mine\n  vars:\n    token: secret',
  );
  expect(withMachines(text, [server], release)).toBe(text);
  const more = withMachines(text, [server, agent], { ...release, version: 'v1.34.1+k3s1' });
  expect(machinesIn(more)).toEqual([server, agent]);
  expect(more).toBe(
    text
      .replace(
        'hosts: {}',
        'hosts:\n        agent-1:\n          ansible_port: 2202\n          node_ip: 172.20.0.3',
      )
      .replace('v1.33.4', 'v1.34.1'),
  );
});

it('new machines get addresses and ports that are free', async () => {
  const busy = createServer();
  await new Promise<void>((resolve) =>
    busy.listen(2203, '127.0.0.1', resolve).once('error', () => resolve()),
  );
  onTestFinished(() => void busy.close());
  const planned = await planMachines({ server: 1, agent: 3 }, [server, agent], '172.20.0.0/16', [2204]);
  expect(planned.map(({ name, address }) => [name, address])).toEqual([
    ['agent-2', '172.20.0.4'],
    ['agent-3', '172.20.0.5'],
  ]);
  const ports = planned.map(({ sshPort }) => sshPort);
  expect(new Set([2201, 2202, 2203, 2204, ...ports]).size).toBe(6);
});

it('servers come first, in the order of their numbers', () => {
  const named = (...names: readonly string[]): Machine[] =>
    names.map((name) => ({ ...agent, name, role: name.startsWith('server') ? 'server' : 'agent' }));
  const names = inOrder(named('agent-10', 'agent-2', 'server-2', 'server-1')).map(({ name }) => name);
  expect(names).toEqual(['server-1', 'server-2', 'agent-2', 'agent-10']);
});

it('the ports of a container are open to this machine alone', () => {
  const settings = { cluster: 'lab', image: 'machine', folder: '/home/me/lab' };
  const args = runArguments(server, machinePrivileges.privileged, settings);
  const published = args.filter((_, index) => args[index - 1] === '--publish');
  expect(published).toEqual(['127.0.0.1:2201:22', '127.0.0.1:16443:6443']);
  expect(args.at(-1)).toBe('machine');
});

it('every new key can be read', () => {
  const keys = Array.from({ length: 3000 }, () => ssh2.utils.parseKey(newKeyPair().private));
  expect(keys.filter((key) => key instanceof Error)).toEqual([]);
});

it('a key is kept, unless it lacks a byte as one of an earlier release may', async () => {
  const folder = emptyFolder();
  const first = await ensureKeyPair(folder);
  expect(await ensureKeyPair(folder)).toBe(first);
  const short = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAH/2xWns0uHabtowaLGxzw5vRwoOEXxvQ/ksM1SRv2tI= fleet try';
  writeFileSync(join(folder, 'id_ed25519.pub'), `${short}\n`);
  const [, second = ''] = (await ensureKeyPair(folder)).split(' ');
  const key = ssh2.utils.parseKey(readFileSync(join(folder, 'id_ed25519')));
  expect(key instanceof Error ? key : key.getPublicSSH().toString('base64')).toBe(second);
});

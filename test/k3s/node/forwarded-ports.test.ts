import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { clientUrl, endpointUrl } from '../../../src/k3s/network/api-address.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import type { K3sNodeView } from '../../../src/k3s/node-view/node-view.ts';

/** The node s1 as a2 or s1 itself sees it, with these lines of the inventory about s1. */
async function nodeWith(...lines: readonly string[]): Promise<K3sNodeView> {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-forwarded-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'inventory.yml');
  const hosts = [`{s1: {${lines.join(', ')}}}`, '{a1: {ansible_host: 10.5.0.3}}'];
  writeFileSync(
    path,
    `k3s_cluster: {children: {server: {hosts: ${hosts[0]}}, agent: {hosts: ${hosts[1]}}}, vars: {k3s_version: v1.33.4+k3s1}}`,
  );
  const fleet = await loadFleet({ sources: [path] });
  const host = fleet.hosts.get('s1');
  if (host === undefined) throw new Error('no host s1');
  return k3sNode({ name: 's1', groups: host.groups, vars: host.vars, fleet, searchPath: [] });
}

it.each<[string, readonly string[], string]>([
  [
    'a port of this machine',
    ['ansible_host: 127.0.0.1', 'ansible_port: 2201', 'node_ip: "10.5.0.2,fd00::2"'],
    '10.5.0.2',
  ],
  ['a port of this machine by name', ['ansible_host: localhost', 'node_ip: 10.5.0.2'], '10.5.0.2'],
  ['its address, with another one for k3s', ['ansible_host: 192.0.2.1', 'node_ip: 10.5.0.2'], '192.0.2.1'],
  ['this machine itself', ['ansible_host: 127.0.0.1'], '127.0.0.1'],
])('clients reach a server that fleet reaches at %s', async (_what, lines, address) => {
  const node = await nodeWith(...lines);
  const url = `https://${address}:6443`;
  expect([endpointUrl(node), clientUrl(node)]).toEqual([url, url]);
});

it('kubeconfig_server is for kubectl alone', async () => {
  const node = await nodeWith('ansible_host: 10.5.0.2', 'kubeconfig_server: "https://127.0.0.1:16443"');
  expect([clientUrl(node), endpointUrl(node)]).toEqual(['https://127.0.0.1:16443', 'https://10.5.0.2:6443']);
});

it.each([
  '127.0.0.1:16443',
  'http://127.0.0.1:16443',
  'https://me:secret@127.0.0.1',
  'https://127.0.0.1/path',
])('kubeconfig_server is not %s', async (written) => {
  const said = await nodeWith(`kubeconfig_server: "${written}"`).then(({ settings }) => settings, String);
  expect(String(said)).toContain('is not https://HOST:PORT');
});

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { OpenConnection } from '../../../src/engine/hosts/sessions.ts';
import { k3sNodes } from '../../../src/k3s/facts/nodes.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { QueryResult } from '../../../src/k3s/operation/query-hosts.ts';
import { type ApiAddress, apiAddress, vipFact, withProbe } from '../../../src/k3s/status/api-address.ts';
import type { ObservedCluster } from '../../../src/k3s/status/observe-cluster.ts';
import { createPalette } from '../../../src/ui/color.ts';
import { servicesText } from '../../../src/ui/status-services.ts';
import { makeCertificate } from '../../fleet/release-server.ts';
import { nodesOf } from '../rules/inventory-of.ts';

type State = 'up' | 'stopped' | 'unreachable' | 'excluded';
const vip = { api_vip: '10.0.0.10' };

/** Of two servers, the second of which is up. */
async function addressWith(first: State, vars: object = {}, vipOwner?: string): Promise<ApiAddress> {
  const node = k3sNode((await nodesOf({ servers: ['s1', 's2'], vars: { ...vars } }))('s1'));
  const fact = vipFact(node.cluster);
  const resultOf = (host: string, state: State): readonly QueryResult[] => {
    const values = [
      [k3sNodes.key, state === 'up' ? { nodes: [] } : { unavailable: 'refused' }],
      [fact?.key ?? '', host === vipOwner ? [vip.api_vip] : []],
    ] as const;
    const known = new Map(state === 'unreachable' ? [] : values.map(([key, value]) => [key, { value }]));
    return state === 'excluded' ? [] : [new QueryResult(host, known as never, 0)];
  };
  return apiAddress(node, fact, [...resultOf('s1', first), ...resultOf('s2', 'up')], first === 'excluded');
}

test.each<[State, object, string | undefined, boolean | undefined]>([
  ['up', {}, undefined, true],
  ['stopped', {}, undefined, false],
  ['unreachable', {}, undefined, false],
  ['excluded', {}, undefined, undefined],
  ['stopped', { api_endpoint: 's1' }, undefined, false],
  ['stopped', { api_endpoint: '10.0.0.2' }, undefined, true],
  ['stopped', { api_endpoint: 'k3s.example.org' }, undefined, undefined],
  ['stopped', vip, 's1', false],
  ['stopped', vip, 's2', true],
  ['stopped', vip, undefined, false],
  ['unreachable', vip, undefined, undefined],
])('the first server is %s, with %j on %s: the address answers: %s', async (first, vars, owner, answers) => {
  expect((await addressWith(first, vars, owner)).answers).toBe(answers);
});

test('an address that does not answer is shown with the servers that do', async () => {
  const observed = { api: await addressWith('stopped') } as ObservedCluster;
  expect(servicesText(observed, createPalette(false)).split('\n')).toEqual([
    'API        https://10.0.0.1:6443 on s1: does not answer',
    '           s2 answers at https://10.0.0.2:6443',
  ]);
});

async function urlOf(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('while a server is down, a load balancer or a server without SSH is tested from the control node', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-api-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const certificate = await makeCertificate(folder, ['127.0.0.1']);
  const withStatus = (status: number): Promise<string> =>
    urlOf(createServer(certificate, (_request, response) => response.writeHead(status).end()));
  const [running, starting] = [await withStatus(401), await withStatus(503)];
  const hanging = await urlOf(createTcpServer((socket) => socket.resume()));
  const probed = async (first: State, vars: object, url: string, hasJumpHost = false) => {
    const open = { hasJumpHost: async () => hasJumpHost } as unknown as OpenConnection;
    const api = { ...(await addressWith(first, vars)), url };
    return (await withProbe(api, first === 'unreachable' ? ['s1'] : [], async () => open)).answers;
  };
  const balanced = { api_endpoint: 'k3s.example.org' };
  expect(await probed('stopped', balanced, running)).toBe(true);
  expect(await probed('stopped', balanced, starting)).toBe(false);
  expect(await probed('stopped', balanced, hanging)).toBe(false);
  expect(await probed('stopped', balanced, starting, true)).toBeUndefined();
  expect(await probed('up', balanced, starting)).toBeUndefined();
  expect(await probed('unreachable', {}, running)).toBe(true);
  expect(await probed('stopped', {}, running)).toBe(false);
});

import { afterAll, beforeAll, expect, test } from 'vitest';
import { vipResponders } from '../../../../src/k3s/api-vip/facts/api-vip.ts';
import { type FakeFleet, startNodes } from '../../../fleet/nodes.ts';
import { on } from '../../../up/lab.ts';

let nodes: FakeFleet;
beforeAll(async () => {
  nodes = await startNodes({ servers: 1, agents: 2 });
  await on({ nodes }, 'agent-2', 'iptables -A INPUT -p tcp --dport 6443 -j DROP');
});
afterAll(() => nodes?.stop());

test.each<[string, (address: string, mac: string) => string]>([
  ['has never heard of them', (address) => `ip neigh flush to ${address}`],
  ['remembers them', (address, mac) => `ip neigh replace ${address} lladdr ${mac} dev eth0 nud stale`],
])('a machine that refuses and one that is silent are found, if the kernel %s', async (_, prepare) => {
  const neighbour = async (name: string) =>
    [nodes.node(name).address, await on({ nodes }, name, 'cat /sys/class/net/eth0/address')] as const;
  const present = await Promise.all(['agent-1', 'agent-2'].map(neighbour));
  const gone = [nodes.network.gateway.replace(/\d+$/, '250'), '02:00:00:00:00:99'] as const;
  const all = [...present, gone];
  const fact = vipResponders(all.map(([address]) => address));
  const script = [...all.map(([address, mac]) => prepare(address, mac)), fact.sh.text].join('\n');
  expect(fact.parse(await nodes.exec(nodes.node('server-1'), script))).toEqual(new Map(present));
});

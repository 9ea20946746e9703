import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { fleetOf, networkOf } from './machines.ts';

/** The inventories of docs/networks.md, by their heading. */
const examples = new Map(
  readFileSync(new URL('../../../docs/networks.md', import.meta.url), 'utf8')
    .split(/^## /m)
    .flatMap((section) => {
      const inventory = /^```yaml\n(k3s_cluster:.*?)^```/ms.exec(section)?.[1];
      return inventory === undefined ? [] : [[section.slice(0, section.indexOf('\n')), inventory] as const];
    }),
);

/** The interfaces of the hosts, where N is 11 or 21; then the agent's node IPs, its address for flannel, and the address to join. */
const cases: readonly (readonly [string, readonly string[], string])[] = [
  ['One LAN', ['192.168.1.N/24'], '192.168.1.21 192.168.1.21 192.168.1.11'],
  ['A second interface', ['192.168.1.N/24', '10.10.0.N/24'], '10.10.0.21 10.10.0.21 10.10.0.11'],
  ['Vagrant', ['10.0.2.15/24', '192.168.56.N/24'], '192.168.56.21 192.168.56.21 192.168.56.11'],
  ['Public SSH with a private network', ['203.0.113.N/24', '10.0.0.N/24'], '10.0.0.21 10.0.0.21 10.0.0.11'],
  ['Nodes behind NAT in several places', ['192.168.1.2/24'], '192.168.1.2 203.0.113.21 198.51.100.11'],
  ['IPv6 and dual stack', ['192.168.1.N/24 fd00::N/64'], '192.168.1.21,fd00::21 192.168.1.21 192.168.1.11'],
  ['Another network plugin', ['192.168.1.N/24'], '192.168.1.21 192.168.1.21 192.168.1.11'],
];

test('every example has a case', () => {
  expect([...examples.keys()]).toEqual(cases.map(([heading]) => heading));
});

test.each(cases)('%s', async (heading, cards, addresses) => {
  const fleet = await fleetOf(examples.get(heading) ?? '');
  expect(validateFleet(fleet)).toMatchObject({ errors: [], warnings: [] });
  const machine = (n: string) => ({ cards: cards.map((card) => card.replaceAll('N', n)) });
  const { nodes, servers, problems } = networkOf(fleet, { server1: machine('11'), agent1: machine('21') });
  const agent = nodes.get('agent1');
  expect(`${agent?.nodeIps} ${agent?.flannelAddress} ${servers[0]?.join}`).toBe(addresses);
  expect(problems).toEqual([]);
});

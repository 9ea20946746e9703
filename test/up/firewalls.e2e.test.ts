import { writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { parseReached, reachOf } from '../../src/k3s/preflight/facts/reach.ts';
import type { Finding } from '../../src/k3s/preflight/finding.ts';
import { variant } from '../fleet/variants.ts';
import { endedAs, errorsOf } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';

/** An inventory that says nothing of firewalls. nftables is the quickest of them; families.e2e.test.ts has the others. */

let lab: Lab;
beforeAll(async () => {
  lab = await startLab({ servers: 1, agents: 1, family: 'arch' });
});
afterAll(() => lab?.stop());

async function findings(...args: string[]): Promise<Finding[]> {
  return JSON.parse((await lab.cli.run(['check', '--output', 'json', ...args])).stdout).findings;
}
const everywhere = (script: string) => Promise.all(lab.nodes.nodes.map((node) => on(lab, node, script)));

test('an open UDP port is found on a host that has used up its ICMP errors, as after an earlier check', async () => {
  const { address } = lab.nodes.node('server-1');
  const { text } = reachOf({
    tcp: [],
    udp: [{ address, port: 8472 }],
    paths: [],
    names: [],
    resolvConf: '/dev/null',
    circle: { addresses: [], skip: [], ports: [] },
  }).sh;
  const useUp = `bash -c 'for i in {1..10}; do echo >/dev/udp/${address}/9; done'`;
  const { ways } = parseReached(await on(lab, 'agent-1', `${useUp}\n${text}`));
  expect(ways?.get(`udp ${address} 8472`)).toBe('refused');
});

test('plain iptables: the advised rules open every path', async () => {
  await everywhere(`iptables -A INPUT -m state --state ESTABLISHED,RELATED -j ACCEPT; iptables -A INPUT -i lo -j ACCEPT
    iptables -A INPUT -p tcp --dport 22 -j ACCEPT
    for chain in INPUT FORWARD; do iptables -A $chain -j REJECT --reject-with icmp-host-prohibited; done`);
  const found = await findings('-e', 'manage_firewall=true');
  expect(found.map(({ severity, check }) => `${severity} ${check}`)).toEqual(
    expect.arrayContaining(['error firewall', 'error tcp-port', 'warning api-access']),
  );
  for (const fix of new Set(found.map(({ fix }) => fix.replace(/ More: .*/, '')))) {
    expect(fix).not.toContain('manage_firewall');
    const [, host = '', commands = ''] = /Add these on (\S+), .*?: (.*)/.exec(fix) ?? [];
    await on(lab, host, `set -e; ${commands}`);
  }
  expect(await findings()).toEqual([]);
  await everywhere('iptables -F');
});

test('a single node opens its API only to the control node, and its rules load at boot', async () => {
  const inventory = parse(lab.nodes.inventoryText({}));
  delete inventory.k3s_cluster.children.agent;
  await writeFile(lab.nodes.inventoryPath, stringify(inventory));
  await everywhere(`systemctl enable -q --now nftables
    nft 'table inet passing { chain input { type filter hook input priority 0; tcp dport 23 drop; }; }'`);
  const { stderr } = await lab.cli.run(['up', '--yes'], { expect: 0 });
  expect(stderr).toContain(
    `! Open nftables on server-1: 6443/tcp (API) to the control node (${lab.nodes.network.gateway});`,
  );
  expect(stderr).not.toContain('warning');
  await on(lab, 'server-1', 'nft flush ruleset && nft -f /etc/nftables.conf');
  expect(Object.keys(await clusterNodes(lab.cli))).toEqual(['server-1']);
});

test('a new agent is refused while the limit keeps the server closed, and joins without it', async () => {
  await lab.nodes.writeInventory({});
  const limited = await lab.cli.up({ args: ['--limit', 'agent-1'], expect: 1 });
  expect(errorsOf(limited)[0]?.fix).toContain('Include server-1 in the run');
  expect(endedAs(limited.events, 'changed')).toEqual([]);
  await lab.cli.up();
  expect((await clusterNodes(lab.cli))['agent-1']?.ready).toBe(true);
});

test('a closed API is a warning beside the kubectl line, but none behind a jump host', variant, async () => {
  await everywhere('systemctl enable -q --now nftables');
  const vars = { firewall_api_clients: ['192.0.2.0/24'] };
  await lab.nodes.writeInventory(vars);
  const { stderr } = await lab.cli.run(['up', '--yes'], { expect: 0 });
  expect(stderr).toMatch(
    /warning\[API_NOT_REACHED\].*\n.*\nCluster .*\n(?:Still starting.*\n)?(?:It has no backup.*\n)?kubectl /,
  );
  expect(await findings()).toMatchObject([
    {
      check: 'api-access',
      fix: expect.stringContaining(`Add ${lab.nodes.network.gateway} to firewall_api_clients`),
    },
  ]);
  const { ansible_ssh_common_args: common, ansible_ssh_private_key_file: key } = parse(
    lab.nodes.inventoryText({}),
  ).k3s_cluster.vars;
  const jump = `ssh -F none -i ${key} ${common} -W %h:%p debian@${lab.nodes.node('agent-1').address}`;
  await lab.nodes.writeInventory({ ...vars, ansible_ssh_common_args: `${common} -o ProxyCommand="${jump}"` });
  expect((await lab.cli.run(['up', '--yes'], { expect: 0 })).stderr).not.toContain('warning');
});

test('a running node without rules of fleet only gets a warning', variant, async () => {
  await lab.nodes.writeInventory({ firewall_api_clients: ['192.0.2.0/24'] });
  await on(
    lab,
    'agent-1',
    'rm /etc/nftables.d/*; sed -i /fleet/d /etc/nftables.conf; nft -f /etc/nftables.conf',
  );
  const { stdout, stderr } = await lab.cli.run(['plan'], { expect: 0 });
  expect(stdout + stderr).toMatch(/agent-1: nftables .* blocks .*pods to their node/);
});

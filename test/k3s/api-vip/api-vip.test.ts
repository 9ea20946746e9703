import { describe, expect, test } from 'vitest';
import { k3sApiVipStep } from '../../../src/k3s/api-vip/api-vip.ts';
import { type VipNetwork, vipNetwork } from '../../../src/k3s/api-vip/facts/vip-network.ts';
import { k3sKeepalivedStep } from '../../../src/k3s/api-vip/keepalived.ts';
import { addressesIn } from '../../../src/k3s/api-vip/keepalived-files.ts';
import { k3sApiVipHeldStep } from '../../../src/k3s/api-vip/vip-owner.ts';
import { type VipService, vipConfigPath, vipService } from '../../../src/k3s/facts/keepalived.ts';
import { writtenNetwork } from '../../../src/k3s/network/addresses.ts';
import { clientUrl } from '../../../src/k3s/network/api-address.ts';
import { agentJoinUrl, serverJoinUrl } from '../../../src/k3s/network/join-url.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import {
  type AnyPlan,
  actionsIn,
  decided,
  nodesOf,
  phraseOf,
  settled,
  shownOf,
  writtenBy,
} from '../rules/inventory-of.ts';

const nothing: VipService = {
  ...{ init: 'systemd', program: '/usr/sbin/keepalived', config: '', serving: '', spare: '' },
  ...{ enabled: false, running: false, isStale: false },
};
const at = (...addresses: readonly string[]): VipNetwork => ({
  addresses: addresses.map((one) => ({
    interface: 'eth0',
    address: one.replace(/\/.*/, ''),
    prefix: Number(one.replace(/.*\//, '')),
  })),
  kubeVip: [],
});
const three = new Map([
  ['s1', at('10.0.0.1/24')],
  ['s2', at('10.0.0.2/24', '10.0.0.10/32')],
  ['s3', at('10.0.0.3/24')],
]);
const servers = ['s1', 's2', 's3'];

function ownAfter(plan: AnyPlan): VipService {
  if (plan.verdict !== 'change') throw new Error(plan.because);
  return plan.after?.own as VipService;
}

describe('a server that shares a virtual address', () => {
  test('talks to the other servers, and keeps its settings whoever has the address', async () => {
    const host = await nodesOf({ servers, vars: { api_vip: '10.0.0.10' } });
    const plan = decided(k3sApiVipStep, { own: nothing, networks: three }, host('s2'));
    const { text } = writtenBy(plan, vipConfigPath);
    expect(text).toContain('unicast_src_ip 10.0.0.2\n');
    expect(text).toMatch(/unicast_peer \{\s+10\.0\.0\.1\s+10\.0\.0\.3\s+\}/);
    expect(text).toMatch(/virtual_ipaddress \{\s+10\.0\.0\.10\/32\s+\}/);
    expect(settled(k3sApiVipStep, { own: nothing, networks: three }, host('s2')).verdict).toBe('unchanged');
    const own = { ...nothing, config: text, enabled: true, running: true };
    const moved = new Map(three).set('s2', at('10.0.0.2/24')).set('s3', at('10.0.0.3/24', '10.0.0.10/32'));
    const later = decided(k3sApiVipStep, { own, networks: moved }, host('s2'));
    expect(actionsIn(later).join()).not.toContain(vipConfigPath);
  });

  test('does not give it away for a new server, nor forget one that is away', async () => {
    const two = await nodesOf({ servers: ['s1', 's2'], vars: { api_vip: '10.0.0.10' } });
    const before = decided(k3sApiVipStep, { own: nothing, networks: three }, two('s1'));
    const own = ownAfter(before);
    const host = await nodesOf({ servers, vars: { api_vip: '10.0.0.10' } });
    const joined = decided(k3sApiVipStep, { own, networks: three }, host('s1'));
    expect(actionsIn(joined).at(-1)).toContain('read its settings');
    const all = ownAfter(joined);
    const away = new Map<string, VipNetwork | undefined>(three).set('s3', undefined);
    expect(decided(k3sApiVipStep, { own: all, networks: away }, host('s1')).verdict).toBe('unchanged');
    const other = await nodesOf({ servers, vars: { api_vip: '10.0.0.11' } });
    const changed = decided(k3sApiVipStep, { own: all, networks: three }, other('s1'));
    expect(actionsIn(changed).at(-1)).toContain('start keepalived');
  });

  test('has a summary for each repair, and for the removal', async () => {
    const host = (await nodesOf({ servers, vars: { api_vip: '10.0.0.10' } }))('s1');
    const phrase = (own: VipService, on = host) =>
      phraseOf(k3sApiVipStep, decided(k3sApiVipStep, { own, networks: three }, on));
    const own = ownAfter(decided(k3sApiVipStep, { own: nothing, networks: three }, host));
    expect(phrase(nothing)).toBe('set up the virtual IP');
    expect(phrase({ ...own, running: false })).toBe('started keepalived');
    expect(phrase({ ...own, isStale: true })).toBe('restarted keepalived');
    expect(phrase({ ...own, enabled: false })).toBe('enabled keepalived at boot');
    expect(phrase(own, (await nodesOf({ servers }))('s1'))).toBe('removed the virtual IP');
  });

  test('has one of each family', async () => {
    const host = await nodesOf({ servers: ['s1', 's2'], vars: { api_vip: '10.0.0.10,fd00:0::A' } });
    const networks = new Map([
      ['s1', at('10.0.0.1/24', 'fd00::1/64')],
      ['s2', at('10.0.0.2/24', 'fd00::2/64')],
    ]);
    const both = decided(k3sApiVipStep, { own: nothing, networks }, host('s1'));
    const { text } = writtenBy(both, vipConfigPath);
    expect(text).toMatch(/version 3[^}]*unicast_src_ip fd00::1\n\s+unicast_peer \{\s+fd00::2\s+\}/);
    expect(text).toContain('fd00::a/128');
    expect(addressesIn(text)).toEqual([
      { address: '10.0.0.10/32', device: 'eth0' },
      { address: 'fd00::a/128', device: 'eth0' },
    ]);
  });

  test('leaves it once it is an agent, or without api_vip', async () => {
    const own = { ...nothing, config: 'x', serving: 'y', spare: 'z', enabled: true, running: true };
    const host = await nodesOf({ servers: ['s1'], agents: ['a1'], vars: { api_vip: '10.0.0.10' } });
    expect(settled(k3sApiVipStep, { own, networks: new Map() }, host('a1')).verdict).toBe('unchanged');
    const plain = await nodesOf({ servers: ['s1'] });
    expect(decided(k3sApiVipStep, { own, networks: new Map() }, plain('s1')).verdict).toBe('change');
    expect(decided(k3sApiVipStep, { own: nothing, networks: new Map() }, plain('s1')).verdict).toBe(
      'unchanged',
    );
  });

  test('leaves it to kube-vip', async () => {
    const host = await nodesOf({ servers, vars: { api_vip: '10.0.0.10' } });
    const networks = new Map(three).set('s3', { ...at('10.0.0.3/24'), kubeVip: ['10.0.0.10'] });
    expect(decided(k3sApiVipStep, { own: nothing, networks }, host('s1'))).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'API_VIP_KUBE_VIP' },
    });
    const packages = { manager: 'apt', installed: new Map(), upgrades: new Map(), listsAgeS: 5 };
    const own = { ...nothing, program: '' };
    const observed = { own, packages, network: networks.get('s3') };
    expect(decided(k3sKeepalivedStep, observed, host('s3')).verdict).toBe('unchanged');
    expect(decided(k3sKeepalivedStep, { ...observed, network: at() }, host('s3')).verdict).toBe('change');
  });
});

describe('the holder of a virtual address', () => {
  test('is one server', async () => {
    const host = (await nodesOf({ servers, vars: { api_vip: '10.0.0.10' } }))('s1');
    const held = (...names: readonly string[]) => ({
      held: new Map(servers.map((name) => [name, names.includes(name) ? ['10.0.0.10'] : []])),
    });
    expect(shownOf(decided(k3sApiVipHeldStep, held('s2'), host))).toContain('s2 has 10.0.0.10');
    expect(decided(k3sApiVipHeldStep, held('s2', 's3'), host)).toMatchObject({ code: 'API_VIP_SHARED' });
    expect(decided(k3sApiVipHeldStep, held(), host)).toMatchObject({
      verdict: 'change',
      changesNothing: true,
    });
  });
});

describe('the address of the API', () => {
  const urls = async (vars: Readonly<Record<string, unknown>>) => {
    const host = await nodesOf({ servers, agents: ['a1'], vars });
    const network = writtenNetwork(k3sNode(host('s1')).cluster, host('s1').fleet);
    return {
      client: clientUrl(k3sNode(host('s1'))),
      server: serverJoinUrl(k3sNode(host('s2')), host('s2'), network, 's1'),
      agent: agentJoinUrl(k3sNode(host('a1')), host('a1'), network, undefined, 's3'),
      same: agentJoinUrl(k3sNode(host('a1')), host('a1'), network, 'https://10.0.0.10:6443', 's3'),
    };
  };

  test('is the virtual one for clients, and that of a server for nodes', async () => {
    const joins = { server: 'https://10.0.0.1:6443', agent: 'https://10.0.0.3:6443' };
    const virtual = { client: 'https://10.0.0.10:6443', ...joins, same: 'https://10.0.0.10:6443' };
    expect(await urls({ api_vip: '10.0.0.10' })).toEqual(virtual);
    expect(await urls({ api_vip: '10.0.0.10', api_endpoint: '10.0.0.10' })).toEqual(virtual);
  });

  test('stays that of a load balancer, and not that of a single server', async () => {
    const balanced = await urls({ api_vip: '10.0.0.10', api_endpoint: 'k3s.example.org' });
    expect(balanced).toMatchObject({
      client: 'https://k3s.example.org:6443',
      agent: 'https://k3s.example.org:6443',
    });
    const first = await urls({ api_vip: '10.0.0.10', api_endpoint: '10.0.0.1' });
    expect(first).toMatchObject({ client: 'https://10.0.0.10:6443', agent: 'https://10.0.0.1:6443' });
  });
});

test('reads what a host has', () => {
  const mark = '--- fleet: next file ---\n';
  const stdout = `conf\n${mark}one\n${mark}two\n${mark}${mark}program /usr/sbin/keepalived\ninit systemd\nenabled enabled\nenabled enabled\nactive activating\nactive inactive\nactive active\n`;
  expect(vipService.parse({ stdout, stderr: '', code: 0 })).toEqual({
    ...{
      init: 'systemd',
      program: '/usr/sbin/keepalived',
      config: 'conf\n',
      serving: 'one\n',
      spare: 'two\n',
    },
    ...{ enabled: true, running: true, isStale: false },
  });
  const stopped = stdout.replace('activating', 'active');
  expect(vipService.parse({ stdout: stopped, stderr: '', code: 0 }).running).toBe(false);
  const addresses = `address 2: eth0    inet 10.0.0.5/24 brd 10.0.0.255 scope global eth0\\       valid_lft forever
address 2: eth0    inet6 fd00::7/64 scope global temporary dynamic \\       valid_lft 600sec
address 3: cni0    inet 10.42.0.1/24 scope global cni0\\       valid_lft forever
kube-vip 10.0.0.10
`;
  expect(vipNetwork.parse({ stdout: addresses, stderr: '', code: 0 })).toEqual({
    addresses: [{ interface: 'eth0', address: '10.0.0.5', prefix: 24 }],
    kubeVip: ['10.0.0.10'],
  });
});

import { writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import type { FakeNode } from '../fleet/nodes.ts';
import { variant } from '../fleet/variants.ts';
import { clusterNodes, type Lab, on, startLab } from './lab.ts';
import { Relay } from './takeover/relay.ts';

/** The surroundings of docs/networks.md, built inside the nodes. The stand-in has no pod network, so the tests read the settings. */

type Vars = Readonly<Record<string, unknown>>;

const dropIn = '/etc/rancher/k3s/config.yaml.d/90-fleet.yaml';

/** Runs a script on each node, with its position from 1. */
async function onEach(lab: Lab, script: (node: FakeNode, n: number) => string): Promise<void> {
  await Promise.all(
    lab.nodes.nodes.map((node, index) => on(lab, node, `set -e\n${script(node, index + 1)}`)),
  );
}

async function writeInventory(
  lab: Lab,
  vars: Vars,
  varsOf: (node: FakeNode, n: number) => Vars = () => ({}),
): Promise<void> {
  const inventory = parse(lab.nodes.inventoryText(vars));
  const { server, agent } = inventory.k3s_cluster.children;
  for (const [index, node] of lab.nodes.nodes.entries())
    Object.assign(server.hosts[node.name] ?? agent.hosts[node.name], varsOf(node, index + 1));
  await writeFile(lab.nodes.inventoryPath, stringify(inventory));
}

/** An interface with the default route, which leads nowhere. */
const deadEnd = (
  address: string,
): string => `ip netns add spare; ip link add nat0 type veth peer name far netns spare
ip -n spare link set far up; ip addr add ${address}/24 dev nat0; ip link set nat0 up
ip route replace default via ${address.replace(/\d+$/, '254')} dev nat0`;

/** A second network between the nodes. */
const shared = (name: string, address: string): string =>
  `ip link add ${name} link eth0 type macvlan mode bridge; ip addr add ${address}/24 dev ${name}; ip link set ${name} up`;

/** The node answers at its address for SSH, which none of its interfaces has. */
const behindNat = ({ nodes }: Lab, { address }: FakeNode): string =>
  `ip -4 addr flush dev eth0; ip route add local ${address} dev lo; ip route add ${nodes.network.subnet} dev eth0 src ${address}`;

/** The output of a command, without its line breaks. */
async function outputOf(lab: Lab, args: readonly string[], code: number): Promise<string> {
  const { stdout, stderr } = await lab.cli.run(args, { expect: code });
  return `${stdout}${stderr}`.replace(/\s+/g, ' ');
}

const settingsOf = async (lab: Lab, node: string): Promise<unknown> =>
  parse(await on(lab, node, `cat ${dropIn}`));
const joinUrlOf = (lab: Lab): Promise<string> =>
  on(lab, 'agent-1', 'grep K3S_URL /etc/systemd/system/k3s-agent.service.env');

test(
  'forwarded ports: one address on two nodes is refused, and api_endpoint selects the interface',
  variant,
  async () => {
    await using lab = await startLab({ servers: 1, agents: 1 });
    await onEach(lab, () => deadEnd('10.0.2.15'));
    const relays = lab.nodes.nodes.map((node) => new Relay(node, () => {}));
    onTestFinished(() => {
      for (const relay of relays) relay.close();
    });
    const ports = await Promise.all(relays.map((relay) => relay.listen()));
    const forwarded = ({ address }: FakeNode, n: number): Vars => ({
      ansible_host: '127.0.0.1',
      ansible_port: ports[n - 1],
      ansible_ssh_extra_args: `-o HostKeyAlias=${address}`,
    });
    const [server, agent] = lab.nodes.nodes.map(({ address }) => address);

    await writeInventory(lab, {}, forwarded);
    const refused = await outputOf(lab, ['up', '--yes'], 1);
    expect(refused).toContain('server-1, agent-1 have the same address 10.0.2.15');
    expect(refused).toContain(`node_ip: ${server} for server-1; node_ip: ${agent} for agent-1`);
    expect(refused).toContain('join the cluster at 127.0.0.1');

    await writeInventory(lab, { api_endpoint: server }, forwarded);
    await lab.cli.up();
    expect(await settingsOf(lab, 'agent-1')).toEqual({ 'node-ip': agent, 'flannel-iface': 'eth0' });
    expect(await settingsOf(lab, 'server-1')).toMatchObject({ 'node-ip': server, 'flannel-iface': 'eth0' });
    await lab.cli.plan({ expect: 0 });
  },
);

test('nodes join in their private network, and a broken pod network fails up and status', async () => {
  await using lab = await startLab({ servers: 1, agents: 1 });
  const others = (node: FakeNode): readonly FakeNode[] => lab.nodes.nodes.filter((other) => other !== node);
  await onEach(
    lab,
    (node, n) => `${shared('priv0', `10.77.0.${n}`)}
${others(node)
  .map(({ address }) => `ip route add prohibit ${address}`)
  .join('\n')}`,
  );
  expect(await outputOf(lab, ['check'], 1)).toContain(
    'All nodes share the private network 10.77.0.0/24. To use it, set node_ip: 10.77.0.1 for server-1; node_ip: 10.77.0.2 for agent-1.',
  );

  // Only the host knows this address of the server.
  await on(
    lab,
    'server-1',
    'mkdir -p /etc/rancher/k3s; echo node-ip: 10.77.0.1 > /etc/rancher/k3s/config.yaml',
  );
  await lab.cli.run(['check'], { expect: 0 });
  await lab.cli.up();
  expect(await settingsOf(lab, 'server-1')).toMatchObject({ 'flannel-iface': 'priv0' });
  expect(await settingsOf(lab, 'agent-1')).toEqual({ 'node-ip': '10.77.0.2', 'flannel-iface': 'priv0' });
  expect(await joinUrlOf(lab)).toContain('https://10.77.0.1:6443');
  expect(await clusterNodes(lab.cli)).toMatchObject({ 'agent-1': { ready: true } });

  // As if k3s had set up flannel, which then has not started.
  const cni = '/var/lib/rancher/k3s/agent/etc/cni/net.d';
  await onEach(lab, () => `mkdir -p ${cni}; touch ${cni}/10-flannel.conflist`);
  const up = await outputOf(lab, ['up', '--yes'], 1);
  expect(up).toMatch(/Nothing to change.*POD_NETWORK_BROKEN.*flannel has not started/);
  expect(up).not.toContain('is ready');
  const podNetwork = async (code: number, ...args: string[]): Promise<unknown> =>
    JSON.parse((await lab.cli.run(['status', '--output', 'json', ...args], { expect: code })).stdout)
      .podNetwork;
  expect(await podNetwork(1)).toMatchObject({ state: 'failed' });
  expect(await podNetwork(0, '-e', 'pod_network_test=false')).toMatchObject({ state: 'off' });
});

test(
  'a running cluster keeps the interface of flannel until the inventory names another',
  variant,
  async () => {
    await using lab = await startLab({ servers: 1, agents: 1 });
    const named = ({ address }: FakeNode): Vars => ({ node_ip: address });
    await writeInventory(lab, {}, named);
    await lab.cli.up();
    await onEach(lab, () => deadEnd('10.0.2.15'));
    expect(await outputOf(lab, ['plan'], 0)).toContain('set flannel_iface: eth0 for agent-1');

    await writeInventory(lab, { flannel_iface: 'eth0' }, named);
    await lab.cli.up();
    expect(await settingsOf(lab, 'agent-1')).toMatchObject({ 'flannel-iface': 'eth0' });
    await writeInventory(lab, {}, named);
    expect(await outputOf(lab, ['plan'], 0)).not.toContain('flannel_iface');
  },
);

test('nodes behind NAT in two places get the settings that work', variant, async () => {
  await using lab = await startLab({ servers: 1, agents: 1 });
  await onEach(lab, (node, n) => `${behindNat(lab, node)}\n${deadEnd(`10.78.${n}.5`)}`);
  const external = ({ address, name }: FakeNode): Vars => ({
    [`extra_${name.replace(/-.*/, '')}_args`]: `--node-external-ip=${address}`,
  });
  const flannel = 'add flannel-backend: wireguard-native and flannel-external-ip: true to server_config_yaml';
  expect(await outputOf(lab, ['up', '--yes'], 1)).toContain(
    `${flannel}; --node-external-ip=${lab.nodes.node('server-1').address} to extra_server_args of server-1`,
  );
  await writeInventory(lab, {}, external);
  expect(await outputOf(lab, ['check'], 1)).toContain(`${flannel}.`);
  await writeInventory(
    lab,
    { server_config_yaml: 'flannel-backend: wireguard-native\nflannel-external-ip: true\n' },
    external,
  );
  await lab.cli.run(['check'], { expect: 0 });
});

test('servers behind NAT are refused, unless they reach their private addresses', variant, async () => {
  await using lab = await startLab({ servers: 3, agents: 0 });
  await onEach(lab, (node, n) => `${behindNat(lab, node)}\n${deadEnd(`10.78.${n}.5`)}`);
  const refused = await outputOf(lab, ['check'], 1);
  expect(refused).toContain('which etcd uses between the servers');
  expect(refused).not.toContain('Open it');

  // As in a cloud, the default route leads to the other subnets.
  await onEach(
    lab,
    (_node, n) => `ip link del nat0\n${shared('vpc0', `10.78.${n}.5`)}\nip route add default dev vpc0`,
  );
  await lab.cli.up();
  expect(await settingsOf(lab, 'server-2')).not.toHaveProperty('node-ip');
});

test('public addresses are refused for VXLAN', variant, async () => {
  await using lab = await startLab({ servers: 1, agents: 1 });
  await onEach(lab, (_node, n) => shared('pub0', `203.0.113.${n}`));
  await writeInventory(lab, { api_endpoint: null }, ({ address }, n) => ({
    ansible_host: `203.0.113.${n}`,
    ansible_ssh_extra_args: `-o HostName=${address}`,
  }));
  const refused = await outputOf(lab, ['up', '--yes'], 1);
  expect(refused).toContain(
    'pod traffic would go unencrypted over the public addresses of server-1 (203.0.113.1)',
  );
  expect(refused).toContain(`node_ip: ${lab.nodes.node('agent-1').address} for agent-1`);
  expect(refused).toContain('flannel-backend: wireguard-native');
});

test(
  'names that only the control node resolves are tested at the addresses of hosts_entries',
  variant,
  async () => {
    await using lab = await startLab({ servers: 1, agents: 1 });
    const { address } = lab.nodes.node('server-1');
    const named = (node: FakeNode): Vars => ({
      ansible_host: `${node.name}.invalid`,
      ansible_ssh_extra_args: `-o HostName=${node.address}`,
    });
    await writeInventory(lab, {}, named);
    const refused = await outputOf(lab, ['check'], 1);
    expect(refused).toContain('it cannot resolve server-1.invalid');
    expect(refused).not.toContain('6443/tcp');

    const vars = { hosts_entries: true, kubeconfig_server: `https://${address}:6443` };
    await writeInventory(lab, vars, named);
    await lab.cli.up({ args: ['--limit', 'server-1'] });
    await lab.cli.up();
    expect(await on(lab, 'agent-1', 'cat /etc/hosts')).toContain(`${address} server-1 server-1.invalid`);
    expect(await joinUrlOf(lab)).toContain('https://server-1.invalid:6443');
    await lab.cli.plan({ expect: 0 });
  },
);

test('a broken pod network is only a warning in check and after a restore', variant, async () => {
  await using lab = await startLab({ servers: 1, agents: 1 });
  await lab.cli.up();
  const { stdout } = await lab.cli.run(['snapshot', 'save'], { expect: 0 });
  const saved = stdout.trim().split('\n').at(-1) ?? '';
  const cni = '/var/lib/rancher/k3s/agent/etc/cni/net.d';
  await onEach(lab, () => `mkdir -p ${cni}; touch ${cni}/10-flannel.conflist`);
  expect(await outputOf(lab, ['check'], 0)).toMatch(/warning pod-network agent-1 does not reach/);
  const restore = ['snapshot', 'restore', saved, '--yes', '--confirm', 'k3s-ansible'];
  expect(await outputOf(lab, restore, 0)).toContain('warning[POD_NETWORK_BROKEN]');
});

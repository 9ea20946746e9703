// @module-tag variant: further cases of test/up/firewalls.e2e.test.ts
import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { NodeFamily } from '../../fleet/image.ts';
import { type FakeNode, startNodes } from '../../fleet/nodes.ts';
import { endedAs, FleetCli, ofKind } from '../../up/fleet-cli.ts';
import { type Lab, on } from '../../up/lab.ts';

/** Real ufw and firewalld on a server and an agent: what they let through, that a second run changes nothing, and that no trace is left. */

type FirewallLab = Pick<Lab, 'nodes' | 'cli'>;
let lab: FirewallLab;

/** ufw and firewalld are slow, so the other servers get no firewall. They only send packets. */
const tested = ['server-1', 'agent-1'];

const play = (state: 'present' | 'absent') => `- hosts: ${tested.join(',')}
  gather_facts: false
  become: true
  steps:
    - name: Firewall
      k3s_firewall:
        state: ${state}
`;

/** Nodes of a family whose image has the firewall already. */
async function startFirewallLab(family: NodeFamily): Promise<FirewallLab> {
  // Servers that share an address also need VRRP, which the firewalls write in their own way.
  const vars = { manage_firewall: true, api_vip: '127.0.0.250' };
  const nodes = await startNodes({ servers: 3, agents: 1, family, vars });
  const cli = await FleetCli.make(nodes.directory, nodes.inventoryPath);
  for (const state of ['present', 'absent'] as const)
    await writeFile(path.join(cli.folder, `${state}.yml`), play(state));
  return { nodes, cli };
}

const run = (state: 'present' | 'absent', ...more: readonly string[]) =>
  lab.cli.run(['play', `${state}.yml`, '--output', 'json', ...more]);

/** Runs a play twice: the first run changes these hosts, the second none. */
async function settles(
  state: 'present' | 'absent',
  hosts: readonly string[],
  ...more: readonly string[]
): Promise<void> {
  const first = await run(state, ...more);
  expect(first.code, `${first.stdout}${first.stderr}`).toBe(0);
  expect(endedAs(first.events, 'changed').sort()).toEqual(hosts.map((host) => `${host}: Firewall`).sort());
  const second = await run(state, ...more);
  expect(second.code, second.stderr).toBe(0);
  expect(endedAs(second.events, 'changed')).toEqual([]);
}

/** If the firewall lets the packet in, a port without a listener answers "Connection refused". */
async function reaches(from: FakeNode, to: FakeNode, port: number): Promise<boolean> {
  const said = await lab.nodes.exec(
    from,
    `LC_ALL=C timeout 6 bash -c 'exec 3<>/dev/tcp/${to.address}/${port}' 2>&1`,
  );
  return said.code === 0 || /Connection refused/.test(said.stdout + said.stderr);
}

/** The same from this machine, which is not a node of the cluster. */
function outsiderReaches(to: FakeNode, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: to.address, port, timeout: 6000 });
    const end = (answer: boolean) => {
      socket.destroy();
      resolve(answer);
    };
    socket.once('connect', () => end(true));
    socket.once('timeout', () => end(false));
    socket.once('error', (error: NodeJS.ErrnoException) => end(error.code === 'ECONNREFUSED'));
  });
}

async function expectOnlyNodesGetThrough(): Promise<void> {
  const [one, two] = lab.nodes.servers;
  const [agent] = lab.nodes.agents;
  if (one === undefined || two === undefined || agent === undefined) throw new Error('nodes are missing');
  // All at once: a blocked port shows itself only by its time-out.
  const probes = {
    etcdAmongServers: reaches(two, one, 2379),
    etcdPeers: reaches(two, one, 2380),
    etcdFromAgent: reaches(agent, one, 2379),
    api: reaches(agent, one, 6443),
    kubeletOfServer: reaches(agent, one, 10250),
    kubeletOfAgent: reaches(one, agent, 10250),
    etcdOfAgent: reaches(one, agent, 2379),
    apiFromElsewhere: outsiderReaches(one, 6443),
    kubeletFromElsewhere: outsiderReaches(one, 10250),
    anythingElse: reaches(two, one, 9999),
  };
  const answers = Object.entries(probes).map(async ([name, probe]) => [name, await probe] as const);
  expect(Object.fromEntries(await Promise.all(answers))).toEqual({
    etcdAmongServers: true,
    etcdPeers: true,
    etcdFromAgent: false,
    api: true,
    kubeletOfServer: true,
    kubeletOfAgent: true,
    etcdOfAgent: false,
    apiFromElsewhere: true,
    kubeletFromElsewhere: false,
    anythingElse: false,
  });
}

const everywhere = (script: string) => Promise.all(tested.map((node) => on(lab, node, script)));

/** What the step says on every node while no firewall is active. */
async function expectNothingToDo(because: string): Promise<void> {
  const ended = await run('present');
  expect(ended.code, ended.stderr).toBe(0);
  expect(ofKind(ended.events, 'task-finished').map((task) => task.because)).toEqual(
    tested.map(() => because),
  );
}

describe('ufw', () => {
  beforeAll(async () => {
    lab = await startFirewallLab('ubuntu');
  });
  afterAll(async () => {
    await lab?.nodes.stop();
  });

  const rules = "ufw show added | sort; sed -n '/^### RULES ###/,/^### END RULES ###/p' /etc/ufw/user.rules";

  test('that is off is left off', () => expectNothingToDo('no firewall is active (ufw: installed, off)'));

  test('lets in only the nodes; check changes nothing; absent leaves the rules of others', async () => {
    await everywhere(
      "{ ufw allow 22/tcp && ufw allow from 192.0.2.7 to any port 10250 proto tcp comment 'mine' && ufw deny 5353/udp && ufw --force enable; } >/dev/null",
    );
    const before = await everywhere(rules);
    await lab.nodes.writeInventory({ manage_firewall: 'check' });
    const check = await run('present');
    expect(endedAs(check.events, 'changed')).toEqual([]);
    for (const { because } of ofKind(check.events, 'task-finished'))
      expect(because).toMatch(/^warning: ufw would block .*10250\/tcp \(kubelet\) from /);
    expect(await everywhere(rules)).toEqual(before);

    await lab.nodes.writeInventory({
      manage_firewall: true,
      server_config_yaml:
        'cluster-cidr: 10.99.0.0/16,fd99::/56\nservice-cidr: 10.98.0.0/16,fd98::/112\nflannel-backend: wireguard-native\n',
    });
    const plan = await run('present', '--check');
    expect(endedAs(plan.events, 'would-change', 'changed').length).toBe(tested.length);
    expect(await everywhere(rules)).toEqual(before);
    await settles('present', tested);
    await expectOnlyNodesGetThrough();
    const added = await on(lab, 'agent-1', 'ufw show added');
    expect(added).toContain("ufw allow from 10.99.0.0/16 comment 'fleet-k3s pods'");
    expect(added).toContain("ufw route allow to fd99::/56 comment 'fleet-k3s pods'");
    expect(added).toContain('51820:51821 proto udp');
    expect(added).not.toContain('2379');

    // With another backend, rules that are no longer needed are removed. One node is enough to show it.
    await lab.nodes.writeInventory({ manage_firewall: true });
    await settles('present', ['agent-1'], '--limit', 'agent-1');
    expect(await on(lab, 'agent-1', 'ufw show added')).not.toMatch(/51820|10\.99/);

    await settles('absent', tested);
    expect(await everywhere(rules)).toEqual(before);
  });
});

describe('firewalld', () => {
  beforeAll(async () => {
    lab = await startFirewallLab('rocky');
  });
  afterAll(async () => {
    await lab?.nodes.stop();
  });

  const traces =
    'find /etc/firewalld -name "*fleet*" | sort; firewall-cmd --list-all-zones; firewall-cmd --permanent --list-all-zones; firewall-cmd --get-policies; firewall-cmd --get-ipsets';

  test('that is off is left off', () =>
    expectNothingToDo('no firewall is active (firewalld: installed, off)'));

  test('lets in only the nodes, and leaves no trace', async () => {
    await everywhere(
      '{ systemctl start firewalld && firewall-cmd --permanent --add-port=8080/tcp && firewall-cmd --reload && firewall-cmd --add-port=9090/tcp; } >/dev/null',
    );
    const before = await everywhere(traces);
    await lab.nodes.writeInventory({ manage_firewall: 'check' });
    const check = await run('present');
    for (const { because } of ofKind(check.events, 'task-finished'))
      expect(because).toMatch(/^warning: firewalld would block .*10250\/tcp \(kubelet\) from /);
    expect(await everywhere(traces)).toEqual(before);

    await lab.nodes.writeInventory({ manage_firewall: true });
    await settles('present', tested);
    await expectOnlyNodesGetThrough();
    expect(
      await on(
        lab,
        'server-1',
        'firewall-cmd --zone=public --list-ports; firewall-cmd --permanent --zone=public --list-ports',
      ),
    ).toBe('8080/tcp 9090/tcp\n8080/tcp');
    expect(await on(lab, 'server-1', 'firewall-cmd --zone=fleet-k3s-pods --list-sources')).toBe(
      '10.42.0.0/16 10.43.0.0/16',
    );

    // An entry that is missing only in the running configuration is put back.
    await on(lab, 'server-1', 'firewall-cmd -q --policy=fleet-k3s-nodes --remove-port=6443/tcp');
    await settles('present', ['server-1'], '--limit', 'server-1');

    await settles('absent', tested);
    expect(await everywhere(traces)).toEqual(before);
  });

  test('forwards from nodes to pods once the backend is host-gw', async () => {
    const limit = ['--limit', 'agent-1'];
    const hostGw = { server_config_yaml: 'flannel-backend: host-gw' };
    const checked = async (): Promise<string | undefined> => {
      await lab.nodes.writeInventory({ ...hostGw, manage_firewall: 'check' });
      return ofKind((await run('present', ...limit)).events, 'task-finished')[0]?.because;
    };
    await lab.nodes.writeInventory({ manage_firewall: true });
    const before = await on(lab, 'agent-1', traces);
    await settles('present', ['agent-1'], ...limit);
    expect(await checked()).toMatch(/^warning: firewalld would block forwarding to pods from /);
    await lab.nodes.writeInventory({ ...hostGw, manage_firewall: true });
    await settles('present', ['agent-1'], ...limit);
    expect(await checked()).toBe('firewalld is active and allows what k3s needs');
    await lab.nodes.writeInventory({ manage_firewall: true });
    await settles('absent', ['agent-1'], ...limit);
    expect(await on(lab, 'agent-1', traces)).toBe(before);
  });

  test('that cannot load the rules keeps filtering as before', async () => {
    // This backend needs the program ipset, which the node lacks.
    await on(
      lab,
      'agent-1',
      "sed -i 's/^FirewallBackend=.*/FirewallBackend=iptables/' /etc/firewalld/firewalld.conf; systemctl restart firewalld; firewall-cmd --state",
    );
    const before = await on(lab, 'agent-1', 'iptables -S | sort');
    expect(before).toContain('-A INPUT -j REJECT');
    const failed = await run('present', '--limit', 'agent-1');
    expect(await on(lab, 'agent-1', 'find /etc/firewalld -name "*fleet*"; firewall-cmd --state')).toBe(
      'running',
    );
    expect(await on(lab, 'agent-1', 'iptables -S | sort')).toBe(before);
    expect(failed.stdout).toContain('INVALID_TYPE');
  });
});

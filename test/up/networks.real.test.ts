import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StatusReport } from '../../src/k3s/status/status.ts';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import type { NodesWanted } from '../fleet/nodes.ts';
import { type Lab, on, startLab } from './lab.ts';

/** The pod network of a real k3s, which the stand-in does not have. A web server on each node shows whether pods talk. */

const config = (...lines: readonly string[]): string =>
  ['disable: [traefik, servicelb, metrics-server, local-storage]', ...lines].join('\n');

const labWith = (wanted: NodesWanted): Promise<Lab> =>
  startLab({ servers: 1, agents: 1, ...wanted, vars: { server_config_yaml: config(), ...wanted.vars } });

const onAll = (lab: Lab, script: (index: number, address: string) => string): Promise<string[]> =>
  Promise.all(lab.nodes.nodes.map((node, index) => on(lab, node, script(index, node.address))));

async function up(lab: Lab, code = 0, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await lab.cli.run(['up', '--yes', ...args], { expect: code });
  expect(/is ready: k3s/.test(stderr), stderr).toBe(code === 0);
  return stdout + stderr;
}

async function podNetwork(lab: Lab, code = 0): Promise<StatusReport['podNetwork']> {
  const { stdout } = await lab.cli.run(['status', '--output', 'json'], { expect: code });
  return (JSON.parse(stdout) as StatusReport).podNetwork;
}

const startPods = (lab: Lab): Promise<string> =>
  on(
    lab,
    'server-1',
    `k3s kubectl apply -f - <<END && k3s kubectl rollout status daemonset/web --timeout=180s
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: $(k3s ctr images ls -q | grep -m 1 'busybox:')
        command: [sh, -c, 'echo hello > /tmp/index.html && exec httpd -f -p 8080 -h /tmp']
END`,
  );

/** Each pod fetches the page of each, and resolves a name. */
async function expectPodsToTalk(lab: Lab): Promise<void> {
  await startPods(lab);
  const answers = await on(
    lab,
    'server-1',
    `for pod in $(k3s kubectl get pods -l app=web -o name); do
  k3s kubectl exec $pod -- sh -c "nslookup -type=a kubernetes.default.svc.cluster.local > /dev/null &&
    for to in $(k3s kubectl get pods -l app=web -o 'jsonpath={.items[*].status.podIP}'); do timeout 5 wget -qO- http://\\$to:8080; done"
done`,
  );
  expect(answers.split('\n')).toEqual(Array(lab.nodes.nodes.length ** 2).fill('hello'));
}

/** The first card of a Vagrant machine: the same address everywhere, and the default route. */
const natCard = `ip netns add nowhere; ip link add nat0 up type veth peer name far netns nowhere; ip -n nowhere link set far up
ip address add 10.0.2.15/24 dev nat0; ip route replace default via 10.0.2.2`;

describe.skipIf(realReleases() === undefined)('the pod network of a real k3s', () => {
  describe('on one LAN', () => {
    let lab: Lab;
    beforeAll(async () => {
      lab = await labWith({ agents: 2, vars: { agent_batch: 1 } });
      expect(await up(lab)).not.toContain('Untested');
      await startPods(lab);
    });
    afterAll(() => lab?.stop());

    test('a dropped tunnel port fails up and status after their work, and check warns', async () => {
      const rule = 'PREROUTING -t raw -p udp --dport 8472 -j DROP';
      await on(lab, 'agent-2', `iptables -A ${rule}`);
      const way = /agent-2 does not reach [\d.]+ on server-1 \(vxlan from eth0 .* port 8472\/udp\)/;
      expect((await lab.cli.run(['check'], { expect: 0 })).stdout).toMatch(way);
      expect(await podNetwork(lab, 1)).toMatchObject({ state: 'failed' });
      expect(await up(lab, 0, '-e', 'pod_network_test=false')).not.toContain('POD_NETWORK');
      const output = await up(lab, 1, '-e', '{"agent_config_yaml": "debug: false"}');
      expect(output).toMatch(/agent-2: restarted k3s[\s\S]*agent-2 is cut off/);
      expect(output).toMatch(way);
      await on(lab, 'agent-2', `iptables -D ${rule}`);
      await up(lab);
    });

    test('a change that cuts its first node off stops there, also in the next run, and can be reverted', async () => {
      await onAll(lab, () => natCard.replace(/; ip route replace.*/, ''));
      const wrong = ['-e', '{"agent_config_yaml": "flannel-iface: nat0"}', '-e', 'node_ip={{ansible_host}}'];
      const started = await lab.nodes.activeEnter(lab.nodes.node('agent-2'), 'k3s-agent.service');
      for (const _run of [1, 2])
        expect(await up(lab, 1, ...wrong, '--limit', 'agent')).toMatch(
          /before the change of agent-1 .*agent-1 is cut off/,
        );
      expect(await lab.nodes.activeEnter(lab.nodes.node('agent-2'), 'k3s-agent.service')).toEqual(started);
      await up(lab);
      await expectPodsToTalk(lab);
    });

    test('all nodes move to a second network in one run', async () => {
      await onAll(
        lab,
        (
          index,
        ) => `ip link add eth1 link eth0 up type macvlan mode bridge; ip address add 10.10.0.${index + 1}/24 dev eth1
sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2`,
      );
      await up(lab, 0, '-e', 'flannel_iface=eth1', '-e', 'node_ip={{ansible_host}}');
      await expectPodsToTalk(lab);
      await up(lab, 0, '-e', 'flannel_iface=eth0');
    });

    test('a stopped node raises no alarm', async () => {
      await on(lab, 'agent-1', 'systemctl stop k3s-agent; ip link set flannel.1 down');
      expect(await podNetwork(lab, 1)).toMatchObject({
        state: 'untested',
        failures: [],
        untested: 'agent-1 is down',
      });
      await up(lab);
    });

    test('another backend restarts the agents too, and holds after the next boot of the server', async () => {
      await lab.nodes.writeInventory({ server_config_yaml: config('flannel-backend: host-gw') });
      expect((await lab.cli.run(['plan'])).stdout).toMatch(/^\s*! .*pod traffic/im);
      expect(await up(lab)).toMatch(/agent-2: restarted k3s/);
      await expectPodsToTalk(lab);
      await lab.cli.run(['reboot', '--yes', '--limit', 'server-1'], { expect: 0 });
      expect(await up(lab)).toContain('Nothing to change');
      await expectPodsToTalk(lab);
    });
  });

  test('flannel uses the card of node_ip, beside a NAT card with the default route', async () => {
    await using lab = await labWith({ vars: { node_ip: '{{ ansible_host }}' } });
    await onAll(lab, () => natCard);
    await up(lab);
    await expectPodsToTalk(lab);
  });

  test('nodes behind NAT in two places are refused, and work with their external addresses', async () => {
    await using lab = await labWith({});
    await onAll(
      lab,
      (
        index,
        address,
      ) => `set -e; prefix=$(ip -o -4 address show eth0 | sed 's|.*inet [0-9.]*/\\([0-9]*\\).*|\\1|')
ip netns add router; ip link set eth0 netns router; ip link add lan0 up type veth peer name lan netns router
ip address add 192.168.${index}.2/24 dev lan0; ip route add default via 192.168.${index}.1
ip netns exec router sh -ec "ip link set eth0 up; ip link set lan up; sysctl -qw net.ipv4.ip_forward=1
  ip address add ${address}/$prefix dev eth0; ip address add 192.168.${index}.1/24 dev lan
  iptables -t nat -A PREROUTING -d ${address} -j DNAT --to-destination 192.168.${index}.2
  iptables -t nat -A POSTROUTING -s 192.168.${index}.2 -j SNAT --to-source ${address}"`,
    );
    expect(await up(lab, 1)).toMatch(
      /node-external-ip[\s\S]*flannel-external-ip: true|flannel-external-ip: true[\s\S]*node-external-ip/,
    );
    expect(await onAll(lab, () => 'ls /etc/rancher 2> /dev/null; true')).toEqual(['', '']);
    const external = 'node-external-ip: "{{ ansible_host }}"';
    // Not every kernel has WireGuard, which the advice names.
    await lab.nodes.writeInventory({
      server_config_yaml: config(external, 'flannel-external-ip: true', 'flannel-backend: vxlan'),
      agent_config_yaml: external,
    });
    await up(lab);
    await expectPodsToTalk(lab);
  });

  test('three servers reach the kubelets of each other', async () => {
    await using lab = await labWith({ servers: 3, agents: 0 });
    expect(await up(lab)).not.toContain('Untested');
    expect(await podNetwork(lab)).toMatchObject({ state: 'ok', passed: 19 });
  });

  test('a dual stack is tested for each family', async () => {
    const vars = {
      cluster_cidr: '10.42.0.0/16,fd00:42::/56',
      service_cidr: '10.43.0.0/16,fd00:43::/112',
      flannel_iface: 'eth1',
    };
    await using lab = await labWith({ vars });
    await onAll(
      lab,
      (index) => `set -e; sysctl -qw net.ipv6.conf.all.disable_ipv6=0 net.ipv6.conf.eth0.disable_ipv6=1
ip link add eth1 link eth0 up type macvlan mode bridge
ip address add 10.10.0.${index + 1}/24 dev eth1; ip address add fd00:10::${index + 1}/64 dev eth1 nodad`,
    );
    const nodeIp = '10.10.0.{{ n }},fd00:10::{{ n }}';
    await lab.nodes.writeInventory({ node_ip: nodeIp, n: "{{ 1 if 'server' in group_names else 2 }}" });
    expect(await up(lab)).not.toContain('Untested');
    await startPods(lab);
    expect(await podNetwork(lab)).toMatchObject({ state: 'ok', passed: 12 });
    await on(lab, 'agent-1', 'ip6tables -t raw -A PREROUTING -p udp --dport 8472 -j DROP');
    const { failures } = await podNetwork(lab, 1);
    expect(failures.filter(({ kind }) => kind === 'pods')).toMatchObject([
      { family: 6, address: 'fd00:10::2', interface: 'eth1' },
      { family: 6, address: 'fd00:10::1', interface: 'eth1' },
    ]);
  });

  test.for([
    ['ubuntu', 'ufw allow 22/tcp && ufw --force enable', 'vxlan'],
    ['ubuntu', 'ufw allow 22/tcp && ufw --force enable', 'host-gw'],
    ['rocky', 'systemctl enable --now firewalld', 'vxlan'],
    ['rocky', 'systemctl enable --now firewalld', 'host-gw'],
  ] as const)(
    'no alarm on %s after `%s`, with %s, also with a policy that denies all',
    async ([family, firewall, backend]) => {
      const vars = { manage_firewall: true, server_config_yaml: config(`flannel-backend: ${backend}`) };
      await using lab = await labWith({ family, vars });
      await onAll(lab, () => firewall);
      await up(lab);
      await expectPodsToTalk(lab);
      expect(await podNetwork(lab)).toMatchObject({ state: 'ok', passed: 8 });
      await on(
        lab,
        'server-1',
        `for namespace in default kube-system; do k3s kubectl -n $namespace apply -f - <<END; done
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}, policyTypes: [Ingress]}}
END`,
      );
      await expect
        .poll(() => podNetwork(lab), { timeout: 60_000 })
        .toMatchObject({ failures: [], untested: 'a NetworkPolicy selects the pods of cluster DNS' });
      await up(lab);
    },
  );
});

/** Network namespaces on one test node, joined as flannel joins nodes. The packets are real; the API's answers are given. */
import type { Fact, FactReader } from '../../../../src/engine/fact.ts';
import { unreportedNode } from '../../../../src/k3s/facts/nodes.ts';
import type { Excuses } from '../../../../src/k3s/network/probe/facts/excuses.ts';
import { type PodNetworkResult, testPodNetwork } from '../../../../src/k3s/network/probe/pod-network-test.ts';
import type { FakeFleet } from '../../../fleet/nodes.ts';
import { on } from '../../../up/lab.ts';

export interface Case {
  readonly backend?: 'vxlan' | 'host-gw';
  /** The numbers of the nodes with a pod, of 1 to 3. Node 1 then also has that of cluster DNS. Default: 1 and 2. */
  readonly pods?: readonly number[];
  /** Shell code, in which `at 2 COMMAND` runs a command on node 2. */
  readonly fault?: string;
  /** The nodes have only the programs of BusyBox. */
  readonly hasOnlyBusyBox?: boolean;
  /** What the API says of policies and endpoints. */
  readonly excuses?: Partial<Excuses>;
  readonly hasOtherPlugin?: boolean;
  /** A node whose k3s ends after the first look. */
  readonly stopping?: string;
}

const numbers = [1, 2, 3];

/** The record has the form of libcni's cache. */
function podScript(name: string, host: number, namespace: string): string {
  const record = {
    cniArgs: [
      ['K8S_POD_NAMESPACE', namespace],
      ['K8S_POD_NAME', name],
    ],
    result: {
      interfaces: [{ sandbox: `/var/run/netns/$id-${name}` }],
      ips: [{ address: `10.42.$n.${host}/24` }],
    },
  };
  return `ip netns add $id-${name}; touch $data/cni/networks/cbr0/10.42.$n.${host}
cat > $data/cni/results/cbr0-${name}-eth0 <<END
${JSON.stringify(record)}
END
at $n ip link add veth${host} master cni0 up type veth peer name eth0 netns $id-${name}
at ${name} sh -ec "ip link set lo up; ip link set eth0 up; ip address add 10.42.$n.${host}/24 dev eth0; ip route add default via 10.42.$n.1"`;
}

/** The DNS server knows no name. */
const servicesScript = `cat > $dir/dns.py <<'END'
import socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(('', 53))
while True:
    query, client = server.recvfrom(512)
    server.sendto(query[:2] + bytes([0x81, 0x83]) + query[4:], client)
END
systemd-run --quiet ip netns exec $id-coredns-1 busybox httpd -f -p 53
systemd-run --quiet ip netns exec $id-coredns-1 python3 $dir/dns.py
systemd-run --quiet ip netns exec $id-1 busybox httpd -f -p 6443
timeout 60 sh -c "until [ \\$( (ip netns exec $id-coredns-1 ss -Htuln; ip netns exec $id-1 ss -Htln) | wc -l) = 3 ]; do sleep 0.1; done"`;

const nodeScript = (number: number, { backend = 'vxlan', pods = [1, 2] }: Case): string => `
n=${number} data=$dir/n${number}
mkdir -p $data/agent/etc/cni/net.d $data/flannel $data/cni/networks/cbr0 $data/cni/results $data/data/current
ln -s $dir/bin $data/data/current/bin; touch $data/agent/etc/cni/net.d/10-flannel.conflist
openssl req -x509 -newkey ed25519 -nodes -keyout /dev/null -subj /CN=system:node:n$n -out $data/agent/client-kubelet.crt 2> /dev/null
printf 'FLANNEL_NETWORK=10.42.0.0/16\\nFLANNEL_SUBNET=10.42.%s.1/24\\n' $n > $data/flannel/subnet.env; touch -d yesterday $data/flannel/subnet.env
ip netns add $id-$n; ip -n $id-lan link add port$n master lan up type veth peer name eth0 netns $id-$n
at $n sh -ec "ip link set lo up; ip link set eth0 up; ip address add 10.0.0.$n/24 dev eth0; ip route add default via 10.0.0.254
  sysctl -qw net.ipv4.ip_forward=1
  iptables -t nat -N SERVICES; iptables -t nat -A OUTPUT -j SERVICES; iptables -t nat -A PREROUTING -j SERVICES
  iptables -t nat -A SERVICES -d 10.43.0.10 -j DNAT --to-destination 10.42.1.3
  iptables -t nat -A SERVICES -d 10.43.0.1 -p tcp -j DNAT --to-destination 10.0.0.1:6443
  iptables -t nat -A POSTROUTING ! -s 10.42.0.0/16 -m conntrack --ctstate DNAT -j MASQUERADE"
${
  backend === 'vxlan'
    ? `at $n sh -ec "ip link add flannel.1 address 02:00:00:00:00:0$n up type vxlan id 1 local 10.0.0.$n dev eth0 dstport 8472 nolearning
  ip address add 10.42.$n.0/32 dev flannel.1"`
    : ''
}
for peer in ${numbers.filter((other) => other !== number).join(' ')}; do
  ${
    backend === 'vxlan'
      ? `at $n sh -ec "ip route add 10.42.$peer.0/24 via 10.42.$peer.0 dev flannel.1 onlink
    ip neigh add 10.42.$peer.0 lladdr 02:00:00:00:00:0$peer dev flannel.1; bridge fdb add 02:00:00:00:00:0$peer dev flannel.1 dst 10.0.0.$peer"`
      : 'at $n ip route add 10.42.$peer.0/24 via 10.0.0.$peer'
  }
done
${
  pods.includes(number)
    ? `at $n sh -ec "ip link add cni0 up type bridge; ip address add 10.42.$n.1/24 dev cni0"
${podScript(`pod${number}`, 2, 'shop')}
${number === 1 ? podScript('coredns-1', 3, 'kube-system') : ''}`
    : ''
}`;

let cases = 0;

/** Builds three nodes, `n1` to `n3`, behind a router that refuses every connection, and tests their pod network. */
export async function testedNamespaces(nodes: FakeFleet, given: Case): Promise<PodNetworkResult | undefined> {
  const { backend = 'vxlan', pods = [1, 2], fault = '' } = given;
  const id = `cni-case${++cases}`;
  const dir = `/run/${id}`;
  await on(
    { nodes },
    'server-1',
    `set -e; id=${id} dir=${dir}; at() { name=$1; shift; ip netns exec $id-$name "$@"; }
mkdir -p $dir/bin /run/flannel /var/lib/cni; busybox --install -s $dir/bin; ln -sf $(command -v busybox) $(command -v xtables-nft-multi) $dir/bin
ip netns add $id-lan; at lan sh -ec 'ip link add lan up type bridge; ip address add 10.0.0.254/24 dev lan; ip link set lo up; ip route add local 10.42.0.0/15 dev lo'
${numbers.map((number) => nodeScript(number, given)).join('\n')}
${pods.includes(1) ? servicesScript : ''}
${fault}`,
  );
  const looks = new Map<string, number>();
  const stateOf = (host: string): string => {
    looks.set(host, (looks.get(host) ?? 0) + 1);
    return host === given.stopping && looks.get(host) !== 1 ? 'inactive' : 'active';
  };
  const flannel = numbers.map(
    (n) => [`n${n}`, { backend, 4: `10.0.0.${n}`, 6: '', internal: `10.0.0.${n}`, external: '' }] as const,
  );
  const ofApi: Readonly<Record<string, (host: string) => unknown>> = {
    'k3s:in-use': (host) => ({ state: stateOf(host) }),
    'k3s:nodes': () => ({ nodes: numbers.map((n) => ({ ...unreportedNode(`n${n}`), ready: true })) }),
    'k3s:service-addresses': () =>
      pods.includes(1) ? { dns: ['10.43.0.10'], api: ['10.43.0.1'] } : { dns: [], api: [] },
    'k3s:network-excuses': (): Excuses => ({
      endpoints: {
        dns: [{ address: '10.42.1.3', node: 'n1', pod: 'coredns-1' }],
        api: [{ address: '10.0.0.1', node: '', pod: '' }],
      },
      ...{ hasPolicies: false, confinedPods: [], guardedDns: [], ...given.excuses },
    }),
    'k3s:kubelets': () => numbers.map(() => ({ end: 'open', error: '' })),
    'k3s:flannel-nodes': () => new Map(flannel),
  };
  const ask = async <Value>(host: string, fact: Fact<Value>): Promise<Value> => {
    const answer = ofApi[fact.key.split(':').slice(0, 2).join(':')];
    if (answer !== undefined) return answer(host) as Value;
    const stdout = await on(
      { nodes },
      'server-1',
      `ip netns exec ${id}-${host.slice(1)} sh <<'END'
mount --bind ${dir}/${host}/flannel /run/flannel; mount --bind ${dir}/${host}/cni /var/lib/cni
${given.hasOnlyBusyBox ? `PATH=${dir}/bin` : ''}
${fact.sh.text}
END`,
    );
    return fact.parse({ stdout, stderr: '', code: 0 });
  };
  const reader: FactReader = { ask, askAgain: ask };
  return testPodNetwork(reader, {
    hasOtherPlugin: given.hasOtherPlugin === true,
    hosts: numbers.map((n) => ({
      name: `n${n}`,
      role: n === 1 ? 'server' : 'agent',
      hasApi: n === 1,
      dataFolder: `${dir}/n${n}`,
      systemdDir: '/etc/systemd/system',
    })),
  });
}

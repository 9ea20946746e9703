import { isIP } from 'node:net';
import { assignmentsOf, linesOf } from '../../../../ansible/facts/answer-lines.ts';
import { parseAddresses } from '../../../../ansible/facts/host-network.ts';
import { sh } from '../../../../core/shell.ts';
import { scaled } from '../../../../core/timeout-factor.ts';
import type { Fact } from '../../../../engine/fact.ts';
import { certifiedNodeName } from '../../../facts/node-identity.ts';
import { reachFunction } from './connections.ts';

export type Family = 4 | 6;

/** The discard port. Pods do not listen on it, so their kernel answers, and no application logs the test. */
export const podPort = 9;

/** A node's part of the pod network of one IP family. */
export interface Subnet {
  readonly family: Family;
  /** The pod network of the whole cluster. */
  readonly network: string;
  /** A pod that answers its own node, which no NetworkPolicy can forbid. */
  readonly pod: string | undefined;
  /** The node's own address in it. With host-gw there is none before the first pod. */
  readonly own: string | undefined;
  /** The packets that have come through the tunnel; `undefined` without one. */
  readonly received: number | undefined;
}

/** A pod with a network namespace of its own. */
export interface Sandbox {
  /** `namespace/name` */
  readonly pod: string;
  /** In /run/netns. */
  readonly netns: string;
  readonly addresses: readonly string[];
}

/** After a start of k3s its informers back off for up to a minute, and the kubelet needs as long to report new pods. */
export const startMinutes = 3;

/** Prints a line for each result that libcni has cached. The rest of such a file has the pod's annotations, which may be secret. */
const sandboxProgram = `function after(prefix,  at, rest) {
  at = index($0, prefix); rest = substr($0, at + length(prefix))
  return at ? substr(rest, 1, index(rest, "\\"") - 1) : ""
}
{
  line = "sandbox cni-" after("/netns/cni-") " " after("\\"K8S_POD_NAMESPACE\\",\\"") "/" after("\\"K8S_POD_NAME\\",\\"")
  count = split($0, parts, /"address":"/)
  for (i = 2; i <= count; i++) line = line " " substr(parts[i], 1, index(parts[i], "/") - 1)
  print line
}`;

/** How a node is attached to the pod network. */
export interface Attachment {
  /** The name of its Node; empty before it has joined. */
  readonly node: string;
  /** Whether k3s has set up flannel here. */
  readonly hasFlannel: boolean;
  /** Whether flannel, and so k3s, has started within `startMinutes`. */
  readonly hasJustStarted?: boolean;
  /** Absent if the runtime keeps no record of them, as Docker. */
  readonly sandboxes?: readonly Sandbox[] | undefined;
  /** Empty until flannel has started. */
  readonly subnets: readonly Subnet[];
  readonly vxlanPort: number | undefined;
  /** The interface of each of the host's addresses. */
  readonly interfaces: ReadonlyMap<string, string>;
}

/** Source: pkg/backend of flannel. */
const tunnels: Readonly<Record<Family, readonly string[]>> = {
  4: ['flannel.1', 'flannel-wg'],
  6: ['flannel-v6.1', 'flannel-wg-v6'],
};

/**
 * Pods that the node has talked to lately come first, since the others may be gone.
 * Source: flannel's subnet.env, `ip addr`, `ip neigh`, the leases of the CNI plugin host-local, libcni's cache, /sys/class/net.
 */
export function attachment(dataFolder: string): Fact<Attachment> {
  return {
    key: `k3s:pod-network:${dataFolder}`,
    volatile: true,
    overlaps: true,
    sh: sh`printf Node=; ${certifiedNodeName(dataFolder)}; echo
if [ -d /var/lib/cni/results ]; then
  echo Sandboxes=yes; awk ${sandboxProgram} /var/lib/cni/results/*-eth0 2> /dev/null
  for path in /run/netns/cni-*; do echo "netns \${path##*/}"; done
fi
[ -e ${`${dataFolder}/agent/etc/cni/net.d/10-flannel.conflist`} ] || exit 0
echo Flannel=yes
cat /run/flannel/subnet.env 2> /dev/null
[ -z "$(find /run/flannel/subnet.env -mmin ${`-${startMinutes}`} 2> /dev/null)" ] || echo JustStarted=yes
ip -o addr show 2> /dev/null | sed -n '/ scope global/s/^/address /p'
ip -d link show flannel.1 2> /dev/null | sed -n 's/.* dstport \\([0-9]*\\).*/Port=\\1/p'
for device in ${[...tunnels[4], ...tunnels[6]]}; do
  if read -r packets 2> /dev/null < "/sys/class/net/$device/statistics/rx_packets"; then echo "received $device $packets"; fi
done
${reachFunction}
pods=$(ip neigh show dev cni0 2> /dev/null | awk '/REACHABLE/ && !/^fe80/ { print $1 }'; ls -t /var/lib/cni/networks/cbr0 2> /dev/null)
for pattern in '^[0-9.]+$' '^[0-9a-f]*:[0-9a-f:]+$'; do
  for pod in $(printf '%s\\n' "$pods" | grep -E "$pattern" | awk '!seen[$0]++ && ++n <= 3'); do
    reach "$pod" ${podPort} ${scaled(1)}
    case $end in open|refused|unknown) echo "pod $pod"; break ;; esac
  done
done`,
    parse: ({ stdout }) => parseAttachment(stdout),
  };
}

/** The results of pods that a power cut has ended stay in the cache. */
function sandboxesIn(stdout: string): readonly Sandbox[] {
  const existing = new Set(linesOf(stdout, 'netns').filter((name) => /^cni-[\w-]+$/.test(name)));
  return linesOf(stdout, 'sandbox').flatMap((line) => {
    const [netns = '', pod = '', ...addresses] = line.split(' ');
    return existing.has(netns) ? { pod, netns, addresses } : [];
  });
}

function parseAttachment(stdout: string): Attachment {
  const values = new Map(assignmentsOf(stdout));
  const addresses = parseAddresses(linesOf(stdout, 'address'));
  const counters = linesOf(stdout, 'received').map((line) => line.split(' '));
  const subnets = ([4, 6] as const).flatMap((family): readonly Subnet[] => {
    const network = values.get(family === 4 ? 'FLANNEL_NETWORK' : 'FLANNEL_IPV6_NETWORK');
    if (network === undefined) return [];
    const devices = [...tunnels[family], 'cni0'];
    const counts = counters.flatMap(([device = '', packets]) =>
      tunnels[family].includes(device) ? Number(packets) : [],
    );
    return [
      {
        family,
        network,
        pod: linesOf(stdout, 'pod').find((pod) => isIP(pod) === family),
        own: addresses.find((one) => devices.includes(one.interface) && isIP(one.address) === family)
          ?.address,
        received: counts.length === 0 ? undefined : counts.reduce((sum, one) => sum + one),
      },
    ];
  });
  return {
    node: values.get('Node') ?? '',
    hasFlannel: values.has('Flannel'),
    hasJustStarted: values.has('JustStarted'),
    sandboxes: values.has('Sandboxes') ? sandboxesIn(stdout) : undefined,
    subnets,
    vxlanPort: values.has('Port') ? Number(values.get('Port')) : undefined,
    interfaces: new Map(addresses.map((one) => [one.address, one.interface])),
  };
}

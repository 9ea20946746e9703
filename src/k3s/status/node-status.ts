import type { ErrorCode } from '../../core/declare-error.ts';
import type { ApiFact, Fact } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { type NodeCertificates, nodeCertificates } from '../facts/certificates.ts';
import { type EtcdMembers, etcdMembers } from '../facts/etcd-members.ts';
import { type InUse, inUse } from '../facts/in-use.ts';
import { type NodeIdentity, nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, type K3sNodes, k3sNodes } from '../facts/nodes.ts';
import { hasRewrittenPasswords } from '../facts/rewritten-passwords.ts';
import { type WrongDomain, wrongDomain } from '../facts/selinux-domain.ts';
import { type WrongLabel, wrongLabels } from '../facts/selinux-labels.ts';
import { type SelinuxPolicy, selinuxPolicy } from '../host/facts/selinux-policy.ts';
import { serverKubeconfig } from '../kubeconfig/facts/kubeconfig.ts';
import { withConfirmedVote } from '../node/cluster-nodes.ts';
import { whyNotReady } from '../node/facts/ready.ts';
import { usesCustomCni } from '../node/readiness.ts';
import { observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { ownNodeOf } from '../node-view/queries.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import type { QueryResult } from '../operation/query-hosts.ts';
import { movedEvidence } from '../preflight/etcd-findings.ts';
import type { Role } from '../rules/paths.ts';
import type { FailedSnapshot } from '../snapshots/facts/failed-snapshot.ts';
import { scheduleFailureOf } from '../snapshots/schedule-failure.ts';

/** `current`: the cluster, or the largest side if fleet cannot tell which one that is. */
export type Side = 'current' | 'stale' | 'separate';

/** One node, as the inventory, the host and the API describe it. */
export interface NodeStatus {
  readonly host: string;
  /** The name of its Node object. */
  readonly node: string;
  readonly role: Role;
  readonly installed: string | undefined;
  /** The version of its kubelet; `undefined` if k3s is not running or the host is unreachable. */
  readonly running: string | undefined;
  readonly service: InUse['state'] | 'unknown';
  /** `undefined` if the API or the host is unreachable: the API shows a dead node as Ready for 40 s. */
  readonly ready: boolean | undefined;
  /** Why it is not ready. */
  readonly reason?: string;
  /** Only if the servers do not all have the same data, and the side of the node is known. */
  readonly side?: Side;
  readonly voter: boolean | undefined;
  readonly cordoned: boolean;
  readonly certificateDays: number | undefined;
  /** How many steps `fleet up` would change or finds overridden; `undefined` if no plan could be made. */
  readonly drift: number | undefined;
  /** Why the host is unreachable. */
  readonly error?: string;
  readonly errorCode?: ErrorCode;
  readonly fix?: string;
}

/** Whether the host is reachable, and has no k3s service. */
export function lacksK3s({ service }: NodeStatus): boolean {
  return service === 'absent';
}

/** The facts that `status` queries on a host. */
export interface StatusFacts {
  readonly binary: Fact<InstalledBinary>;
  readonly service: Fact<InUse>;
  readonly certificates: Fact<NodeCertificates>;
  readonly kubeconfig: typeof serverKubeconfig | undefined;
  readonly identity: Fact<NodeIdentity>;
  /** For a server, and for an agent whose server is managed elsewhere. */
  readonly nodes: ApiFact<K3sNodes> | undefined;
  readonly snapshotFailure: Fact<FailedSnapshot | undefined> | undefined;
  readonly members: Fact<EtcdMembers> | undefined;
  readonly hasRewrittenPasswords: Fact<boolean> | undefined;
  readonly policy: Fact<SelinuxPolicy>;
  readonly labels: Fact<readonly WrongLabel[]>;
  readonly domain: Fact<WrongDomain | undefined>;
}

export function statusFacts(loaded: LoadedCluster, host: Host, role: Role): StatusFacts {
  const node = nodeViewOf(loaded, host);
  return {
    binary: installedBinary,
    service: inUse(role, node.settings.systemdDir),
    certificates: nodeCertificates(node.settings.k3sServerLocation),
    kubeconfig: role === 'server' ? serverKubeconfig : undefined,
    identity: nodeIdentity(node.settings.k3sServerLocation),
    nodes: role === 'server' ? k3sNodes : node.servers.length === 0 ? ownNodeOf(node) : undefined,
    snapshotFailure: scheduleFailureOf(node),
    members: role === 'server' ? etcdMembers(node.settings.k3sServerLocation) : undefined,
    hasRewrittenPasswords:
      role === 'server' ? hasRewrittenPasswords(node.settings.k3sServerLocation) : undefined,
    policy: selinuxPolicy,
    labels: wrongLabels(node.settings),
    domain: wrongDomain(role),
  };
}

const reasonsOfSides: Readonly<Record<Side, string | undefined>> = {
  current: undefined,
  stale: 'it belongs to a stale generation of the cluster',
  separate: 'it belongs to a separate cluster',
};

export function nodeStatus(input: {
  loaded: LoadedCluster;
  host: Host;
  role: Role;
  result: QueryResult;
  facts: StatusFacts;
  nodes: readonly K3sNode[] | undefined;
  /** `nodes` are those of the current side. */
  sideOf: (nodeName: string) => Side | undefined;
}): NodeStatus {
  const { result, facts, host, role, nodes, loaded } = input;
  const view = nodeViewOf(loaded, host);
  const name = observedNodeName(view, result.of(facts.identity));
  const own = result.of(facts.nodes);
  const side = input.sideOf(name);
  const elsewhere = side && reasonsOfSides[side];
  const found = elsewhere !== undefined ? undefined : nodes?.find((one) => one.name === name);
  // While one etcd member is dead, the API can report that a healthy one does not vote.
  const node = found && own !== undefined && 'nodes' in own ? withConfirmedVote(found) : found;
  const service = result.of(facts.service);
  const runs = service?.state === 'active';
  const moved = result.of(facts.members)?.movedFrom;
  const reason =
    moved !== undefined
      ? movedEvidence(moved)
      : service === undefined || nodes === undefined || elsewhere !== undefined
        ? elsewhere
        : role === 'agent' && runs && own !== undefined && 'unavailable' in own
          ? `the API does not answer: ${own.unavailable}`
          : notReadyReason(node, service, view);
  return {
    host: host.name,
    node: name,
    role,
    installed: result.of(facts.binary)?.version?.text,
    running: runs ? node?.version : undefined,
    service: service?.state ?? 'unknown',
    ready: service === undefined || (nodes ?? elsewhere) === undefined ? undefined : reason === undefined,
    ...(reason === undefined ? {} : { reason }),
    ...(side === undefined ? {} : { side }),
    voter: runs ? node?.etcdVoter : undefined,
    cordoned: node?.unschedulable ?? false,
    certificateDays: result.of(facts.certificates)?.leaves[0]?.days,
    drift: undefined,
    ...(result.failed === undefined
      ? {}
      : { error: result.failed.message, errorCode: result.failed.code, fix: result.failed.fix }),
  };
}

/** `up` does not wait for a network plugin that the user installs, but until then the node runs no pods. */
function notReadyReason(node: K3sNode | undefined, service: InUse, view: K3sNodeView): string | undefined {
  const reason = whyNotReady(node, service);
  const lacksOnlyReadyCondition = reason !== undefined && whyNotReady(node, service, true) === undefined;
  const lacksPlugin =
    lacksOnlyReadyCondition && usesCustomCni(view) && /^.*network/i.test(node?.readyMessage ?? '');
  return lacksPlugin ? `no network plugin is installed (flannel-backend: none); ${reason}` : reason;
}

import { hostFacts } from '../../ansible/facts/host.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { type InUse, inUse } from '../facts/in-use.ts';
import { type K3sNode, type K3sNodes, k3sNodes } from '../facts/nodes.ts';
import { type ServerData, serverData } from '../facts/server-data.ts';
import { type OpenedFleet, viewOf } from '../load/load-cluster.ts';
import { withOwnVote } from '../node/cluster-nodes.ts';
import { whyNotReady } from '../node/facts/ready.ts';
import { type K3sNodeView, k3sNode, nodeNameOf } from '../node/node.ts';
import { ownNodeOf } from '../node/questions.ts';
import { bringsItsOwnNetwork } from '../node/readiness.ts';
import type { HostAnswers } from '../operation/query-hosts.ts';
import { movedMember } from '../preflight/facts/member-address.ts';
import { movedEvidence } from '../preflight/moved-findings.ts';
import type { Role } from '../rules/paths.ts';
import type { FailedSnapshot } from '../snapshots/facts/failed-snapshot.ts';
import { scheduleFailureOf } from '../snapshots/schedule-failure.ts';
import { certificateExpiry } from './facts/certificates.ts';

/** One node, by the inventory, the host and the API. */
export interface NodeStatus {
  readonly host: string;
  /** The name of its Node object. */
  readonly node: string;
  readonly role: Role;
  readonly installed: string | undefined;
  /** The release of its kubelet; `undefined` if k3s does not run there, or the host does not answer. */
  readonly running: string | undefined;
  readonly service: InUse['state'] | 'unknown';
  /** `undefined` if no API answers, or the host does not: the API shows a dead node as Ready for 40 s. */
  readonly ready: boolean | undefined;
  /** Why it is not ready. */
  readonly reason?: string;
  readonly voter: boolean | undefined;
  readonly cordoned: boolean;
  readonly certificateDays: number | undefined;
  /** How many steps `fleet up` would change; `undefined` if no plan could be made. */
  readonly drift: number | undefined;
  /** Why the host does not answer, with the code of the error and what to do. */
  readonly error?: string;
  readonly errorCode?: string;
  readonly fix?: string;
}

const DAY_MS = 24 * 60 * 60 * 1000;

/** What `status` asks a host. */
export interface StatusQuestions {
  readonly binary: Fact<InstalledBinary>;
  readonly service: Fact<InUse>;
  readonly certificates: ReturnType<typeof certificateExpiry>;
  readonly identity: typeof hostFacts;
  /** For a server, and for an agent whose server is managed elsewhere. */
  readonly nodes: Fact<K3sNodes> | undefined;
  readonly snapshotFailure: Fact<FailedSnapshot | undefined> | undefined;
  readonly moved: ReturnType<typeof movedMember> | undefined;
  readonly data: Fact<ServerData> | undefined;
}

export function statusQuestions(opened: OpenedFleet, host: Host, role: Role): StatusQuestions {
  const node = k3sNode(viewOf(host, opened.fleet));
  return {
    binary: installedBinary,
    service: inUse(role, node.settings.systemdDir),
    certificates: certificateExpiry(node.settings.k3sServerLocation),
    identity: hostFacts,
    nodes: role === 'server' ? k3sNodes : node.servers.length === 0 ? ownNodeOf(node) : undefined,
    snapshotFailure: scheduleFailureOf(node),
    moved: role === 'server' ? movedMember(node.settings.k3sServerLocation) : undefined,
    data: role === 'server' ? serverData(node.settings.k3sServerLocation) : undefined,
  };
}

export function nodeStatus(about: {
  opened: OpenedFleet;
  host: Host;
  role: Role;
  answer: HostAnswers;
  asked: StatusQuestions;
  nodes: readonly K3sNode[] | undefined;
  /** A server whose cluster is not the one that `nodes` belong to. */
  isElsewhere: boolean;
  drift: number | undefined;
}): NodeStatus {
  const { answer, asked, host, role, nodes, opened } = about;
  const view = k3sNode(viewOf(host, opened.fleet));
  const name = nodeNameOf(view, answer.of(hostFacts)?.hostname ?? host.name);
  const expiry = answer.of(asked.certificates);
  const own = asked.nodes && answer.of(asked.nodes);
  const found = about.isElsewhere ? undefined : nodes?.find((one) => one.name === name);
  // While one etcd member is dead, the API can report that a healthy one does not vote.
  const node = found && own !== undefined && 'nodes' in own ? withOwnVote(found) : found;
  const service = answer.of(asked.service);
  const runs = service?.state === 'active';
  const moved = asked.moved && answer.of(asked.moved);
  const reason =
    moved !== undefined
      ? `${movedEvidence(moved.from)} (fleet check says what to do)`
      : service === undefined || nodes === undefined
        ? undefined
        : role === 'agent' && runs && own !== undefined && 'unavailable' in own
          ? `the API does not answer: ${own.unavailable}`
          : about.isElsewhere
            ? 'it has a cluster of its own'
            : withNetworkHint(whyNotReady(node, service), view);
  return {
    host: host.name,
    node: name,
    role,
    installed: answer.of(asked.binary)?.version?.text,
    running: runs ? node?.version : undefined,
    service: service?.state ?? 'unknown',
    ready: service === undefined || nodes === undefined ? undefined : reason === undefined,
    ...(reason === undefined ? {} : { reason }),
    voter: runs ? node?.etcdVoter : undefined,
    cordoned: node?.unschedulable ?? false,
    certificateDays:
      expiry === undefined ? undefined : Math.floor((expiry.at.getTime() - Date.now()) / DAY_MS),
    drift: answer.failed === undefined ? about.drift : undefined,
    ...(answer.failed === undefined
      ? {}
      : { error: answer.failed.message, errorCode: answer.failed.code, fix: answer.failed.fix }),
  };
}

/** `up` does not wait for a network plugin that the user installs, but until then the node runs no pods. */
function withNetworkHint(reason: string | undefined, node: K3sNodeView): string | undefined {
  const lacksPlugin = bringsItsOwnNetwork(node) && /^NotReady: .*network/i.test(reason ?? '');
  return lacksPlugin ? `no network plugin is installed (flannel-backend: none); ${reason}` : reason;
}

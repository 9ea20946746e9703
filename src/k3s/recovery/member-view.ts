import type { RestoreRecord } from '../facts/cluster-record.ts';
import { type EtcdMember, votingNodes } from '../facts/etcd-members.ts';
import type { ClusterIdentity, IdentifiedServer } from '../planner/cluster-identity.ts';
import { hasOutdatedToken } from '../planner/outdated-token.ts';
import type { Observation, ObservedServer } from '../restore/observation.ts';
import type { GoneMachine } from '../restore/rules/recovery-decision.ts';
import { quorumOf } from '../rules/quorum.ts';
import type { MemberFault } from '../rules/recovery-advice.ts';

/** Matches the servers with the members of etcd. Pure functions. */

export interface Server
  extends ObservedServer,
    Pick<IdentifiedServer, 'state' | 'database' | 'setting' | 'record' | 'member'> {
  readonly fault: MemberFault | undefined;
  /** The open recovery has moved its database aside. */
  readonly isEmptied: boolean;
}

export interface MemberView {
  /** The reachable ones that have k3s. */
  readonly servers: readonly Server[];
  readonly members: readonly EtcdMember[];
  readonly quorum: number;
  /** The voters whose data is intact. They may have moved. */
  readonly intact: readonly Server[];
  /** The first one of them that works. */
  readonly working: Server | undefined;
  /** Servers that may have continued alone after a reset by hand. */
  readonly apart: readonly Server[];
  /** The unreachable hosts, with the Node names and addresses that the cluster knows. */
  readonly silent: Observation['silent'];
  /** Members that belong to no host of the inventory. */
  readonly unlisted: readonly GoneMachine[];
  readonly open: RestoreRecord | undefined;
}

export function memberView(observed: Observation, identity: ClusterIdentity): MemberView {
  const { restore, rotation } = identity.shared.operation;
  const open = restore?.recovery && restore;
  const installed = identity.servers.flatMap(({ host, state, database, setting, record, member }) => {
    const server = observed.servers.find((one) => one.host === host && one.isInstalled);
    const isEmptied = server?.movedAside.includes(open?.stamp ?? '') === true;
    return server === undefined ? [] : { ...server, state, database, setting, record, member, isEmptied };
  });
  const peers =
    rotation === undefined ? installed.filter(({ state, database }) => state === 'current' && database) : [];
  const judged = installed.map((server): Server => ({ ...server, fault: ownFault(server, peers) }));
  const holders = judged.filter(
    ({ database, fault }) => database === 'etcd' && (fault ?? 'moved') === 'moved',
  );
  const [best] = holders.toSorted((a, b) => Number(b.isReady) - Number(a.isReady) || byRevision(a, b));
  const members = best?.etcd.members ?? [];
  const isListed = (server: Server, { etcd }: Server): boolean =>
    etcd.members.some((one) => isMemberOf(one, server));
  const isRemoved = (server: Server): boolean =>
    holders.includes(server) && best?.isReady === true && best.etcd.isLive && !isListed(server, best);
  const isApart = (server: Server): boolean =>
    !server.isReady &&
    !server.isEmptied &&
    server.member !== server.record?.server.member &&
    server.etcd.members.some(({ name }) => name === server.member) &&
    holders.length > 1 &&
    holders.every((other) => other === server || !isListed(server, other));
  const servers = judged.map(
    (server): Server => (isRemoved(server) ? { ...server, fault: 'removed' } : server),
  );
  const voters = votingNodes(members);
  const intact = holders.filter(
    (one) =>
      !isRemoved(one) &&
      (members.length === 0 ||
        voters.includes(one.node) ||
        members.some(({ name, isLearner }) => name === one.member && !isLearner)),
  );
  const ofOthers = members.filter(
    (member) =>
      !observed.servers.some(({ node }) => node === member.node) &&
      !servers.some((one) => isMemberOf(member, one)),
  );
  const silent = observed.silent.map((machine) => {
    const member = machine.isServer
      ? ofOthers.find(
          ({ node, address }) =>
            [machine.node, machine.node.split('.')[0]].includes(node) || machine.addresses.includes(address),
        )
      : undefined;
    return {
      ...machine,
      node: member?.node || machine.node,
      addresses: [...new Set([...machine.addresses, member?.address ?? []].flat())],
    };
  });
  const unlisted = votingNodes(ofOthers)
    .filter((node) => !silent.some((one) => one.node === node))
    .map((node) => ({
      host: node,
      node,
      addresses: ofOthers.flatMap((one) => (one.node === node ? one.address : [])),
    }));
  return {
    servers,
    members,
    quorum: quorumOf(voters.length || identity.observed.size),
    intact,
    working: intact.find(({ isReady, fault }) => isReady && fault === undefined),
    apart: holders.filter((one) => isApart(one) || identity.pendingReset?.reset.includes(one.host)),
    silent,
    unlisted,
    open,
  };
}

/** Highest first, and then those that have kept their address. */
export function byRevision(a: Server, b: Server): number {
  return (
    (b.health?.revision ?? 0) - (a.health?.revision ?? 0) ||
    Number(a.fault === 'moved') - Number(b.fault === 'moved')
  );
}

function isMemberOf({ name, address }: EtcdMember, server: Server): boolean {
  return name === '' ? server.etcd.addresses.includes(address) : name === server.member;
}

/** etcd's log and the other servers can show a fault in a database that is in place. */
function ownFault(server: Omit<Server, 'fault'>, peers: readonly ObservedServer[]): MemberFault | undefined {
  const { state, setting, health, etcd } = server;
  if (state === 'stale' || state === 'removed') return state;
  if (setting !== undefined) return undefined;
  if (state !== 'current' && state !== 'foreign') return 'missing';
  if (health?.fault === 'damaged' || health?.fault === 'behind') return health.fault;
  if (hasOutdatedToken(server, peers)) return 'behind';
  return etcd.movedFrom === undefined ? undefined : 'moved';
}

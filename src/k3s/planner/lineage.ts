import { type ClusterRecord, initialGeneration } from '../facts/cluster-record.ts';
import type { ClassifiedServer } from '../facts/server-data.ts';
import type { ServerIdentity } from '../facts/server-identity.ts';

/** Finds the cluster and the generation of a server's data. Pure functions. docs/internals.md has worked cases. */

export type Server = ClassifiedServer & ServerIdentity & { readonly host: string };

export interface Lineage {
  /** The cluster ID. `undefined` may be any cluster. */
  readonly cluster: string | undefined;
  /** The generation, and then its ancestors. Each snapshot restore and each force-new-cluster begins one. */
  readonly generations: readonly string[];
  /** A reset by hand has begun the generation, so no record has it yet. */
  readonly isByHand?: true;
}

interface Evidence {
  readonly server: Server;
  /** The server, and the reachable servers in its member list. */
  readonly members: readonly Server[];
  readonly nonMembers: readonly Server[];
  /** Otherwise an unreachable member may have a record that matches its disk. */
  readonly areAllMembersReachable: boolean;
  /** The newest record of those members. */
  readonly record: ClusterRecord | undefined;
}

/** The first rule that applies decides. `undefined` if nothing shows where the data belongs. */
export function lineageOf(server: Server, servers: readonly Server[]): Lineage | undefined {
  const { live } = server;
  const members = servers.filter((one) => one === server || live?.members.includes(one.member ?? ''));
  const evidence: Evidence = {
    server,
    members,
    nonMembers: servers.filter((one) => !members.includes(one)),
    areAllMembersReachable: live?.members.length === members.length,
    record: newestRecord(members.filter((one) => !isReplaced(one))),
  };
  return (
    byMatchingRecord(evidence) ??
    byFormerMember(evidence) ??
    byForceNewCluster(evidence) ??
    byNewestRecord(evidence) ??
    byMissedRestore(evidence) ??
    bySeparateMemberList(evidence) ??
    byClusterId(evidence)
  );
}

/** A record that was written for the data on its disk holds for the whole member list. */
function byMatchingRecord({ server, members }: Evidence): Lineage | undefined {
  const record = [server, ...members].find(matchesRecord)?.record;
  return record && { ...recordedLineage(record), cluster: record.cluster ?? server.live?.cluster };
}

/** The data is that of a member from an earlier generation, so somebody has put it back. */
function byFormerMember({ server: { record: own, member = '' }, record }: Evidence): Lineage | undefined {
  return record !== undefined && own?.server.formerMembers.includes(member)
    ? { cluster: own.cluster, generations: own.ancestors }
    : undefined;
}

/** No recorded member is left in the member list: a force-new-cluster or a snapshot restore by hand has begun a generation. */
function byForceNewCluster(evidence: Evidence): Lineage | undefined {
  const { server, members, areAllMembersReachable } = evidence;
  const parent = byNewestRecord(evidence);
  const hasOnlyNewMembers =
    members.some(({ record }) => record?.server.member !== undefined) &&
    members.every(({ record, member }) => record?.server.member !== member);
  return parent !== undefined && areAllMembersReachable && hasOnlyNewMembers
    ? { ...parent, generations: [unrecordedGeneration(server), ...parent.generations], isByHand: true }
    : undefined;
}

/** The member has joined again, or has a new CA, since the record was written. */
function byNewestRecord({ server, record }: Evidence): Lineage | undefined {
  return record && { ...recordedLineage(record), cluster: server.live?.cluster ?? record.cluster };
}

/** Another server has recorded that this one was unreachable during a restore, so its data is from before that. */
function byMissedRestore({ server, nonMembers }: Evidence): Lineage | undefined {
  const record = newestRecord(nonMembers.filter((one) => one.record?.gone.includes(server.host)));
  return record && { cluster: server.live?.cluster, generations: record.ancestors };
}

/** Two member lists without a common member, and no record that says which is older. */
function bySeparateMemberList({ server, nonMembers, areAllMembersReachable }: Evidence): Lineage | undefined {
  const hasOtherMemberList = nonMembers.some(
    (one) => one.member !== undefined && (matchesRecord(one) || (one.live?.members.length ?? 0) > 0),
  );
  return areAllMembersReachable && hasOtherMemberList
    ? { cluster: server.live?.cluster, generations: [unrecordedGeneration(server)] }
    : undefined;
}

/** Only its API knows the cluster. The generation is the newest that any server has recorded for that cluster ID. */
function byClusterId({ server: { live }, nonMembers }: Evidence): Lineage | undefined {
  if (live === undefined) return undefined;
  const record = newestRecord(
    nonMembers.filter((one) => [live.cluster, undefined].includes(one.record?.cluster)),
  );
  return {
    ...(record ? recordedLineage(record) : { generations: [initialGeneration] }),
    cluster: live.cluster,
  };
}

/** The same for the whole member list: k3s ends the name of a member with eight random digits. */
function unrecordedGeneration({ live }: Server): string {
  return live?.members.toSorted()[0]?.slice(-8) ?? '';
}

/** Whether the disk has the data that the record was written for. */
export function matchesRecord({ record, member, ca }: Server): boolean {
  return record?.server.ca !== undefined && record.server.ca === ca && record.server.member === member;
}

/** Whether the server runs another cluster than its record names. */
export function isReplaced({ record, live }: Server): boolean {
  return record?.cluster !== undefined && live !== undefined && live.cluster !== record.cluster;
}

export function recordedLineage({ cluster, generation, ancestors }: ClusterRecord): Lineage {
  return { cluster, generations: [generation, ...ancestors] };
}

export function newestRecord(servers: readonly Server[]): ClusterRecord | undefined {
  return servers
    .flatMap(({ record }) => record ?? [])
    .sort(
      (a, b) =>
        b.ancestors.length - a.ancestors.length ||
        b.serial - a.serial ||
        a.generation.localeCompare(b.generation),
    )[0];
}

import { isDeepStrictEqual } from 'node:util';
import { groupBy } from '../../core/grouping.ts';
import {
  type ClusterRecord,
  initialGeneration,
  type Operation,
  type SharedRecord,
  unfinishedRollback,
} from '../facts/cluster-record.ts';
import type { ServerIdentity } from '../facts/server-identity.ts';

/** By host, in inventory order; `undefined` for an unreachable server. */
export type ObservedIdentities = ReadonlyMap<string, ServerIdentity | undefined>;

/**
 * How the data of a server relates to the cluster.
 * - `stale`: a restore or a reset has superseded it.
 * - `separate`: it is of another cluster, or of a generation that is neither older nor newer. The largest side counts as `current`.
 * - `missing`, `unmounted`: the server had a database.
 * - `empty`: it never had one.
 */
export type Standing = 'current' | 'stale' | 'separate' | 'missing' | 'unmounted' | 'empty';

interface Lineage {
  /** `undefined` may be any cluster. */
  readonly cluster: string | undefined;
  /** The generation, and then its ancestors. */
  readonly generations: readonly string[];
  /** A reset by hand has begun the generation, so no record has it yet. */
  readonly isByHand?: true;
}

interface Server extends ServerIdentity {
  readonly host: string;
  /** A database lies beneath the mount point of its missing disk. The other fields leave it out. */
  readonly hasOldCopy?: true;
}

export interface IdentifiedServer extends Server {
  readonly standing: Standing;
  /** Of its data, or else of the cluster. */
  readonly generations: readonly string[];
}

export interface ClusterIdentity {
  readonly observed: ObservedIdentities;
  /** The reachable ones. */
  readonly servers: readonly IdentifiedServer[];
  /** What the records of its servers should say. */
  readonly shared: SharedRecord;
  /** False for a cluster that has no record, and whose API does not answer. */
  readonly isKnown: boolean;
  /** Set if fleet cannot tell which side is the cluster. The largest side comes first. */
  readonly split?: {
    readonly of: 'clusters' | 'generations';
    readonly sides: readonly (readonly string[])[];
  };
  /** The servers that run another cluster than their records name. */
  readonly replaced: readonly string[];
  /** Servers that were reset by hand, and the members from before. Only a start shows whether that has begun a generation. */
  readonly pendingReset?:
    | { readonly reset: readonly string[]; readonly oldMembers: readonly string[] }
    | undefined;
}

/** Compares the records of the servers with their disks and their APIs. A pure function. */
export function identifyCluster(observed: ObservedIdentities): ClusterIdentity {
  const servers = reachableServers(observed);
  const holders = servers.filter(holdsData);
  const placed = new Map(holders.map((server) => [server, lineageOf(server, servers)]));
  const hasOperation = servers.some(
    ({ record, markers }) => record?.operation.rotation ?? markers?.rotation ?? markers?.restore,
  );
  const clusterOf = (server: Server): string | undefined =>
    placed.get(server)?.cluster ??
    (placed.get(server) || hasOperation ? undefined : clusterByCa(server, placed));
  const clusters = sidesOf(holders, clusterOf);
  const lineages = [...placed.values()].filter((lineage) => lineage !== undefined);
  const descendant = lineages.find((one) => lineages.every((other) => descendsFrom(one, other)));
  const split =
    clusters.length > 1
      ? ({ of: 'clusters', sides: clusters } as const)
      : lineages.length > 0 && descendant === undefined
        ? ({ of: 'generations', sides: sidesOf(holders, (one) => placed.get(one)?.generations[0]) } as const)
        : undefined;
  const ofLargest = holders
    .filter(({ host }) => split?.sides[0]?.includes(host))
    .map((one) => placed.get(one));
  const newest = newestLineage(
    split === undefined
      ? descendant && { ...descendant, cluster: lineages.find(({ cluster }) => cluster)?.cluster }
      : ofLargest.find((lineage) => lineage !== undefined),
    servers.filter((server) => split === undefined && placed.get(server) === undefined),
  );
  const identified = servers.map((server): IdentifiedServer => {
    const { generations } = placed.get(server) ?? newest;
    const isSeparate = split?.sides.slice(1).some((side) => side.includes(server.host)) === true;
    const withData = isSeparate ? 'separate' : generations[0] === newest.generations[0] ? 'current' : 'stale';
    return { ...server, generations, standing: placed.has(server) ? withData : standingWithoutData(server) };
  });
  const shared = sharedRecord(identified, newest);
  return {
    observed,
    servers: identified,
    shared,
    pendingReset:
      (shared.operation.restore ?? unfinishedRollback(shared.operation))
        ? undefined
        : pendingResetAmong(identified),
    isKnown: servers.some(({ record, live, markers }) => record ?? live ?? markers),
    ...(split === undefined ? {} : { split }),
    replaced: holders.filter(isReplaced).map(({ host }) => host),
  };
}

/** Ends a split of generations: that of this server takes the others as its ancestors, so their servers are stale. */
export function withChosenSide(identity: ClusterIdentity, host: string): ClusterIdentity {
  const { split, observed, servers } = identity;
  if (split?.of !== 'generations' || !split.sides.flat().includes(host)) return identity;
  const others = split.sides.filter((side) => !side.includes(host)).flat();
  const chosen = identifyCluster(new Map([...observed].filter(([name]) => !others.includes(name))));
  const { shared } = chosen;
  const superseded = servers.flatMap((one) => (others.includes(one.host) ? one.generations : []));
  const ancestors = [...new Set([...superseded, ...shared.ancestors])].filter(
    (one) => one !== shared.generation,
  );
  return {
    ...chosen,
    observed,
    servers: servers.map(
      (one) => chosen.servers.find((own) => own.host === one.host) ?? { ...one, standing: 'stale' },
    ),
    shared: { ...shared, serial: shared.serial + 1, ancestors },
  };
}

/** The servers with one of these standings, by name. */
export function hostsThatAre(
  { servers }: ClusterIdentity,
  ...standings: readonly Standing[]
): readonly string[] {
  return servers.filter(({ standing }) => standings.includes(standing)).map(({ host }) => host);
}

/** The generation that begins when a restore is undone without its server, which may have finished the restore. */
export function generationWithout(restored: string): string {
  return `undo-${restored}`;
}

/** Without k3s, a record is left over from an earlier installation, unless a restore is about to install k3s. */
function reachableServers(observed: ObservedIdentities): readonly Server[] {
  const all = [...observed].flatMap(([host, server]): readonly Server[] => {
    if (server === undefined) return [];
    const isRestoring =
      server.record?.operation.restore?.on === host || server.markers?.restore !== undefined;
    return [
      withoutOldCopy({
        ...server,
        host,
        ...(server.isInstalled || isRestoring ? {} : { record: undefined, markers: undefined }),
      }),
    ];
  });
  // An API that lists a member answers for it too.
  return all.map((server) => ({
    ...server,
    live: server.live ?? all.find(({ live }) => live?.members.includes(server.member ?? ''))?.live,
  }));
}

/** Data that has moved to another path, or to a disk that is mounted further down, is no such copy. */
function withoutOldCopy(server: Server): Server {
  const { record, database, realPath, mount } = server;
  if (database === undefined || record?.server.hadDatabase !== true) return server;
  const recorded = record.server.mount;
  if (mount.length >= recorded.length || !`${realPath}/`.startsWith(`${recorded}/`)) return server;
  const unread = {
    database: undefined,
    member: undefined,
    ca: undefined,
    live: undefined,
    markers: undefined,
  };
  return { ...server, ...unread, hasOldCopy: true };
}

function holdsData({ database, setting, ca }: Server): boolean {
  return database !== undefined || (setting !== undefined && ca !== undefined);
}

function standingWithoutData({ record, setting, isRecordedMountPresent }: Server): Standing {
  if (record?.server.hadDatabase !== true || setting !== undefined) return 'empty';
  return isRecordedMountPresent ? 'missing' : 'unmounted';
}

/** Whether the disk has the data that the record was written for. */
function matchesRecord({ record, member, ca }: Server): boolean {
  return record?.server.ca !== undefined && record.server.ca === ca && record.server.member === member;
}

function isReplaced({ record, live }: Server): boolean {
  return record?.cluster !== undefined && live !== undefined && live.cluster !== record.cluster;
}

function pendingResetAmong(servers: readonly IdentifiedServer[]): ClusterIdentity['pendingReset'] {
  const members = servers.filter(({ standing, database }) => standing === 'current' && database === 'etcd');
  const reset = members
    .filter((one) => one.isJustReset && one.live === undefined && !matchesRecord(one))
    .map(({ host }) => host);
  const oldMembers = members.map(({ host }) => host).filter((host) => !reset.includes(host));
  return reset.length === 0 || members.length === 1 ? undefined : { reset, oldMembers };
}

function recordedLineage({ cluster, generation, ancestors }: ClusterRecord): Lineage {
  return { cluster, generations: [generation, ...ancestors] };
}

function earlierLineage(record: ClusterRecord): Lineage {
  return { cluster: record.cluster, generations: record.ancestors };
}

/** `undefined` if nothing shows where the data of the server belongs. */
function lineageOf(server: Server, servers: readonly Server[]): Lineage | undefined {
  const { live, member = '', host } = server;
  const peers = servers.filter((one) => one === server || live?.members.includes(one.member ?? ''));
  const witness = [server, ...peers].find(matchesRecord)?.record;
  if (witness !== undefined)
    return { ...recordedLineage(witness), cluster: witness.cluster ?? live?.cluster };
  const record = newestRecord(peers.filter((one) => !isReplaced(one)));
  // With a member that no reachable server has, a matching record may be out of reach.
  const isWhole = live !== undefined && live.members.length === peers.length;
  // k3s ends the name of a member with eight random digits.
  const ownGeneration = live?.members.toSorted()[0]?.slice(-8) ?? '';
  if (record !== undefined) {
    const lineage = { ...recordedLineage(record), cluster: live?.cluster ?? record.cluster };
    if (server.record?.server.formerMembers.includes(member)) return earlierLineage(server.record);
    const isRenamed = ({ record, member }: Server): boolean =>
      ![member, undefined].includes(record?.server.member);
    const isReset =
      isWhole && peers.some(isRenamed) && peers.every((one) => one.record?.server.member !== one.member);
    return isReset
      ? { ...lineage, generations: [ownGeneration, ...lineage.generations], isByHand: true }
      : lineage;
  }
  const others = servers.filter((one) => !peers.includes(one));
  const leftBehind = newestRecord(others.filter((one) => one.record?.gone.includes(host)));
  if (leftBehind !== undefined) return { ...earlierLineage(leftBehind), cluster: live?.cluster };
  if (live === undefined) return undefined;
  const hasOtherEtcd = others.some(
    (one) => one.member !== undefined && (matchesRecord(one) || (one.live?.members.length ?? 0) > 0),
  );
  if (isWhole && hasOtherEtcd) return { cluster: live.cluster, generations: [ownGeneration] };
  const ofCluster = newestRecord(
    others.filter((one) => [live.cluster, undefined].includes(one.record?.cluster)),
  );
  return {
    generations: [initialGeneration],
    ...(ofCluster && recordedLineage(ofCluster)),
    cluster: live.cluster,
  };
}

function newestRecord(servers: readonly Server[]): ClusterRecord | undefined {
  return servers
    .flatMap(({ record }) => record ?? [])
    .sort(
      (a, b) =>
        b.ancestors.length - a.ancestors.length ||
        b.serial - a.serial ||
        a.generation.localeCompare(b.generation),
    )[0];
}

function descendsFrom({ generations }: Lineage, other: Lineage): boolean {
  return generations.includes(other.generations[0] ?? '');
}

/** Without a record and an API, only the CA tells two clusters apart. */
function clusterByCa({ ca }: Server, placed: ReadonlyMap<Server, Lineage | undefined>): string | undefined {
  const twin = [...placed].find(([other, lineage]) => lineage !== undefined && other.ca === ca);
  return twin === undefined ? ca : twin[1]?.cluster;
}

/** Largest first. A server without a key is on no side. */
function sidesOf(
  servers: readonly Server[],
  keyOf: (server: Server) => string | undefined,
): readonly (readonly string[])[] {
  const known = servers.filter((server) => keyOf(server) !== undefined);
  return groupBy(known, (server) => keyOf(server) ?? '')
    .map((side) => side.map(({ host }) => host))
    .sort((a, b) => b.length - a.length);
}

/** A generation is the cluster also after its servers have lost their data. @param ofData the newest one that has data */
function newestLineage(ofData: Lineage | undefined, withoutData: readonly Server[]): Lineage {
  const isLater = ({ record }: Server): boolean =>
    ofData === undefined ||
    (record?.ancestors.includes(ofData.generations[0] ?? '') === true &&
      [record.cluster, ofData.cluster].some(
        (cluster) => cluster === undefined || record.cluster === ofData.cluster,
      ));
  const later = newestRecord(withoutData.filter(isLater));
  return (
    (later && recordedLineage(later)) ?? ofData ?? { cluster: undefined, generations: [initialGeneration] }
  );
}

function sharedRecord(servers: readonly IdentifiedServer[], newest: Lineage): SharedRecord {
  const [generation = initialGeneration, ...ancestors] = newest.generations;
  const ofCluster = servers.filter(({ standing }) => standing !== 'stale' && standing !== 'separate');
  const copy = newestRecord(
    ofCluster.filter(
      ({ record }) =>
        newest.generations.includes(record?.generation ?? '') &&
        [undefined, newest.cluster ?? record?.cluster].includes(record?.cluster),
    ),
  );
  const databases = ofCluster.map(({ database, setting }) =>
    setting === 'datastore-endpoint' ? 'external' : database,
  );
  const shared = asStored({
    serial: copy?.serial ?? 0,
    cluster: newest.cluster,
    datastore:
      (['etcd', 'sqlite', 'external'] as const).find((kind) => databases.includes(kind)) ?? copy?.datastore,
    generation,
    ancestors,
    gone: (copy?.gone ?? []).filter((name) => !ofCluster.some(({ host }) => host === name)),
    operation: newest.isByHand ? {} : openOperation(servers, copy, generation),
  });
  const { format: _format, server: _server, ...recorded } = copy ?? {};
  return isDeepStrictEqual(shared, recorded) ? shared : { ...shared, serial: shared.serial + 1 };
}

function openOperation(
  servers: readonly IdentifiedServer[],
  copy: ClusterRecord | undefined,
  generation: string,
): Operation {
  // `--back` closes a restore on one server after the other.
  const [undone] = servers.flatMap(({ host, record }) => {
    const restore = record?.server.isHeld ? record.operation.restore : undefined;
    if (restore?.phase !== 'begun') return [];
    const isUndone = generation === generationWithout(restore.generation) && host !== restore.on;
    return record?.generation === generation || isUndone ? restore : [];
  });
  const operation = { restore: undone, ...copy?.operation, ...migratedOperation(servers) };
  const { restore } = operation;
  const target = servers.find(({ host }) => host === restore?.on);
  const hasLostSnapshot =
    restore?.phase === 'restored' && target !== undefined && target.database === undefined;
  return hasLostSnapshot ? { ...operation, restore: { ...restore, phase: 'begun' } } : operation;
}

/** A marker beside a record is newer than the record. One on a server that has missed the migration is older than all records. */
function migratedOperation(servers: readonly Server[]): Operation {
  const isMigrated = servers.some(({ record }) => record !== undefined);
  const marked = servers.filter(({ record }) => record !== undefined || !isMigrated);
  const restores = marked.flatMap(({ host, markers }) =>
    markers?.restore ? { ...markers.restore, on: host } : [],
  );
  const rollbacks = marked.flatMap(({ markers }) => markers?.rollback ?? []);
  return asStored({
    restore: restores.sort((a, b) => b.stamp.localeCompare(a.stamp))[0],
    rollback: rollbacks.sort((a, b) => b.serial - a.serial)[0],
    rotation: marked.flatMap(({ host, markers }) =>
      markers?.rotation ? { ...markers.rotation, on: host } : [],
    )[0],
  });
}

/** Without undefined fields, as after it was written and read again. */
export function asStored<Value>(value: Value): Value {
  return JSON.parse(JSON.stringify(value)) as Value;
}

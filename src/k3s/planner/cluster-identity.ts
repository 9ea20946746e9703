import { isDeepStrictEqual } from 'node:util';
import {
  type ClusterRecord,
  initialGeneration,
  type Operation,
  type SharedRecord,
  unfinishedRollback,
} from '../facts/cluster-record.ts';
import { mergeRemovals } from '../facts/removed-nodes.ts';
import { classifyServer, comparedAs, type DataState } from '../facts/server-data.ts';
import type { ServerIdentity } from '../facts/server-identity.ts';
import { type Sides, severalClusters, sidesOf } from '../rules/several-clusters.ts';
import {
  isReplaced,
  type Lineage,
  lineageOf,
  matchesRecord,
  newestRecord,
  recordedLineage,
  type Server,
} from './lineage.ts';

/** By host, in inventory order; `undefined` for an unreachable server. */
export type ObservedIdentities = ReadonlyMap<string, ServerIdentity | undefined>;

export type IdentifiedServer = Server & {
  /** Of its data, or else of the cluster. */
  readonly generations: readonly string[];
};

export interface ClusterIdentity {
  readonly observed: ObservedIdentities;
  /** The reachable ones. */
  readonly servers: readonly IdentifiedServer[];
  /** What the records of its servers should say. */
  readonly shared: SharedRecord;
  /** False for a cluster that has no record, and whose API does not answer. */
  readonly isKnown: boolean;
  /** Set if fleet cannot tell which side is the cluster. The largest side counts as `current`. */
  readonly split?: { readonly of: 'clusters' | 'generations'; readonly sides: Sides };
  /** The servers that run another cluster than their records name. */
  readonly replaced: readonly string[];
  /** Set by `withOrphans`: every server is an empty machine, and these agents have joined a cluster. */
  readonly orphans?: {
    readonly agents: readonly string[];
    /** The directory of their volumes. */
    readonly storage: string;
    /** An API answers them, so their server is only missing from the inventory. */
    readonly areServed: boolean;
  };
  /** Servers that were reset by hand, and the members from before. Only a start shows whether that has begun a generation. */
  readonly pendingReset?:
    | { readonly reset: readonly string[]; readonly oldMembers: readonly string[] }
    | undefined;
}

/** Compares the records of the servers with their disks and their APIs. A pure function. */
export function identifyCluster(observed: ObservedIdentities): ClusterIdentity {
  const servers = reachableServers(observed);
  const holders = servers.filter(({ state, database }) => state === 'current' || database !== undefined);
  const placed = new Map(holders.map((server) => [server, lineageOf(server, servers)]));
  const hasOperation = servers.some(
    ({ record, markers }) => record?.operation.rotation ?? markers?.rotation ?? markers?.restore,
  );
  const clusters = severalClusters(
    // An open operation may explain a second CA in one cluster.
    [...placed].flatMap(([{ host, ca }, lineage]) => (lineage || !hasOperation ? { host, ca, lineage } : [])),
  );
  const lineages = [...placed.values()].filter((lineage) => lineage !== undefined);
  const descendant = lineages.find((one) => lineages.every((other) => descendsFrom(one, other)));
  const split =
    clusters !== undefined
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
    const isForeign = split?.sides.slice(1).some((side) => side.includes(server.host)) === true;
    const isStale = generations[0] !== newest.generations[0];
    const compared = isForeign || isStale ? comparedAs(server, isForeign ? 'foreign' : 'stale') : server;
    return { ...compared, generations };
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
      (one) => chosen.servers.find((own) => own.host === one.host) ?? comparedAs(one, 'stale'),
    ),
    shared: { ...shared, serial: shared.serial + 1, ancestors },
  };
}

/** The servers in one of these states, by name. */
export function hostsThatAre(
  { servers }: ClusterIdentity,
  ...states: readonly DataState[]
): readonly string[] {
  return servers.filter(({ state }) => states.includes(state)).map(({ host }) => host);
}

/** The servers that had a database, and have none on a disk that is mounted. */
export function withLostDatabase({ servers }: ClusterIdentity): readonly IdentifiedServer[] {
  return servers.filter(
    ({ state, database, record }) =>
      state === 'missing' ||
      state === 'damaged' ||
      (state === 'removed' && database === undefined && record?.server.hadDatabase === true),
  );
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
    const classified = classifyServer(
      server.isInstalled || isRestoring ? server : { ...server, record: undefined, markers: undefined },
    );
    return [{ ...classified, host, live: classified.hasOldCopy ? undefined : server.live }];
  });
  // An API that lists a member answers for it too.
  return all.map((server) => ({
    ...server,
    live: server.live ?? all.find(({ live }) => live?.members.includes(server.member ?? ''))?.live,
  }));
}

function pendingResetAmong(servers: readonly IdentifiedServer[]): ClusterIdentity['pendingReset'] {
  const members = servers.filter(({ state, database }) => state === 'current' && database === 'etcd');
  const reset = members
    .filter((one) => one.isJustReset && one.live === undefined && !matchesRecord(one))
    .map(({ host }) => host);
  const oldMembers = members.map(({ host }) => host).filter((host) => !reset.includes(host));
  return reset.length === 0 || members.length === 1 ? undefined : { reset, oldMembers };
}

function descendsFrom({ generations }: Lineage, other: Lineage): boolean {
  return generations.includes(other.generations[0] ?? '');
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
  const ofCluster = servers.filter(({ state }) => state !== 'stale' && state !== 'foreign');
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
    removed: mergeRemovals(
      servers.flatMap(({ state, record, removed = [] }) =>
        state === 'foreign' ? [] : [...(record?.removed ?? []), ...removed],
      ),
    ),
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

import { isDeepStrictEqual } from 'node:util';
import {
  type ClusterRecord,
  clusterRecordFormat,
  holdsServers,
  isRestoreOfRollback,
  type Operation,
  type RestoreRecord,
  unfinishedRollback,
} from '../facts/cluster-record.ts';
import { comparedAs } from '../facts/server-data.ts';
import { asStored, type ClusterIdentity, type IdentifiedServer } from './cluster-identity.ts';

/** The record that each server should have, and how operations change it. Pure functions. */

/** @param changes a part that is `undefined` is closed */
export function withOperation(identity: ClusterIdentity, changes: Operation): ClusterIdentity {
  const { shared } = identity;
  const operation = asStored({ ...shared.operation, ...changes });
  if (isDeepStrictEqual(operation, shared.operation)) return identity;
  return { ...identity, isKnown: true, shared: { ...shared, serial: shared.serial + 1, operation } };
}

/** The restored data becomes the cluster. That ends the operations on data that it replaces, and leaves unreachable servers behind. */
export function withRestoreStarted(identity: ClusterIdentity, restore: RestoreRecord): ClusterIdentity {
  const { operation } = identity.shared;
  const rollback = isRestoreOfRollback(operation) ? operation.rollback : undefined;
  const { shared } = withOperation(identity, {
    restore: { ...restore, phase: 'started' },
    rollback,
    rotation: restore.recovery && operation.rotation,
  });
  const ancestors = [...new Set([shared.generation, ...shared.ancestors])];
  const unreachable = [...identity.observed].flatMap(([host, server]) => (server === undefined ? host : []));
  const lost = restore.recovery?.gone.map(({ host }) => host);
  const gone = lost === undefined ? unreachable : [...new Set([...shared.gone, ...lost])];
  return {
    ...identity,
    // The snapshot may be of another cluster.
    shared: { ...shared, cluster: undefined, generation: restore.generation, ancestors, gone },
    servers: identity.servers.map((one) => (one.state === 'stale' ? comparedAs(one, 'current') : one)),
  };
}

/** Closes a restore that has started, with a rollback that it has superseded. */
export function withRestoreFinished(identity: ClusterIdentity): ClusterIdentity {
  const { operation } = identity.shared;
  if (operation.restore?.phase !== 'started') return identity;
  const rollback = unfinishedRollback(operation) === undefined ? operation.rollback : undefined;
  return withOperation(identity, { restore: undefined, rollback });
}

/** `undefined` if the server should have none. */
export function desiredRecord(
  identity: ClusterIdentity,
  server: IdentifiedServer,
): ClusterRecord | undefined {
  const { shared } = identity;
  const { restore } = shared.operation;
  const { record, live, database, host } = server;
  if (!identity.isKnown || (!server.isInstalled && restore?.on !== host)) return undefined;
  const own = record?.server;
  // A server without a database is held from the beginning of a restore.
  const wasHeld =
    own?.isHeld === true || (restore !== undefined && (database ?? server.setting) === undefined);
  const isHeld = holdsServers(shared.operation) && wasHeld;
  // `--back` returns a held server to its generation.
  const [generation = shared.generation, ...ancestors] =
    server.state === 'stale'
      ? server.generations
      : isHeld && record !== undefined
        ? [record.generation, ...record.ancestors]
        : [shared.generation, ...shared.ancestors];
  const isKept =
    record?.generation === generation || (own?.member !== undefined && own.member === server.member);
  const isConfirmed = live !== undefined && (database ?? server.setting) !== undefined;
  const { member, ca } = (isConfirmed ? server : isKept ? own : undefined) ?? {};
  const former = [...(own?.formerMembers ?? []), ...(isKept ? [] : [own?.member ?? []].flat())];
  // The database of a first start that has failed is not worth keeping.
  const isOfCluster = shared.cluster !== undefined || restore !== undefined;
  return asStored({
    format: clusterRecordFormat,
    ...shared,
    generation,
    ancestors,
    server: {
      dataDirectory: server.directories.k3sServerLocation,
      mount: database === undefined && own !== undefined && own.hadDatabase ? own.mount : server.mount,
      hadDatabase:
        server.setting === undefined &&
        (own?.hadDatabase === true ||
          (database !== undefined && isOfCluster) ||
          restore?.phase === 'started'),
      isHeld,
      member,
      ca,
      formerMembers: ancestors.length === 0 ? [] : former.filter((name) => name !== member),
    },
  });
}

/** By host; `undefined` deletes the record. */
export type RecordChanges = ReadonlyMap<string, ClusterRecord | undefined>;

/** The servers whose record, guard or markers are not as they should be. A stale server is left alone, unless a restore replaces its data. */
export function recordChanges(identity: ClusterIdentity): RecordChanges {
  const takesPart = ({ state }: IdentifiedServer): boolean =>
    state !== 'stale' || holdsServers(identity.shared.operation);
  const changes = identity.servers.filter(takesPart).flatMap((server) => {
    const desired = desiredRecord(identity, server);
    const { record, unreadable, hasGuard, markers } = identity.observed.get(server.host) ?? server;
    const isInPlace = desired === undefined || (hasGuard && markers === undefined);
    const isRight = isDeepStrictEqual(record, desired) && unreadable === undefined && isInPlace;
    return isRight ? [] : [[server.host, desired] as const];
  });
  return new Map(changes);
}

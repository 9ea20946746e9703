import { FleetError } from '../../core/errors.ts';
import type { FactReader } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { newDatabaseNeeds, savingNeeds, snapshotNeeds } from '../disk/snapshot-space.ts';
import { askSpace, type Needs, type ObservedSpace, whyNoSpace } from '../disk/space.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { type Installation, installation } from '../facts/installation.ts';
import { apiReady } from '../facts/nodes.ts';
import { type OldToken, oldTokens } from '../facts/old-tokens.ts';
import { hasLostDatabase, hasSqliteFiles, isBlank } from '../facts/server-data.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { requireServer } from '../inventory/cluster.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { withOrphans } from '../operation/orphans.ts';
import { type QueryResult, queryEach, withHostQueries } from '../operation/query-hosts.ts';
import { type ClusterIdentity, type IdentifiedServer, identifyCluster } from '../planner/cluster-identity.ts';
import type { K3sVersion } from '../rules/version.ts';
import { externalDatastoreHasNoSnapshots, noApiReady, noClusterYet } from './error-codes.ts';
import {
  type SnapshotFolder,
  type StoredSnapshot,
  snapshotFolder,
  storedSnapshots,
} from './facts/snapshots.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';

/** The state of a server, for snapshots and rotations. */
export interface ServerState extends ObservedSpace {
  readonly host: Host;
  readonly node: K3sNodeView;
  /** Set if it is unreachable; then the facts are missing. */
  readonly failed: FleetError | undefined;
  readonly data: IdentifiedServer | undefined;
  readonly installed: Installation | undefined;
  readonly binary: InstalledBinary | undefined;
  readonly api: true | string | undefined;
  readonly snapshots: SnapshotFolder | undefined;
  readonly stored: readonly StoredSnapshot[];
  /** Of the whole cluster, oldest first. */
  readonly oldTokens: readonly OldToken[];
}

export interface ServerStates {
  /** In inventory order. */
  readonly servers: readonly ServerState[];
  readonly identity: ClusterIdentity;
}

export function serverFacts(node: K3sNodeView) {
  return {
    installed: installation(node.role, node.settings.systemdDir),
    binary: installedBinary,
    api: apiReady,
    snapshots: snapshotFolder(snapshotFolderOf(node)),
    stored: storedSnapshots,
    space: askSpace(node, snapshotFolderOf(node)).fact,
    oldTokens: oldTokens(node.settings.k3sServerLocation),
    identity: serverIdentity(node.settings),
  };
}

export function queryServers(loaded: LoadedCluster, context: OperationContext): Promise<ServerStates> {
  requireServer(loaded.cluster(), 'this command');
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const queried = await queryEach(query, loaded.cluster().servers, (host) =>
      serverFacts(nodeViewOf(loaded, host)),
    );
    return serverStatesOf(loaded, new Map(queried.map(({ host, result }) => [host.name, result])), query);
  });
}

/** @param results with `serverFacts`, by host */
export async function serverStatesOf(
  loaded: LoadedCluster,
  results: ReadonlyMap<string, QueryResult>,
  reader: Pick<FactReader, 'ask'>,
): Promise<ServerStates> {
  const servers = loaded.cluster().servers.map((host) => {
    const node = nodeViewOf(loaded, host);
    return { host, node, facts: serverFacts(node), result: results.get(host.name) };
  });
  // A server that has joined since lacks them, and may still be given an old snapshot.
  const allOldTokens = servers
    .flatMap(({ facts, result }) => result?.of(facts.oldTokens) ?? [])
    .sort((a, b) => a.until.getTime() - b.until.getTime());
  const reported = new Map(servers.map(({ host, facts, result }) => [host.name, result?.of(facts.identity)]));
  const identity = await withOrphans(loaded, identifyCluster(reported), reader);
  return {
    identity,
    servers: servers.map(({ host, node, facts, result }) => ({
      host,
      node,
      failed: result?.failed,
      installed: result?.of(facts.installed),
      binary: result?.of(facts.binary),
      api: result?.of(facts.api),
      snapshots: result?.of(facts.snapshots),
      stored: result?.of(facts.stored) ?? [],
      space: result?.of(facts.space),
      oldTokens: allOldTokens,
      data: identity.servers.find((one) => one.host === host.name),
    })),
  };
}

export function hasExternalDatastore({ servers, identity }: ServerStates): boolean {
  return identity.shared.datastore === 'external' || servers.some(({ node }) => node.externalDatastore);
}

/** @throws FleetError NO_SNAPSHOTS for a cluster with an external database */
export function refuseWithoutSnapshots(states: ServerStates): void {
  if (hasExternalDatastore(states)) throw new FleetError(externalDatastoreHasNoSnapshots());
}

/** A server that can save a snapshot of the cluster now. Unlike etcd, SQLite needs no API for that. */
export function savingServer(servers: readonly ServerState[]): ServerState | undefined {
  return servers.find(
    ({ api, data }) => data?.state === 'current' && (api === true || data.database === 'sqlite'),
  );
}

/**
 * The servers on which a snapshot of the present state leaves room to restore another.
 * @param release that starts with the restored data. Default: the installed one
 * @param more what the operation needs besides
 */
export function withRoomToSave(
  servers: readonly ServerState[],
  restored: string,
  release?: K3sVersion,
  ...more: readonly Needs[]
): readonly ServerState[] {
  return servers.filter(({ host, node, data, space, snapshots }) => {
    const kind = hasSqliteFiles(data) ? 'sqlite' : 'etcd';
    const file = snapshots?.files.find(({ name }) => name === restored);
    const database = newDatabaseNeeds(
      kind,
      Math.max(file?.sizeBytes ?? 0, space?.bytesOf[kind] ?? 0),
      release,
    );
    return (
      whyNoSpace(host.name, space, savingNeeds(node, kind === 'sqlite'), ...more) === undefined &&
      whyNoSpace(host.name, space, snapshotNeeds(kind === 'sqlite'), database, ...more) === undefined
    );
  });
}

/** The first server of the cluster whose API is ready. @throws FleetError NO_CLUSTER or NO_SERVER_ANSWERS */
export function readyServer(servers: readonly ServerState[]): ServerState {
  const ofCluster = servers.filter(({ data }) => data?.state !== 'stale');
  const found = ofCluster.find(({ api }) => api === true);
  if (found !== undefined) return found;
  const isNew = ({ failed, data }: ServerState): boolean =>
    failed === undefined && data !== undefined && isBlank(data) && !hasLostDatabase(data);
  if (servers.every(isNew)) throw new FleetError(noClusterYet());
  const [first] = ofCluster.flatMap(({ failed, host, api }) =>
    failed === undefined ? [`${host.name}: ${api ?? 'no answer'}`] : [failed.message],
  );
  throw new FleetError(noApiReady({ reason: first }));
}

/** The servers that have a snapshot of this name on their disk. */
export function serversWith(servers: readonly ServerState[], name: string): readonly ServerState[] {
  return servers.filter(({ snapshots }) => snapshots?.files.some((file) => file.name === name));
}

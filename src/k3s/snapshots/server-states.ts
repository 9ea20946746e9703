import { FleetError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { type CaRotation, caRotation } from '../facts/ca-rotation.ts';
import { type Installation, installation } from '../facts/installation.ts';
import { apiReady } from '../facts/nodes.ts';
import { type RestoreState, restoreState } from '../facts/restore-state.ts';
import { type RollbackRecord, rollbackRecord } from '../facts/rollback-record.ts';
import { type ServerData, serverData } from '../facts/server-data.ts';
import { type TokenRotation, tokenRotation } from '../facts/token-rotation.ts';
import { requireServer } from '../inventory/cluster.ts';
import type { K3sNodeView } from '../node/node.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { externalDatastoreHasNoSnapshots, noApiReady, noClusterYet } from './error-codes.ts';
import { type OldToken, oldTokens } from './facts/old-tokens.ts';
import {
  type SnapshotFolder,
  type StoredSnapshot,
  snapshotFolder,
  storedSnapshots,
} from './facts/snapshots.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';

/** The state of a server, for snapshots and rotations. */
export interface ServerState {
  readonly host: Host;
  readonly node: K3sNodeView;
  /** Set if it is unreachable; then the facts are missing. */
  readonly failed: FleetError | undefined;
  readonly data: ServerData | undefined;
  readonly installed: Installation | undefined;
  readonly binary: InstalledBinary | undefined;
  readonly api: true | string | undefined;
  readonly snapshots: SnapshotFolder | undefined;
  readonly stored: readonly StoredSnapshot[];
  /** Of the whole cluster, oldest first. */
  readonly oldTokens: readonly OldToken[];
  readonly restore: RestoreState | undefined;
  readonly rollback: RollbackRecord | undefined;
  readonly rotation: TokenRotation | undefined;
  readonly caRotation: CaRotation | undefined;
}

/** The state of all servers, in inventory order. */
export async function queryServers(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<readonly ServerState[]> {
  requireServer(loaded.cluster(), 'this command');
  const servers = await queryHosts(loaded, context, loaded.cluster().servers, (host) => {
    const node = nodeViewOf(loaded, host);
    const folder = node.settings.k3sServerLocation;
    return {
      data: serverData(folder),
      installed: installation(node.role, node.settings.systemdDir),
      binary: installedBinary,
      api: apiReady,
      snapshots: snapshotFolder(snapshotFolderOf(node)),
      stored: storedSnapshots,
      oldTokens: oldTokens(folder),
      restore: restoreState(folder),
      rollback: rollbackRecord,
      rotation: tokenRotation(folder),
      caRotation: caRotation(folder),
    };
  });
  // Only the server that replaced a token keeps it, but the snapshots of all servers need it.
  const allOldTokens = servers
    .flatMap(({ facts }) => facts.oldTokens ?? [])
    .sort((a, b) => a.until.getTime() - b.until.getTime());
  return servers.map(({ host, facts, result }) => ({
    ...facts,
    host,
    node: nodeViewOf(loaded, host),
    failed: result.failed,
    stored: facts.stored ?? [],
    oldTokens: allOldTokens,
  }));
}

/** @throws FleetError NO_SNAPSHOTS for a cluster with an external database */
export function refuseWithoutSnapshots(servers: readonly ServerState[]): void {
  const known = servers.find(({ data }) => data !== undefined && data.datastore !== 'none')?.data;
  const external = servers.some(({ node }) => node.externalDatastore);
  if (external || known?.datastore === 'external') throw new FleetError(externalDatastoreHasNoSnapshots());
}

/** The first server whose API is ready. @throws FleetError NO_CLUSTER or NO_SERVER_ANSWERS */
export function readyServer(servers: readonly ServerState[]): ServerState {
  const found = servers.find(({ api }) => api === true);
  if (found !== undefined) return found;
  if (servers.every(({ failed, data }) => failed === undefined && data?.datastore === 'none')) {
    throw new FleetError(noClusterYet());
  }
  const [first] = servers.flatMap(({ failed, host, api }) =>
    failed === undefined ? [`${host.name}: ${api ?? 'no answer'}`] : [failed.message],
  );
  throw new FleetError(noApiReady({ reason: first }));
}

/** The servers that have a snapshot of this name on their disk. */
export function serversWith(servers: readonly ServerState[], name: string): readonly ServerState[] {
  return servers.filter(({ snapshots }) => snapshots?.files.some((file) => file.name === name));
}

import type { Secret } from '../../../core/secrets/secret.ts';
import type { KnownDanger } from '../../../engine/danger.ts';
import type { RecoveryDecision } from './recovery-decision.ts';

/** A restore, a recovery and a rollback each make one request. With the hosts that take part, it is the plan that the steps read. */

type Names = readonly string[];

export interface SnapshotSource {
  readonly data: 'snapshot';
  readonly server: string;
  /** On the server or, with `isStored`, in the object store. */
  readonly name: string;
  readonly isStored: boolean;
  readonly isSqlite: boolean;
  /** The local file that is uploaded under that name, and the key that decrypts it. */
  readonly file?: string | undefined;
  readonly fileKey?: Secret | undefined;
  /** Of the snapshot, if the server has another one. */
  readonly token?: Secret | undefined;
  /** The server has no k3s, or may still be configured for etcd although the snapshot is of SQLite. */
  readonly needsK3s?: boolean | undefined;
}

/** The data with which the cluster continues, and the server whose token the other nodes get. */
export type Source = { readonly server: string } & (
  | SnapshotSource
  /** The database of that server: `member` after a reset to one member, or `quorum` as it is. */
  | { readonly data: 'member' | 'quorum'; readonly decision: RecoveryDecision }
  /** An interrupted run has restored the snapshot, or the user the external database. */
  | { readonly data: 'restored'; readonly isExternal: boolean }
  /**
   * - `earlier`: the databases that an unfinished restore has moved aside.
   * - `awaited`: an external database that the user has yet to restore, so nothing starts.
   * - `running`: the servers run with it already.
   */
  | { readonly data: 'earlier' | 'awaited' | 'running' }
);

/** All nodes get the k3s version of the inventory, which ends their pods. */
export interface VersionChange {
  /** The rollback record before the first node stops, and when all nodes run again. A complete change has none left to write. */
  readonly begun: { readonly to: string };
  readonly started: { readonly to: string } | undefined;
  readonly losses: readonly KnownDanger[];
  /** The hosts that do not run that version with the restored data yet. */
  readonly stopping: Names;
  /** The Nodes whose containers end. */
  readonly nodesWithoutPods: Names;
  /** Workloads of the baseline may stay unavailable. */
  readonly acceptsUnavailable: boolean;
}

export interface RestoreRequest {
  /** Part of the names of moved databases. */
  readonly stamp: string;
  readonly source: Source;
  readonly version?: VersionChange | undefined;
  /** No server had data of the cluster, so a start without the snapshot would bootstrap a new one. */
  readonly isOnEmpty?: boolean;
  /** Who leaves: hosts that are permanently lost, and other Nodes of the snapshot. */
  readonly gone?: Names;
  readonly departed?: Names;
  /** The snapshot of the present state, with the prefix of its name. */
  readonly undo?:
    | { readonly server: string; readonly name: string; readonly isRequired: boolean }
    | undefined;
  /** Later stages bring back the volumes, so their loss is not reported. */
  readonly fillsVolumes?: boolean;
  /** The prefix of a snapshot of the result. */
  readonly snapshotAfterwards?: string;
  /** Of an unfinished rotation, for all servers. */
  readonly newToken?: Secret | undefined;
  /** The local file for the restored token; empty for none. */
  readonly tokenFile?: string | undefined;
}

/** The hosts that take part, in inventory order. */
export interface Participants {
  readonly servers: Names;
  readonly agents: Names;
}

export type RestorePlan = RestoreRequest & Participants;

export const recoveryLabel = 'after-recovery';

export function recoveryRequest(decision: RecoveryDecision, newToken: Secret | undefined): RestoreRequest {
  const { stamp, source: server, resets } = decision;
  const source = { server, data: resets ? 'member' : 'quorum', decision } as const;
  return { stamp, source, newToken, snapshotAfterwards: recoveryLabel };
}

/** Set if the source is the database of a server. */
export function decisionIn({ source }: RestoreRequest): RecoveryDecision | undefined {
  return 'decision' in source ? source.decision : undefined;
}

/** Whether a snapshot goes to empty machines. It leaves no other server, because k3s resets etcd to one member. */
export function replacesServers({ isOnEmpty, source }: RestoreRequest): boolean {
  return isOnEmpty === true && (source.data === 'snapshot' || source.data === 'restored');
}

/** The servers that get the data of the source by joining it. */
export function joiningServers({ source, servers }: RestorePlan): Names {
  if ('decision' in source) return source.decision.joining;
  const isSnapshot = source.data === 'snapshot' || (source.data === 'restored' && !source.isExternal);
  return isSnapshot ? servers.filter((host) => host !== source.server) : [];
}

/** Whether the nodes get the binary of another version. Once the servers run with the restored data, they all have it. */
export function changesVersion({ version, source }: RestoreRequest): boolean {
  return version !== undefined && source.data !== 'running';
}

/** Whether the agents have seen data that the cluster no longer has. */
export function restartsAgents(request: RestoreRequest): boolean {
  return request.source.data === 'snapshot' || decisionIn(request)?.restartsAgents === true;
}

import type { StampedEvent } from '../engine/event.ts';
import type { ErrorDetails } from './fleet-error.ts';

/** The content of a YAML inventory: groups with `hosts`, `vars` and `children`. Its strings are templates, unless `plain` marks them. */
export type Inventory = Readonly<Record<string, unknown>>;

/** A cluster from `loadCluster`. It holds no connection, and need not be closed. */
export interface Cluster {
  /** The name that fleet displays, and that `clusterName` must equal. */
  readonly name: string;
  readonly servers: readonly string[];
  readonly agents: readonly string[];
}

/** An event of docs/reference/events.md, or a message from outside of a run. */
export type FleetEvent =
  | StampedEvent
  | { readonly kind: 'note'; readonly message: string }
  | { readonly kind: 'notice'; readonly warning: ErrorDetails };

export interface OperationOptions {
  /** If it throws or rejects, the operation stops as after an abort, and rejects with that error. */
  readonly emit?: (event: FleetEvent) => unknown;
  /** Running actions finish, no other one starts, and the operation rejects with the code ABORTED. */
  readonly signal?: AbortSignal;
}

export interface LoadOptions extends OperationOptions {
  /** Required if the inventory has several clusters. */
  readonly cluster?: string;
  /** A host pattern. */
  readonly limit?: string;
  /** Variables with the highest precedence. Their strings are templates, unless `plain` marks them. */
  readonly extraVars?: Readonly<Record<string, unknown>>;
  readonly vaultPassword?: string;
}

export interface PlannedChange {
  readonly host: string;
  readonly task: string;
  readonly item?: string;
  readonly reason: string;
  /** The task is decided only after an earlier change. */
  readonly knownAfterApply: boolean;
}

/** A change that deletes data, interrupts service, downgrades, opens a firewall or creates a cluster; or a host that is left out. */
export interface Danger {
  readonly kind: 'removes' | 'interrupts' | 'downgrades' | 'creates' | 'opens' | 'leaves out';
  readonly description: string;
}

export interface Plan {
  readonly changes: readonly PlannedChange[];
  readonly dangers: readonly Danger[];
  /** Hosts that failed during the plan. If the plan is confirmed anyway, the others are changed. */
  readonly errors: readonly ErrorDetails[];
}

/** Only `true` applies the plan. The run then stops before any danger that the plan did not name. */
export type Confirm = (plan: Plan) => boolean | Promise<boolean>;

export interface PlanOptions extends OperationOptions {
  /** Continue without unreachable nodes, as long as the servers keep their quorum. */
  readonly tolerateDown?: boolean;
  /** Start a new cluster although servers that may hold one are unreachable. */
  readonly forceBootstrap?: boolean;
  /** Remove nodes that are missing from the inventory. */
  readonly prune?: boolean;
  /** Ignore maintenance windows. */
  readonly now?: boolean;
  /** Continue although manifests use APIs that the k3s version does not serve. */
  readonly allowRemovedApis?: boolean;
  /** Continue without the workloads that an earlier run has left unavailable. */
  readonly acceptUnavailable?: boolean;
  /** Apply the inventory although its git branch is behind the commit that was last applied. */
  readonly allowOlderCommit?: boolean;
  /** Refuse an older commit also on a detached HEAD. Overrides `allowOlderCommit`. */
  readonly refuseOlderCommit?: boolean;
}

export interface ApplyOptions extends PlanOptions {
  readonly confirm: Confirm;
  /** Required if the plan deletes data, such as a chart with volumes. Must equal the name of the cluster. */
  readonly clusterName?: string;
}

export interface UpgradeOptions
  extends Pick<
    ApplyOptions,
    | 'emit'
    | 'signal'
    | 'confirm'
    | 'clusterName'
    | 'now'
    | 'allowRemovedApis'
    | 'acceptUnavailable'
    | 'allowOlderCommit'
    | 'refuseOlderCommit'
  > {
  /** A version or channel. Default: `k3s_version`. */
  readonly to?: string;
  /** Required to cross several minor versions: the intermediate versions, or `auto` for the newest of each minor. */
  readonly upgradePath?: 'auto' | readonly string[];
}

export interface RemoveOptions extends OperationOptions {
  readonly confirm: Confirm;
  /** Hosts or groups of the inventory. */
  readonly hosts: readonly string[];
  /** Delete the Nodes of hosts that are unreachable or not in the inventory. k3s stays installed on them. */
  readonly gone?: boolean;
  /** The host that gets their local volumes. Default: nodes that have room and can run their pods. */
  readonly volumesTo?: string;
  /** Delete the local volumes of the hosts, and their claims, instead of moving them. */
  readonly deleteVolumes?: boolean;
  /** Required with `deleteVolumes`. Must equal the name of the cluster. */
  readonly clusterName?: string;
}

export interface ResetOptions extends OperationOptions {
  readonly confirm: Confirm;
  /** Must equal the name of the cluster. */
  readonly clusterName: string;
  /** Leave the directories of local volumes on the hosts. */
  readonly keepVolumes?: boolean;
}

export interface RestoreOptions extends Omit<ResetOptions, 'keepVolumes'> {
  /** The name of a snapshot on a server, or the path of a local file. */
  readonly snapshot: string;
  /** The snapshot is in the object store. */
  readonly s3?: boolean;
  /** Hosts that are permanently lost. */
  readonly gone?: readonly string[];
  /** A file with the token of the snapshot. Default: SNAPSHOT.token.age beside a local file. */
  readonly tokenFile?: string;
  /** Decrypts the token file, and an encrypted snapshot. */
  readonly passphrase?: string;
  /** A file with the age key that decrypts them, instead of a passphrase. */
  readonly identityFile?: string;
}

export interface RollbackOptions
  extends Omit<RestoreOptions, 'snapshot'>,
    Pick<ApplyOptions, 'acceptUnavailable' | 'allowOlderCommit' | 'refuseOlderCommit'> {
  /** The name of a snapshot on a server, or the path of a local file. Default: the snapshot from before the upgrade. */
  readonly snapshot?: string;
  /** Continue after the error `DATASTORE_RESTORE_NEEDED`: you have restored the external database. */
  readonly datastoreRestored?: boolean;
}

export interface RecoverOptions
  extends Omit<ResetOptions, 'keepVolumes'>,
    Pick<ApplyOptions, 'allowOlderCommit' | 'refuseOlderCommit'> {
  /** Hosts that are off and permanently lost. */
  readonly gone?: readonly string[];
  /** The server whose data continues. Default: the one with the newest data. */
  readonly from?: string;
}

export interface Result {
  readonly changed: boolean;
}

export interface RestoreResult extends Result {
  /** The snapshot of the state before the restore. */
  readonly undoSnapshot?: string;
  /** Hosts without k3s. `apply` joins them again. */
  readonly skippedHosts: readonly string[];
  /** A local file with the restored token, which must replace the one in the inventory. */
  readonly tokenFile?: string;
}

export interface RollbackResult extends RestoreResult {
  /** The version before the rollback. A rollback to this version and `undoSnapshot` returns to that state. */
  readonly undoVersion?: string;
}

export interface RecoverResult extends Result {
  /** The server whose data continues, and the snapshot at the end. Absent if the cluster needed no recovery. */
  readonly source?: string;
  readonly snapshot?: string;
  /** Hosts without k3s, which `apply` adds again. */
  readonly skippedHosts: readonly string[];
  /** Take these hosts out of the inventory, and set these variables in it. */
  readonly removeHosts: readonly string[];
  readonly setVariables: Readonly<Record<string, string>>;
}

export interface StatusOptions extends OperationOptions {
  /** Wait up to this long until nodes are ready, charts deployed, pods running, and load balancers have addresses. */
  readonly waitMs?: number;
}

export interface NodeStatus {
  readonly host: string;
  /** The name of its Node object. */
  readonly node: string;
  readonly role: 'server' | 'agent';
  /** `undefined` if the host or the API is unreachable. */
  readonly ready?: boolean;
  readonly cordoned: boolean;
  /** The k3s version that is running. */
  readonly version?: string;
  /** How many tasks `apply` would change. `undefined` if no plan could be made. */
  readonly pendingChanges?: number;
}

export interface Status {
  /** Nothing has failed: exit code 0 of `fleet status`. With `waitMs` also: nothing is starting. */
  readonly healthy: boolean;
  readonly nodes: readonly NodeStatus[];
  /** Nodes that are not in the inventory. */
  readonly unmanagedNodes: readonly string[];
  /** Everything that `waitMs` waits for, as text. */
  readonly problems: readonly string[];
  /** Unreachable hosts, and what else has failed, except nodes that are not ready. */
  readonly errors: readonly ErrorDetails[];
  readonly warnings: readonly ErrorDetails[];
  /** The last entry of the history. */
  readonly lastChange?: HistoryEntry;
  /** The last complete backup. Its path is on the machine that has saved it. */
  readonly lastBackup?: Pick<Backup, 'createdAt' | 'path'> & {
    /** This is that machine, and the path does not exist. */
    readonly isMissing?: true;
  };
}

/** A run that has changed the cluster. */
export interface HistoryEntry {
  readonly serial: number;
  /** The identifier in its events and journal. */
  readonly run: string;
  readonly startedAt: Date;
  /** Absent while it runs, and if it was killed. */
  readonly endedAt?: Date;
  /** `user@host` of the control node. */
  readonly user: string;
  /** The fleet command, without flags. */
  readonly command: string;
  readonly k3sVersion?: string;
  /** `pending`: it is running, or it was killed and no run has followed. */
  readonly outcome: 'pending' | 'succeeded' | 'failed' | 'interrupted';
  /** Absent if the inventory was not in git. */
  readonly git?: {
    /** The remote as `host/path`. */
    readonly repository?: string;
    readonly commit: string;
    readonly committedAt: Date;
    /** The files that the cluster uses had uncommitted changes. */
    readonly modified: boolean;
  };
}

export interface History {
  /** Oldest first. */
  readonly entries: readonly HistoryEntry[];
  /** Servers whose copy could not be read. */
  readonly warnings: readonly ErrorDetails[];
}

export interface SaveSnapshotOptions extends OperationOptions {
  /** The prefix of its name. */
  readonly name?: string;
}

export interface SavedSnapshot {
  readonly name: string;
  readonly host: string;
}

export interface SaveBackupOptions extends OperationOptions {
  /** It gets a directory for each cluster. */
  readonly to: string;
  /** Public age keys to encrypt for. Without them a passphrase is required. */
  readonly recipients?: readonly string[];
  readonly passphrase?: string;
  /** All but this many backups are deleted. The last copy of a volume stays, and for 90 days after it has gone. */
  readonly keep?: number;
  /** `NAMESPACE/NAME` of claims whose new content is right, although they have lost that of their last backup. */
  readonly claims?: readonly string[];
  /** Begins anew in a directory whose backups are gone. */
  readonly init?: boolean;
}

export interface Backup {
  readonly path: string;
  /** The name of its cluster's directory. */
  readonly cluster: string;
  readonly createdAt: Date;
  readonly sizeBytes: number;
  /** `NAMESPACE/NAME` of the claims that it has, that it should have had, and that it leaves out on purpose. */
  readonly claims: readonly string[];
  readonly failed: readonly string[];
  readonly leftOut: readonly string[];
  /** A file is missing or has another size. */
  readonly isDamaged: boolean;
  readonly sizes: readonly { readonly claim: string; readonly sizeBytes: number }[];
  /** `keep` has deleted all its volumes but the held ones, and `failed` names them. */
  readonly isExpired: boolean;
  /** The claims of which it has the last copy. Without `until`, the copy stays until the claim has a newer one. */
  readonly held: readonly { readonly claim: string; readonly until?: Date }[];
}

export type VerifyBackupsOptions = Pick<RestoreOptions, 'passphrase' | 'identityFile'>;

export interface BackupVerification {
  /** Oldest first. */
  readonly backups: readonly {
    readonly path: string;
    /** It has no error. */
    readonly isGood: boolean;
    /** Without a key only sizes and checksums were checked. */
    readonly isDecrypted: boolean;
    /** `NAMESPACE/NAME` of the claims that passed, and of those that would not come back from it. */
    readonly claims: readonly string[];
    readonly lostClaims: readonly string[];
  }[];
  /** Empty if all backups have passed. */
  readonly errors: readonly ErrorDetails[];
}

export interface BackupList {
  /** Oldest first. */
  readonly backups: readonly Backup[];
  /** Backups that cannot be read. */
  readonly errors: readonly ErrorDetails[];
}

export interface RestoreBackupOptions
  extends Omit<ResetOptions, 'keepVolumes'>,
    Pick<RestoreOptions, 'gone' | 'passphrase' | 'identityFile'>,
    Pick<ApplyOptions, 'allowOlderCommit' | 'refuseOlderCommit'> {
  /** A backup, or a directory in which the newest of the cluster is taken. */
  readonly path: string;
  /** Claims to restore although they have data: `NAMESPACE/NAME` or a glob, and optionally `@` with the name of a backup. */
  readonly claims?: readonly string[];
}

export interface RestoreBackupResult extends Result, Pick<RestoreResult, 'tokenFile'> {
  /** No server had the data of the cluster, so the snapshot was restored. */
  readonly wasReset: boolean;
  readonly joinedHosts: readonly string[];
  /** `setAside` is the directory on the host with what the volume had before. */
  readonly volumes: readonly { readonly claim: string; readonly host: string; readonly setAside?: string }[];
}

export interface Snapshot {
  readonly name: string;
  /** Absent for a snapshot in the object store. */
  readonly host?: string;
  /** A path on the host, or an `s3://` URL. */
  readonly location: string;
  readonly sizeBytes: number;
  readonly createdAt: Date;
  /** The version that wrote it, if that is known. */
  readonly k3sVersion?: string;
  /** A restore refuses a damaged snapshot. Absent if it was not checked. */
  readonly isDamaged?: boolean;
}

export interface SnapshotList {
  /** Oldest first. */
  readonly snapshots: readonly Snapshot[];
  /** Unreachable servers, whose snapshots are missing from the list. */
  readonly errors: readonly ErrorDetails[];
}

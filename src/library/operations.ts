import { FleetError, usageError } from '../core/errors.ts';
import { Redactor, Secret } from '../core/secrets/secret.ts';
import { restoreBackup as restoreFrom } from '../k3s/backup-restore/restore.ts';
import type { Backup as FoundBackup } from '../k3s/backups/folder.ts';
import { saveBackup as saveTo } from '../k3s/backups/save.ts';
import { type BackupSummary, listBackups as summariesIn, summaryOf } from '../k3s/backups/summary.ts';
import { publicVerdict, type VerifyOptions, verifyBackups as verifyAll } from '../k3s/backups/verify.ts';
import type { HistoryEntry as ReportedEntry } from '../k3s/history/history.ts';
import { loadCluster as load } from '../k3s/load/load-cluster.ts';
import { type OperationContext, unlessAborted, warn } from '../k3s/operation/context.ts';
import { type LoadedCluster, toleratedByExisting } from '../k3s/operation/loaded-cluster.ts';
import type { RunOutcome } from '../k3s/operation/run.ts';
import { recoverCluster } from '../k3s/recovery/recover.ts';
import { restoreSnapshot as restore } from '../k3s/recovery/restore-snapshot.ts';
import { rollBackCluster } from '../k3s/recovery/rollback.ts';
import { removeNodes as remove } from '../k3s/removal/remove.ts';
import { resetCluster } from '../k3s/removal/reset.ts';
import type { RestoreOutcome } from '../k3s/restore/restore-run.ts';
import { snapshotNotListed } from '../k3s/snapshots/error-codes.ts';
import { listSnapshots as list } from '../k3s/snapshots/list.ts';
import { saveSnapshot as save } from '../k3s/snapshots/save.ts';
import { clusterHistory } from '../k3s/status/cluster-history.ts';
import { clusterStatus } from '../k3s/status/status.ts';
import { applyCluster, planChanges } from '../k3s/up/up.ts';
import { upgradeCluster } from '../k3s/upgrade/upgrade.ts';
import type {
  ApplyOptions,
  Backup,
  BackupList,
  BackupVerification,
  Cluster,
  History,
  HistoryEntry,
  Inventory,
  LoadOptions,
  OperationOptions,
  Plan,
  PlanOptions,
  RecoverOptions,
  RecoverResult,
  RemoveOptions,
  ResetOptions,
  RestoreBackupOptions,
  RestoreBackupResult,
  RestoreOptions,
  RestoreResult,
  Result,
  RollbackOptions,
  RollbackResult,
  SaveBackupOptions,
  SavedSnapshot,
  SaveSnapshotOptions,
  SnapshotList,
  Status,
  StatusOptions,
  UpgradeOptions,
  VerifyBackupsOptions,
} from './api.ts';
import { call, detailsOf, planOf, publicError, requireSuccess } from './call.ts';
import { checkOptions, type OptionTypes, requireWithinLimits } from './check-options.ts';
import { clusterNotLoaded } from './error-codes.ts';
import { sourceOptions } from './inventory-source.ts';

/** Keeps the inventory, with its secrets, out of the objects that users hold and may log. */
const loadedClusters = new WeakMap<Cluster, LoadedCluster>();

/** Reads and validates an inventory: a file, directory or program, or an object. Connects only if settings use facts of the hosts. */
export async function loadCluster(
  inventory: string | Inventory,
  options: LoadOptions = {},
): Promise<Cluster> {
  const source = checked(() => {
    checkOptions('loadCluster', options, {
      cluster: 'a string',
      limit: 'a string',
      extraVars: 'an object',
      vaultPassword: 'a string',
    });
    requireWithinLimits('inventory', typeof inventory === 'string' ? inventory : undefined);
    const { cluster, limit, extraVars, vaultPassword } = options;
    return {
      ...sourceOptions(inventory, extraVars),
      cluster,
      limit,
      askVaultPassword: vaultPassword !== undefined,
      promptVaultPassword: vaultPassword === undefined ? undefined : async () => vaultPassword,
      redactor: new Redactor(),
    };
  });
  return call(source, options, async (context) => {
    const loaded = await unlessAborted(context.signal, () =>
      load(source, context, { tolerates: toleratedByExisting }),
    );
    const found = loaded.cluster();
    const cluster = Object.freeze({
      name: await loaded.shownName(),
      servers: found.servers.map(({ name }) => name),
      agents: found.agents.map(({ name }) => name),
    });
    loadedClusters.set(cluster, loaded);
    return cluster;
  });
}

const planTypes: OptionTypes<PlanOptions> = {
  tolerateDown: 'a boolean',
  forceBootstrap: 'a boolean',
  prune: 'a boolean',
  now: 'a boolean',
  allowRemovedApis: 'a boolean',
  acceptUnavailable: 'a boolean',
  allowOlderCommit: 'a boolean',
  refuseOlderCommit: 'a boolean',
};

const resetTypes: OptionTypes<Omit<ResetOptions, 'keepVolumes'>> = {
  confirm: ['a function'],
  clusterName: ['a string'],
};

/** The changes that `apply` would make. Changes nothing. */
export function plan(cluster: Cluster, options: PlanOptions = {}): Promise<Plan> {
  return operate('plan', cluster, options, planTypes, async (loaded, context) =>
    planOf(requireSuccess(await planChanges(loaded, options, context)).plan, loaded.options),
  );
}

/** Builds or changes the cluster to match the inventory, like `fleet up`. */
export function apply(cluster: Cluster, options: ApplyOptions): Promise<Result> {
  return operate(
    'apply',
    cluster,
    options,
    { ...planTypes, confirm: ['a function'], clusterName: 'a string' },
    async (loaded, context) => resultOf(await applyCluster(loaded, options, context)),
  );
}

/** The health of the cluster. An unhealthy cluster is a result, not an error. */
export function status(cluster: Cluster, options: StatusOptions = {}): Promise<Status> {
  return operate('status', cluster, options, { waitMs: 'a number above 0' }, async (loaded, context) => {
    const { isHealthy, report, observed } = await clusterStatus(loaded, options, context);
    return {
      healthy: isHealthy,
      nodes: report.nodes.map(({ host, node, role, ready, cordoned, running, drift }) => ({
        host,
        node,
        role,
        ready,
        cordoned,
        version: running,
        pendingChanges: drift,
      })),
      unmanagedNodes: report.strangers,
      problems: report.missing,
      errors: [...observed.failures, ...report.errors].map((error) => detailsOf(error, loaded.options)),
      warnings: report.warnings.map((warning) => detailsOf(warning, loaded.options)),
      lastChange: report.lastChange && withDates(report.lastChange),
      lastBackup: report.lastBackup
        ? { ...report.lastBackup, createdAt: new Date(report.lastBackup.createdAt) }
        : undefined,
    };
  });
}

/** The runs that have changed the cluster. It needs one reachable server, and no API. */
export function history(cluster: Cluster, options: OperationOptions = {}): Promise<History> {
  return operate('history', cluster, options, {}, async (loaded, context) => {
    const { entries, warnings } = await clusterHistory(loaded, context);
    return {
      entries: entries.map(withDates),
      warnings: warnings.map((warning) => detailsOf(warning, loaded.options)),
    };
  });
}

function withDates({ startedAt, endedAt, git, ...entry }: ReportedEntry): HistoryEntry {
  return {
    ...entry,
    startedAt: new Date(startedAt),
    endedAt: endedAt === undefined ? undefined : new Date(endedAt),
    git: git && { ...git, committedAt: new Date(git.committedAt) },
  };
}

/** Upgrades k3s: saves a snapshot, then upgrades the servers one at a time, then the agents. */
export function upgrade(cluster: Cluster, options: UpgradeOptions): Promise<Result> {
  const types: OptionTypes<UpgradeOptions> = {
    confirm: ['a function'],
    clusterName: 'a string',
    to: 'a string',
    upgradePath: '"auto" or a list of strings',
    now: 'a boolean',
    allowRemovedApis: 'a boolean',
    acceptUnavailable: 'a boolean',
    allowOlderCommit: 'a boolean',
    refuseOlderCommit: 'a boolean',
  };
  return operate('upgrade', cluster, options, types, async (loaded, context) =>
    resultOf(await upgradeCluster(loaded, options, context)),
  );
}

/** Saves a snapshot of the datastore on a server. It needs no confirmation. */
export function saveSnapshot(cluster: Cluster, options: SaveSnapshotOptions = {}): Promise<SavedSnapshot> {
  return operate('saveSnapshot', cluster, options, { name: 'a string' }, async (loaded, context) => {
    const { snapshot } = requireSuccess(await save(loaded, options, context));
    if (snapshot === undefined) throw new FleetError(snapshotNotListed());
    if (snapshot.warning !== undefined) warn(context, snapshot.warning);
    return { name: snapshot.name, host: snapshot.host };
  });
}

/** The snapshots on all servers and in the object store. */
export function listSnapshots(cluster: Cluster, options: OperationOptions = {}): Promise<SnapshotList> {
  return operate('listSnapshots', cluster, options, {}, async (loaded, context) => {
    const { snapshots, errors } = await list(loaded, context);
    return {
      snapshots: snapshots.map(({ name, on, location, sizeBytes, at, k3sVersion, isDamaged }) => ({
        name,
        ...(location.startsWith('s3://') ? {} : { host: on }),
        location,
        sizeBytes,
        createdAt: at,
        ...(k3sVersion === undefined ? {} : { k3sVersion }),
        ...(isDamaged === undefined ? {} : { isDamaged }),
      })),
      errors: errors.map((error) => detailsOf(error, loaded.options)),
    };
  });
}

const restoreTypes: OptionTypes<RestoreOptions> = {
  ...resetTypes,
  snapshot: ['a string'],
  s3: 'a boolean',
  gone: 'a list of strings',
  tokenFile: 'a string',
  passphrase: 'a string',
  identityFile: 'a string',
};

/** Resets the whole cluster to a snapshot. All later changes to the cluster are lost. */
export function restoreSnapshot(cluster: Cluster, options: RestoreOptions): Promise<RestoreResult> {
  return operate('restoreSnapshot', cluster, options, restoreTypes, async (loaded, context) =>
    restoreResultOf(await restore(loaded, { ...options, passphrase: passphraseOf(options) }, context)),
  );
}

/** Copies a snapshot, its token and all local-path volumes to this machine, encrypted. If a volume fails, the others are saved, and it rejects. */
export function saveBackup(cluster: Cluster, options: SaveBackupOptions): Promise<Backup> {
  const types: OptionTypes<SaveBackupOptions> = {
    to: ['a string'],
    recipients: 'a list of strings',
    passphrase: 'a string',
    keep: 'a whole number from 1',
    claims: 'a list of strings',
    init: 'a boolean',
  };
  return operate('saveBackup', cluster, options, types, async (loaded, context) => {
    const own = { ...options, directory: options.to, passphrase: passphraseOf(options) };
    return publicBackup(summaryOf(requireSuccess(await saveTo(loaded, own, context)).backup as FoundBackup));
  });
}

/** The backups in a directory. It needs neither a key nor a cluster. */
export async function listBackups(path: string): Promise<BackupList> {
  return checked(() => {
    checkOptions('listBackups', { path }, { path: ['a string'] });
    const { backups, errors } = summariesIn(path);
    return {
      backups: backups.map(publicBackup),
      errors: errors.map((error) => detailsOf(error, { sources: [], redactor: new Redactor() })),
    };
  });
}

function publicBackup({ createdAt, held, ...rest }: BackupSummary): Backup {
  return {
    ...rest,
    createdAt: new Date(createdAt),
    held: held.map(({ claim, until }) =>
      until === undefined ? { claim } : { claim, until: new Date(until) },
    ),
  };
}

/** Checks the sizes and checksums of the backups at a path, and with a key reads them as a restore would. It needs no cluster. */
export async function verifyBackups(
  path: string,
  options: VerifyBackupsOptions = {},
): Promise<BackupVerification> {
  const types: OptionTypes<VerifyBackupsOptions> = { passphrase: 'a string', identityFile: 'a string' };
  checked(() => checkOptions('verifyBackups', { ...options, path }, { ...types, path: ['a string'] }));
  const nowhere = { sources: [], redactor: new Redactor() };
  const { backups, errors } = await verifyAll({ ...keysOf(options), path }).catch((thrown: unknown) => {
    throw publicError(thrown, nowhere);
  });
  return { backups: backups.map(publicVerdict), errors: errors.map((error) => detailsOf(error, nowhere)) };
}

function keysOf(
  options: VerifyBackupsOptions,
): Pick<VerifyOptions, 'requiresKey' | 'identityFile' | 'passphrase'> {
  const { identityFile, passphrase } = options;
  return {
    identityFile,
    passphrase: passphraseOf(options),
    requiresKey: (identityFile ?? passphrase) !== undefined,
  };
}

/** Brings back what is lost: the cluster if no server has its data, its empty machines, and the volumes whose data is gone. */
export function restoreBackup(cluster: Cluster, options: RestoreBackupOptions): Promise<RestoreBackupResult> {
  const types: OptionTypes<RestoreBackupOptions> = {
    ...resetTypes,
    path: ['a string'],
    gone: 'a list of strings',
    claims: 'a list of strings',
    passphrase: 'a string',
    identityFile: 'a string',
    allowOlderCommit: 'a boolean',
    refuseOlderCommit: 'a boolean',
  };
  return operate('restoreBackup', cluster, options, types, async (loaded, context) => {
    const { passphrase: _passphrase, ...rest } = options;
    const outcome = await restoreFrom(loaded, { ...rest, ...keysOf(options) }, context);
    const { snapshot, joined = [], volumes = [] } = outcome.restored ?? {};
    const wasReset = snapshot !== undefined;
    return { ...resultOf(outcome), wasReset, joinedHosts: joined, volumes, tokenFile: snapshot?.tokenFile };
  });
}

/** Undoes an upgrade: installs `k3s_version`, and restores the snapshot from before the cluster left it. All later changes are lost. */
export function rollback(cluster: Cluster, options: RollbackOptions): Promise<RollbackResult> {
  const types: OptionTypes<RollbackOptions> = {
    ...restoreTypes,
    snapshot: 'a string',
    datastoreRestored: 'a boolean',
    acceptUnavailable: 'a boolean',
    allowOlderCommit: 'a boolean',
    refuseOlderCommit: 'a boolean',
  };
  return operate('rollback', cluster, options, types, async (loaded, context) => {
    const outcome = await rollBackCluster(loaded, { ...options, passphrase: passphraseOf(options) }, context);
    return { ...restoreResultOf(outcome), undoVersion: outcome.undoVersion };
  });
}

/** Continues with the newest intact data on a server, after a lost quorum or new addresses, and lets the other servers join again. */
export function recover(cluster: Cluster, options: RecoverOptions): Promise<RecoverResult> {
  const types: OptionTypes<RecoverOptions> = {
    ...resetTypes,
    gone: 'a list of strings',
    from: 'a string',
    allowOlderCommit: 'a boolean',
    refuseOlderCommit: 'a boolean',
  };
  return operate('recover', cluster, options, types, async (loaded, context) => {
    const outcome = await recoverCluster(loaded, options, context);
    const { source, snapshot, skippedHosts = [] } = outcome.recovered ?? {};
    return { ...resultOf(outcome), source, snapshot, skippedHosts, ...outcome.edits };
  });
}

function passphraseOf({ passphrase }: Pick<RestoreOptions, 'passphrase'>): () => Promise<Secret | undefined> {
  return async () => (passphrase === undefined ? undefined : new Secret(passphrase));
}

function restoreResultOf(outcome: RestoreOutcome): RestoreResult {
  const { undoSnapshot, skippedHosts = [], tokenFile } = outcome.restored ?? {};
  return { ...resultOf(outcome), undoSnapshot, skippedHosts, tokenFile };
}

/** Moves the local volumes of nodes, drains them, deletes them from the cluster and uninstalls k3s. Take them out of the inventory afterwards, or `apply` adds them again. */
export function removeNodes(cluster: Cluster, options: RemoveOptions): Promise<Result> {
  const types: OptionTypes<RemoveOptions> = {
    confirm: ['a function'],
    hosts: ['a list of at least one string'],
    gone: 'a boolean',
    volumesTo: 'a string',
    deleteVolumes: 'a boolean',
    clusterName: 'a string',
  };
  return operate('removeNodes', cluster, options, types, async (loaded, context) =>
    resultOf(await remove(loaded, options, context)),
  );
}

/** Removes k3s and all data of the cluster from its hosts. */
export function reset(cluster: Cluster, options: ResetOptions): Promise<Result> {
  return operate(
    'reset',
    cluster,
    options,
    { ...resetTypes, keepVolumes: 'a boolean' },
    async (loaded, context) => resultOf(await resetCluster(loaded, options, context)),
  );
}

/** Checks the arguments first, so that no unknown option reaches an operation. */
async function operate<Options extends OperationOptions, Value>(
  name: string,
  cluster: Cluster,
  options: Options,
  types: NoInfer<OptionTypes<Options>>,
  operation: (loaded: LoadedCluster, context: OperationContext) => Promise<Value>,
): Promise<Value> {
  const loaded = checked(() => {
    checkOptions(name, options, types);
    const found = loadedClusters.get(cluster);
    if (found !== undefined) return found;
    throw usageError(clusterNotLoaded({ call: name }));
  });
  return call(loaded.options, options, (context) => operation(loaded, context));
}

/** For checks of arguments, which quote no values. */
function checked<Value>(check: () => Value): Value {
  try {
    return check();
  } catch (thrown) {
    throw publicError(thrown, { sources: [], redactor: new Redactor() });
  }
}

function resultOf(outcome: RunOutcome): Result {
  return { changed: requireSuccess(outcome).status === 'changed' };
}

import { basename, join, resolve } from 'node:path';
import { asFleetErrors, FleetError, FleetErrors } from '../../core/errors.ts';
import { count, nameList } from '../../core/wording.ts';
import { admit } from '../operation/admit.ts';
import { note, type OperationContext, warn } from '../operation/context.ts';
import { type LoadedCluster, refuseLimit } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import type { RunOutcome } from '../operation/run.ts';
import { deleteSnapshot } from '../snapshots/delete.ts';
import { downloadSnapshot } from '../snapshots/download.ts';
import { noApiReady, snapshotDamaged, snapshotNotListed } from '../snapshots/error-codes.ts';
import { snapshotsOn } from '../snapshots/list.ts';
import { isSqliteSnapshot } from '../snapshots/rules/sqlite-snapshot.ts';
import { saveSnapshot } from '../snapshots/save.ts';
import { sealFrom, type TokenKeys } from '../snapshots/sealed-token.ts';
import {
  hasExternalDatastore,
  queryServers,
  readyServer,
  type ServerState,
  type ServerStates,
} from '../snapshots/server-states.ts';
import { recordBackup } from '../status/last-backup.ts';
import { backupIncomplete, databaseLeftOut, noKeyForBackup, snapshotLeft } from './error-codes.ts';
import { type Backup, findBackups } from './folder.ts';
import { type BackupIndex, backupFormat } from './format.ts';
import { NewFolder } from './new-folder.ts';
import { quietly } from './quietly.ts';
import { deleteBackup, isAsWritten, retentionOf } from './retention.ts';
import { previewVolumes, saveVolumes } from './save-volumes.ts';
import { folderNameOf, surveyCluster } from './survey.ts';

export interface SaveOptions extends PlaybookOptions, TokenKeys {
  /** It gets a directory for each cluster. */
  readonly directory: string;
  /** How many complete backups stay. Default: all. */
  readonly keep?: number;
}

export interface SaveOutcome extends RunOutcome {
  /** Absent after a dry run. */
  readonly backup?: Backup;
}

/** No other snapshot has it, so the next backup can delete one that a killed run has left. */
const snapshotPrefix = 'fleet-backup';

/**
 * Brings a snapshot, its token and the local-path volumes to the control node.
 * @throws FleetErrors ending with BACKUP_INCOMPLETE if the backup is written, and lacks a volume
 */
export async function saveBackup(
  loaded: LoadedCluster,
  options: SaveOptions,
  context: OperationContext,
): Promise<SaveOutcome> {
  refuseLimit(loaded, { operation: 'backup' });
  const keys = await sealFrom(options, noKeyForBackup());
  const states = await queryServers(loaded, context);
  admit('save', states.identity, options.dryRun || hasExternalDatastore(states) ? context : undefined);
  const server = readyServer(states.servers);
  const { cluster: id, generation } = states.identity.shared;
  if (id === undefined) throw new FleetError(noApiReady({ reason: 'it has not named its cluster' }));
  const cluster = { name: folderNameOf(loaded), id, generation };
  const parent = resolve(options.directory, cluster.name);
  if (hasExternalDatastore(states)) warn(context, databaseLeftOut());
  if (options.dryRun)
    return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
      const errors = previewVolumes(loaded, await surveyCluster(loaded, query, server.host.name), context);
      note(context, `The backup would be written to ${parent}.`);
      FleetErrors.throwIfAny(errors);
      return { status: 'would-change', errors: [], plan: [] };
    });

  const folder = new NewFolder(parent, keys);
  try {
    await folder.removeOthers();
    const createdAt = new Date().toISOString();
    const data = hasExternalDatastore(states)
      ? await fetchToken(server, folder)
      : await fetchSnapshot(loaded, states, folder, options, context);
    const { backup, errors, existing } = await withHostQueries(
      loaded,
      context,
      { asRoot: true },
      async (query) => {
        // After the snapshot, so that none of its volumes is missed.
        const saving = {
          query,
          server: server.host.name,
          folder,
          hasPassphrase: keys.passphrase !== undefined,
        };
        const { errors, existing, ...content } = await saveVolumes(loaded, saving, context);
        context.signal.throwIfAborted();
        const backup = await folder.finish({ format: backupFormat, createdAt, cluster, ...data, ...content });
        if (errors.length === 0) await recordBackup(loaded, query, backup, context);
        return { backup, errors, existing };
      },
    );
    if (errors.length > 0) FleetErrors.throwIfAny([...errors, new FleetError(backupIncomplete(backup))]);
    if (options.keep !== undefined) await deleteOlder(backup, options.keep, existing, context);
    return { status: 'changed', errors: [], plan: [], backup };
  } finally {
    await folder.discard();
  }
}

type ClusterData = Pick<BackupIndex, 'snapshot' | 'token'>;

/** The token decrypts the CAs in an external database. */
async function fetchToken({ data }: ServerState, folder: NewFolder): Promise<ClusterData> {
  if (data?.token === undefined) throw new FleetError(noApiReady({ reason: 'its token cannot be read' }));
  return { token: await folder.addToken('token.age', data.token) };
}

async function fetchSnapshot(
  loaded: LoadedCluster,
  { servers }: ServerStates,
  folder: NewFolder,
  options: SaveOptions,
  context: OperationContext,
): Promise<ClusterData> {
  const { recipients, passphrase, forks } = options;
  const left = snapshotsOn(servers).filter(({ name }) => name.startsWith(`${snapshotPrefix}-`));
  for (const name of new Set(left.map(({ name }) => name))) await removeSnapshot(loaded, name, context);
  const { snapshot } = await quietly(context, (quiet) =>
    saveSnapshot(loaded, { forks, name: snapshotPrefix }, quiet),
  );
  if (snapshot === undefined) throw new FleetError(snapshotNotListed());
  const { name } = snapshot;
  try {
    const download = { name, directory: folder.path, recipients, passphrase };
    const { path, tokenFile, isDamaged } = await downloadSnapshot(loaded, download, context);
    if (isDamaged)
      throw new FleetError(snapshotDamaged({ snapshot: name, isSqlite: isSqliteSnapshot(name) }));
    if (tokenFile === undefined) throw new FleetError(noApiReady({ reason: 'its token cannot be read' }));
    note(context, `${snapshot.host}: saved the snapshot and its token`);
    return {
      snapshot: await folder.describe(basename(path)),
      token: await folder.describe(basename(tokenFile)),
    };
  } finally {
    await removeSnapshot(loaded, name, context);
  }
}

/** Also after Ctrl-C. A failure costs only space on the server. */
async function removeSnapshot(loaded: LoadedCluster, name: string, context: OperationContext): Promise<void> {
  const silent = { ...context, emit: () => {}, signal: new AbortController().signal };
  const [error] = await deleteSnapshot(loaded, { name, approved: true }, silent).then(
    ({ errors }) => errors,
    asFleetErrors,
  );
  if (error !== undefined) warn(context, snapshotLeft({ name, reason: error.message }));
}

/** Another cluster may have had the same name. Its backups stay. */
async function deleteOlder(
  newest: Backup,
  keep: number,
  existing: ReadonlySet<string>,
  context: OperationContext,
): Promise<void> {
  const others = findBackups(join(newest.path, '..')).backups.filter(
    (one) => one.cluster.id === newest.cluster.id && one.name !== newest.name && isAsWritten(one),
  );
  // First, whatever the clock has said.
  const { expired, held } = retentionOf([newest, ...others], keep, existing);
  for (const backup of expired) await deleteBackup(backup);
  if (expired.length > 0) note(context, `Deleted ${count(expired.length, 'older backup')}.`);
  for (const { backup, claims } of held)
    note(
      context,
      `Kept ${backup.path}: it has the last copy of ${nameList(claims)}, or the last from before a change of its node or volume.`,
    );
}

import { basename, resolve } from 'node:path';
import { asFleetErrors, FleetError, FleetErrors } from '../../core/errors.ts';
import { admit } from '../operation/admit.ts';
import { note, type OperationContext, unlessAborted, warn } from '../operation/context.ts';
import { type LoadedCluster, refuseLimit } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import type { RunOutcome } from '../operation/run.ts';
import type { EncryptionKeys } from '../snapshots/age-thread/messages.ts';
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
import { exclusionOf } from '../volumes/disks.ts';
import { backupIncomplete, databaseLeftOut, noKeyForBackup, snapshotLeft } from './error-codes.ts';
import { expire, planExpiry } from './expire.ts';
import type { Backup } from './folder.ts';
import { type BackupIndex, backupFormat } from './format.ts';
import { NewFolder } from './new-folder.ts';
import { quietly } from './quietly.ts';
import { type Directories, directoriesIn, recordBackup, recordDirectories } from './record.ts';
import { previewVolumes, saveVolumes } from './save-volumes.ts';
import { folderNameOf, surveyCluster } from './survey.ts';
import { type Recording, requireTarget } from './targets.ts';
import { inTurn, type Turn } from './turn.ts';

export interface SaveOptions extends PlaybookOptions, TokenKeys {
  /** It gets a directory for each cluster. */
  readonly directory: string;
  /** How many backups stay whole. Default: all. */
  readonly keep?: number;
  /** `namespace/name` of the claims to save although they have begun anew. */
  readonly claims?: readonly string[];
  /** Begins anew in a directory whose backups are gone. */
  readonly init?: boolean;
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
  if (options.dryRun) return preview(loaded, options, context);
  let begun: Begun | undefined;
  try {
    return await inTurn(loaded, context, async (turn) => {
      begun = await turn.despiteRuns(() => begin(loaded, { options, keys, turn }, context));
      const saving = { ...begun, options, keys, turn };
      return unlessAborted(context.signal, () => finish(loaded, saving, context));
    });
  } finally {
    // After the connections have ended, so that nothing writes to it.
    await begun?.folder.discard();
  }
}

interface Source {
  readonly states: ServerStates;
  /** Its API answers. */
  readonly server: ServerState;
  readonly cluster: BackupIndex['cluster'];
  /** The directory of the cluster's backups. */
  readonly parent: string;
  /** Those of the cluster in it, newest first. */
  readonly earlier: readonly Backup[];
}

/** Changes nothing. @throws FleetError if the cluster cannot be saved now, or not there */
async function sourceOf(
  loaded: LoadedCluster,
  options: SaveOptions,
  context: OperationContext,
): Promise<Source> {
  const states = await queryServers(loaded, context);
  admit('save', states.identity, options.dryRun || hasExternalDatastore(states) ? context : undefined);
  const server = readyServer(states.servers);
  const { cluster: id, generation } = states.identity.shared;
  if (id === undefined) throw new FleetError(noApiReady({ reason: 'it has not named its cluster' }));
  const cluster = { name: folderNameOf(loaded), id, generation };
  const parent = resolve(options.directory, cluster.name);
  const reachable = states.servers.flatMap(({ host, failed }) => (failed === undefined ? host : []));
  const target = { cluster: id, directory: parent, init: options.init === true };
  const earlier = await requireTarget(loaded, reachable, target, context);
  if (hasExternalDatastore(states)) warn(context, databaseLeftOut());
  return { states, server, cluster, parent, earlier };
}

async function preview(
  loaded: LoadedCluster,
  options: SaveOptions,
  context: OperationContext,
): Promise<SaveOutcome> {
  const { server, parent, earlier } = await sourceOf(loaded, options, context);
  const survey = await withHostQueries(loaded, context, { asRoot: true }, (query) =>
    surveyCluster(loaded, query, server.host.name, earlier),
  );
  const errors = previewVolumes(loaded, survey, options.claims ?? [], context);
  note(context, `The backup would be written to ${parent}.`);
  FleetErrors.throwIfAny(errors);
  return { status: 'would-change', errors: [], plan: [] };
}

interface Saving {
  readonly options: SaveOptions;
  readonly keys: EncryptionKeys;
  readonly turn: Turn;
}

interface Begun extends Source {
  readonly folder: NewFolder;
  readonly data: ClusterData & Pick<BackupIndex, 'createdAt'>;
}

/** Saves the snapshot and its token. Leaves nothing if it fails. */
async function begin(
  loaded: LoadedCluster,
  { options, keys, turn }: Saving,
  context: OperationContext,
): Promise<Begun> {
  const source = await sourceOf(loaded, options, context);
  const { states, server, cluster, parent } = source;
  // No server may have answered before.
  await turn.take();
  const folder = new NewFolder(parent, cluster.id, turn.runId, keys);
  try {
    await folder.removeOthers();
    const createdAt = new Date().toISOString();
    const data = hasExternalDatastore(states)
      ? await fetchToken(server, folder)
      : await fetchSnapshot(loaded, states, folder, options, context);
    return { ...source, folder, data: { createdAt, ...data } };
  } catch (error) {
    await folder.discard();
    throw error;
  }
}

/** Saves the volumes after the snapshot, so that none of its volumes is missed. Older backups go only when this one is on the disk. */
async function finish(
  loaded: LoadedCluster,
  { options, keys, turn, cluster, parent, earlier, folder, data, ...begun }: Saving & Begun,
  context: OperationContext,
): Promise<SaveOutcome> {
  const [{ query }, server] = [turn, begun.server.host.name];
  // The snapshot has taken its time.
  query.refresh();
  const survey = await turn.despiteRuns(() => surveyCluster(loaded, query, server, earlier));
  const hasPassphrase = keys.passphrase !== undefined;
  const saving = { query, server, survey, turn, folder, hasPassphrase, accepted: options.claims ?? [] };
  const { errors, existing, ...content } = await saveVolumes(loaded, saving, context);
  const index = { format: backupFormat, cluster, ...data, ...content };
  const { keep } = options;
  const isExcluded = exclusionOf(loaded);
  const retention =
    keep === undefined ? undefined : await planExpiry(parent, index, { keep, existing, isExcluded }, context);
  await turn.confirm();
  context.signal.throwIfAborted();
  const backup = await folder.finish({ ...index, holds: retention?.holds });
  const wanted = survey.volumes.flatMap(({ name, claim }) => (isExcluded(claim) ? [] : name));
  const update = (present: Directories): Directories => {
    const all = Object.entries({ ...directoriesIn(earlier), ...present, ...directoriesIn([backup]) });
    return Object.fromEntries(all.filter(([name]) => wanted.includes(name)));
  };
  const recording: Recording = {
    query,
    run: (host, script) => query.session(host).runScript(script, 60_000),
  };
  await Promise.all([
    recordBackup(loaded, recording, backup, context),
    recordDirectories(loaded, recording, update, context),
  ]);
  const undeleted = retention === undefined ? [] : await expire(retention, context);
  const incomplete = errors.length === 0 ? [] : [new FleetError(backupIncomplete(backup))];
  FleetErrors.throwIfAny([...undeleted, ...errors, ...incomplete]);
  return { status: 'changed', errors: [], plan: [], backup };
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

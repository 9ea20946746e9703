import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { Type } from '@sinclair/typebox';
import { FleetError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { serverNote } from '../facts/server-notes.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { type HostQueries, queryHosts } from '../operation/query-hosts.ts';
import { type RunScript, readNotes, writeNote } from '../operation/server-notes.ts';
import { initNotNeeded, targetEmptied } from './error-codes.ts';
import { type Backup, findBackups } from './folder.ts';
import { backupRecord, thisMachine } from './last-backup.ts';

/** The servers know where each control node has saved, so that a disk that is not mounted does not get its backups on the system disk. */

export const knownTargets = serverNote(
  'backup-targets',
  Type.Object({
    format: Type.Integer({ enum: [1] }),
    /** The latest first. `cluster` is its ID, and `directory` is that of its backups. */
    targets: Type.Array(
      Type.Object({ cluster: Type.String(), machine: Type.String(), directory: Type.String() }),
    ),
  }),
);

/** A container has another name in each run. */
const mostTargets = 100;

interface Target {
  readonly cluster: string;
  readonly directory: string;
}

function isOwn({ cluster, directory }: Target): (other: Target & { readonly machine: string }) => boolean {
  return (other) =>
    other.cluster === cluster && other.directory === directory && other.machine === thisMachine();
}

/**
 * Creates nothing. With `init` the user begins anew there.
 * @returns the backups of the cluster in it, newest first
 * @throws FleetError BACKUP_TARGET_EMPTY
 */
export async function requireTarget(
  loaded: LoadedCluster,
  servers: readonly Host[],
  target: Target & { readonly init: boolean },
  context: OperationContext,
): Promise<readonly Backup[]> {
  const { cluster, directory, init } = target;
  const { backups = [], errors = [] } = existsSync(directory) ? findBackups(directory) : {};
  const own = backups.filter((one) => one.cluster.id === cluster);
  const isEmpty = own.length + errors.length === 0;
  if (init && !isEmpty) warn(context, initNotNeeded({ directory }));
  if (init || !isEmpty) return own;
  const notes = await queryHosts(loaded, context, servers, () => ({
    known: knownTargets,
    last: backupRecord,
  }));
  // The first records of the last backup name no machine, and have no list of targets beside them.
  const wasUsed = notes.some(
    ({ facts: { known, last } }) =>
      known?.targets.some(isOwn(target)) ||
      (last?.machine === undefined && last?.cluster === cluster && dirname(last.path) === directory),
  );
  if (wasUsed) throw new FleetError(targetEmptied({ directory }));
  return own;
}

/** How the notes of the servers are read and written. */
export interface Recording {
  readonly query: HostQueries;
  readonly run: RunScript;
}

/** @returns the reason if no server has taken it */
export async function recordTarget(
  loaded: LoadedCluster,
  { query, run }: Recording,
  target: Target,
): Promise<string | undefined> {
  const known = (await readNotes(loaded, query, knownTargets)).flatMap(({ targets }) => targets);
  const all = [{ ...target, machine: thisMachine() }, ...known];
  const targets = new Map(all.map((one) => [JSON.stringify([one.cluster, one.machine, one.directory]), one]));
  return writeNote(loaded, run, knownTargets, {
    format: 1,
    targets: [...targets.values()].slice(0, mostTargets),
  });
}

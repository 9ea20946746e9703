import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { nameOnServer } from '../../cli/snapshot-kind.ts';
import { usageError } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import type { SeenServer } from './server-states.ts';

/** What is restored, and where. */
export interface RestoreWanted {
  readonly target: SeenServer;
  readonly snapshot: string;
  /** A file of the control node. */
  readonly file: string | undefined;
  readonly stored: boolean;
  readonly stamp: string;
  /** Whether an earlier run began it. */
  readonly goesOn: boolean;
}

/**
 * Finds the snapshot and its server. An interrupted restore of the same snapshot continues on the same server and with the same
 * timestamp.
 * @throws FleetError SNAPSHOT_UNKNOWN
 */
export function wantedRestore(
  given: string | undefined,
  stored: boolean,
  servers: readonly SeenServer[],
  now: Date,
): RestoreWanted {
  if (given === undefined) {
    throw usageError({
      code: 'MISSING_ARGUMENT',
      message: 'which snapshot is to be restored?',
      fix: 'Name it, or a file: fleet snapshot ls shows those on the servers.',
    });
  }
  const file = !stored && existsSync(given) ? resolve(given) : undefined;
  const snapshot = file === undefined ? given : nameOnServer(file, basename(file));
  const candidates =
    file === undefined && !stored
      ? servers.filter(({ snapshots }) => snapshots?.files.some(({ name }) => name === snapshot) === true)
      : [...servers.filter(({ there }) => there?.args !== undefined), ...servers];
  const begun = servers.find(({ restore }) => restore?.pending?.snapshot === snapshot);
  const target = begun ?? candidates[0];
  if (target === undefined) {
    const names = servers.flatMap(({ snapshots }) => snapshots?.files.map(({ name }) => name) ?? []);
    const near = nearest(snapshot, names);
    throw usageError({
      code: 'SNAPSHOT_UNKNOWN',
      message: `${JSON.stringify(given)} is no file here, and no server has a snapshot of that name`,
      fix: near === undefined ? 'See fleet snapshot ls.' : `Did you mean ${near}? See fleet snapshot ls.`,
    });
  }
  const stamp = begun?.restore?.pending?.stamp ?? stampOf(now);
  return { target, snapshot, file, stored, stamp, goesOn: begun !== undefined };
}

/** `20261121-003000`, in UTC. */
function stampOf(now: Date): string {
  return now.toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-');
}

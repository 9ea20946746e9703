import { posix } from 'node:path';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Run } from '../../engine/action.ts';
import type { MoveRecord } from '../facts/cluster-record.ts';
import { writeRecords } from '../node/record-writes.ts';
import type { ClusterIdentity } from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';
import { isUsedFunction } from './facts/directories.ts';
import type { VolumeManifest } from './facts/volume-manifest.ts';
import type { MovedVolume } from './rules/move.ts';
import { flushFunction } from './stream.ts';

/** The actions on the record and the directories of a move. */

/** @returns a function that gives the actions for each next state of the record, in their order; `undefined` closes the move */
export function moveRecorder(
  identity: ClusterIdentity,
  own: string,
): (move: MoveRecord | undefined) => readonly Run[] {
  let latest = identity;
  return (move) => {
    latest = withOperation(latest, { move });
    return writeRecords(latest, own).actions;
  };
}

export function manifestsFor({ volumes }: MoveRecord, end: 'from' | 'to'): readonly VolumeManifest[] {
  return volumes.map((volume) => JSON.parse(volume[end]) as VolumeManifest);
}

type PathOf = (volume: MovedVolume) => string;

export const ownPath: PathOf = ({ path }) => path;

/** Fails for a directory that a pod has mounted, and replaces none. One that has its new name already is left alone. */
export function renameAction(
  what: string,
  host: string,
  volumes: readonly MovedVolume[],
  from: PathOf,
  to: PathOf,
): Run {
  const each = (script: (volume: MovedVolume) => ShellScript): ShellScript => lines(...volumes.map(script));
  return {
    kind: 'run',
    what,
    host,
    danger: 'none',
    script: sh`${isUsedFunction}
${flushFunction}
fail() { echo "$1" >&2; exit 1; }
check() {
  if [ ! -e "$1" ]; then [ -d "$2" ] || fail "$1 does not exist"
  elif [ -e "$2" ]; then fail "$2 exists already"
  elif is_used "$1"; then fail "a pod has mounted $1"; fi
}
${each((volume) => sh`check ${from(volume)} ${to(volume)}`)}
${each((volume) => sh`[ ! -e ${from(volume)} ] || mv ${from(volume)} ${to(volume)} || exit 1`)}
${each((volume) => sh`flush ${posix.dirname(volume.path)} || exit 1`)}`,
  };
}

/** Deleting millions of files takes its time. */
const deletionDeadlineMs = 3_600_000;

export function deleteCopies(what: string, host: string, paths: readonly string[]): Run {
  return {
    kind: 'run',
    what,
    host,
    danger: 'none',
    restartable: true,
    deadlineMs: deletionDeadlineMs,
    script: sh`rm -rf ${paths}`,
  };
}

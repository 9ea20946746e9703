import { posix } from 'node:path';
import type { MovedVolume, MoveEnd } from './move.ts';

/** Volumes that get the content of a backup, and where that keeps their data. */

/** The plain text of a file of the backup. */
export interface Part {
  readonly read: () => AsyncIterable<Buffer>;
  readonly sizeBytes: number;
}

export interface Content {
  readonly isGnu: boolean;
  readonly archive: Part;
  readonly secondPass?: { readonly keep: Part; readonly changes: Part } | undefined;
}

export interface RefilledVolume extends MovedVolume {
  /** Absent if the node has the directory already, and the volume is only bound to it. */
  readonly content?: Content | 'nothing';
  /** The PersistentVolume to create, as JSON text, if its claim has none. */
  readonly blank?: string | undefined;
  /** Where it has been until now, if it gets another directory. */
  readonly former?: { readonly host: string; readonly path: string } | undefined;
  /** The user has named its claim. */
  readonly mayHaveData: boolean;
}

/** Volumes that go together, because pods use them together. */
export interface Refill {
  readonly to: MoveEnd;
  readonly volumes: readonly RefilledVolume[];
  /** `20261121-003000`, the same for the whole run. */
  readonly stamp: string;
}

/** The content, until it is complete. Both names match `pvc-*`, which no uninstallation deletes unasked. */
export function stagedPath({ name, path }: MovedVolume): string {
  return `${posix.dirname(path)}/${name}.fleet-restoring`;
}

/** What the volume had before. fleet never deletes it. */
export function asidePath({ name, path }: MovedVolume, stamp: string): string {
  return `${posix.dirname(path)}/${name}.before-restore-${stamp}`;
}

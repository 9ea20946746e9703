import { type Static, Type } from '@sinclair/typebox';
import { nearest } from '../../core/nearest.ts';
import { savedDirectorySchema } from '../volumes/rules/saved-directory.ts';

/** `backup.json`, the one file of a backup that is not encrypted. docs/backups.md describes the others. */

export const indexName = 'backup.json';

/** Incremented when older versions of fleet would misread a backup. */
export const backupFormat = 1;

/** No name leaves the directory, because `--keep` deletes these files. */
const fileSchema = Type.Object({
  name: Type.String({ pattern: '^[^./\\\\][^/\\\\]*$' }),
  /** Both of the encrypted file, so that they can be checked without the key. */
  sizeBytes: Type.Integer(),
  sha256: Type.String(),
});

const volumeSchema = Type.Object({
  /** Of the PersistentVolume. */
  name: Type.String(),
  /** `namespace/name`; empty for a retained volume without a claim. */
  claim: Type.String(),
  path: Type.String({ pattern: '^/' }),
  node: Type.String(),
  /** Changes when the node is reinstalled, or gets another disk for its volumes. */
  installation: Type.String(),
  /** Absent in the first backups of this format, which have only `installation`. */
  directory: Type.Optional(savedDirectorySchema),
  /** The kubelet creates the directory of such a volume if it is missing. */
  isHostPath: Type.Boolean(),
  isGnu: Type.Boolean(),
  entries: Type.Integer(),
  /** The entries that are no directory. */
  files: Type.Integer(),
  archive: fileSchema,
  /** Only if the volume was written to during the first pass. */
  secondPass: Type.Optional(Type.Object({ keep: fileSchema, changes: fileSchema })),
});

const timeSchema = Type.String({ pattern: '^\\d{4}-\\d\\d-\\d\\dT[\\d:.]+Z$' });

/** How long the last copy of a volume stays after the volume has gone. */
export const heldForDays = 90;

/** The last copy of a volume, which is in an older backup. */
const holdSchema = Type.Object({
  /** The names of that backup and of the PersistentVolume. */
  backup: Type.String(),
  volume: Type.String(),
  /** Absent while the claim exists and has no newer copy. */
  until: Type.Optional(timeSchema),
});

export const indexSchema = Type.Object({
  format: Type.Integer({ enum: [backupFormat] }),
  /** Of its directory. A backup that somebody has renamed is never deleted. */
  name: Type.String(),
  createdAt: timeSchema,
  /** `name` is that of the cluster's directory. The others are as in the cluster record. */
  cluster: Type.Object({ name: Type.String(), id: Type.String(), generation: Type.String() }),
  /** The hosts of the inventory. */
  nodes: Type.Array(Type.Object({ host: Type.String(), node: Type.String() })),
  /** The URLs of the servers, at which a restore on other machines looks for one that still runs. */
  servers: Type.Optional(Type.Array(Type.String())),
  /** Absent with an external database. */
  snapshot: Type.Optional(fileSchema),
  token: fileSchema,
  volumes: Type.Array(volumeSchema),
  /** The claims, or else the PersistentVolumes, that should be in it and are not. */
  failed: Type.Array(Type.String()),
  /** Those that it leaves out on purpose: excluded ones, and those of other storage. */
  leftOut: Type.Array(Type.String()),
  /** Where the local volumes among `failed` and `leftOut` were. Absent in the first backups of this format. */
  unsaved: Type.Optional(
    Type.Array(Type.Pick(volumeSchema, ['name', 'claim', 'path', 'node', 'isHostPath'])),
  ),
  /** What `--keep` has spared when this backup was saved. The next save goes on from it. */
  holds: Type.Optional(Type.Array(holdSchema)),
  /** `--keep` has deleted all but its held volumes. The others are in `failed`, so that no fleet takes it for complete. */
  isExpired: Type.Optional(Type.Boolean()),
});

export type BackupFile = Static<typeof fileSchema>;
export type SavedVolume = Static<typeof volumeSchema>;
export type Hold = Static<typeof holdSchema>;
export type BackupIndex = Static<typeof indexSchema>;

/** The claim, or for a retained volume without one, its PersistentVolume. */
export function labelOf({ claim, name }: Pick<SavedVolume, 'claim' | 'name'>): string {
  return claim || name;
}

export function similarClaim(claim: string, claims: readonly string[]): string | undefined {
  return claims.find((one) => one.endsWith(`/${claim}`)) ?? nearest(claim, claims);
}

export function filesOfVolume({ archive, secondPass }: SavedVolume): readonly BackupFile[] {
  return secondPass === undefined ? [archive] : [archive, secondPass.keep, secondPass.changes];
}

export function filesOf({ snapshot, token, volumes }: BackupIndex): readonly BackupFile[] {
  return [...(snapshot === undefined ? [] : [snapshot]), token, ...volumes.flatMap(filesOfVolume)];
}

export function bytesOf(files: readonly BackupFile[]): number {
  return files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** `2027-01-09T030000Z`: Windows allows no colon. */
export function backupName(at: Date): string {
  return `${at.toISOString().slice(0, 19).replaceAll(':', '')}Z`;
}

export function indexText({ format, name, ...rest }: BackupIndex): string {
  return `${JSON.stringify({ format, name, ...rest }, undefined, 2)}\n`;
}

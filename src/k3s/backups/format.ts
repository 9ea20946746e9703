import { type Static, Type } from '@sinclair/typebox';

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

export const indexSchema = Type.Object({
  format: Type.Integer({ enum: [backupFormat] }),
  /** Of its directory. A backup that somebody has renamed is never deleted. */
  name: Type.String(),
  createdAt: Type.String({ pattern: '^\\d{4}-\\d\\d-\\d\\dT[\\d:.]+Z$' }),
  /** `name` is that of the cluster's directory. The others are as in the cluster record. */
  cluster: Type.Object({ name: Type.String(), id: Type.String(), generation: Type.String() }),
  /** The hosts of the inventory. */
  nodes: Type.Array(Type.Object({ host: Type.String(), node: Type.String() })),
  /** Absent with an external database. */
  snapshot: Type.Optional(fileSchema),
  token: fileSchema,
  volumes: Type.Array(volumeSchema),
  /** The claims, or else the PersistentVolumes, that should be in it and are not. */
  failed: Type.Array(Type.String()),
  /** Those that it leaves out on purpose: excluded ones, and those of other storage. */
  leftOut: Type.Array(Type.String()),
});

export type BackupFile = Static<typeof fileSchema>;
export type SavedVolume = Static<typeof volumeSchema>;
export type BackupIndex = Static<typeof indexSchema>;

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

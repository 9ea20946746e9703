import { type Static, type TUnsafe, Type } from '@sinclair/typebox';

/** The record that every server keeps of its cluster. probes/start-guard.sh reads the fields of `server` too. */

/** Incremented when older versions of fleet would misread the file. */
export const clusterRecordFormat = 1;

/** The generation of a cluster that was never restored. */
export const initialGeneration = 'initial';

/** Literals would make every run compile the schema. */
function oneOf<const Word extends string>(...words: readonly Word[]): TUnsafe<Word> {
  return Type.Unsafe<Word>({ enum: words });
}

const recoverySchema = Type.Object({
  /** The machines that are lost, each with its name in the inventory and that of its Node. */
  gone: Type.Array(
    Type.Object({ host: Type.String(), node: Type.String(), addresses: Type.Array(Type.String()) }),
  ),
  /** The addresses that servers had before. */
  formerAddresses: Type.Array(Type.String()),
  /** The servers whose moved databases can still be the source, newest first. */
  intact: Type.Array(Type.String()),
  /** Agents may have seen data that the cluster no longer has. */
  restartsAgents: Type.Boolean(),
});

const restoreSchema = Type.Object({
  /**
   * - `begun`: the databases may be moved aside.
   * - `restored`: the server `on` has the data of the snapshot, and no server has run since.
   * - `started`: the restored cluster may have accepted writes, and other nodes may be missing.
   */
  phase: oneOf('begun', 'restored', 'started'),
  /** `20261121-003000`, part of the names of moved databases. A restore that supersedes one before its start has the same. */
  stamp: Type.String(),
  snapshot: Type.String(),
  /** The server that restores it. */
  on: Type.String(),
  /** The generation that begins with the phase `started`. */
  generation: Type.String(),
  /** No server had a database, so there is no cluster to go back to. */
  isOnEmpty: Type.Optional(Type.Boolean()),
  /** Only from an earlier marker: k3s has renamed the database of `on`, so fleet cannot put it back. */
  isHalfReset: Type.Optional(Type.Boolean()),
  /**
   * Set by `fleet recover`: the data comes from the server `on`, and `snapshot` is empty. With a quorum it is `started` at once, in the
   * same generation. A fleet that ignores this field undoes or finishes it as any restore.
   */
  recovery: Type.Optional(recoverySchema),
});

export const rollbackSchema = Type.Object({
  format: Type.Integer({ enum: [1] }),
  /** Grows with each write. */
  serial: Type.Integer(),
  /**
   * - `begun`: a node may have a binary that cannot read the datastore. Its restore shows when the snapshot is in place.
   * - `restored`: the user has restored the external database.
   * - `started`: k3s runs on all nodes again. The rollback is no longer open, and stays until the next one replaces it.
   */
  phase: oneOf('begun', 'restored', 'started'),
  /** That of its restore. */
  stamp: Type.String(),
  /** Versions of k3s. They are equal after an abandoned rollback. */
  from: Type.String(),
  to: Type.String(),
  snapshot: Type.Optional(Type.Object({ name: Type.String(), stored: Type.Boolean() })),
  /** The Nodes in the snapshot that had left the cluster when the rollback began. */
  departed: Type.Array(Type.String()),
});

const rotationSchema = Type.Object({
  of: oneOf('token', 'ca', 'encryption-keys'),
  /** `loaded`: the datastore has the new token or CAs. k3s itself tracks the stages of a new encryption key. */
  phase: oneOf('begun', 'loaded'),
  /** The server that makes them. */
  on: Type.String(),
});

const moveEndSchema = Type.Object({ host: Type.String(), node: Type.String() });

/** The local volumes of one pod, on their way from one node to another. Their directories show the rest: see `endOfMove`. */
const moveSchema = Type.Object({
  format: Type.Integer({ enum: [1] }),
  /**
   * - `copying`: the pods may be evicted, and the PersistentVolumes are as they were.
   * - `copied`: the copy is verified. The PersistentVolumes may exist only in this record.
   * - `started`: a pod may have written to the new copy, and has not become ready.
   * - `done`: the pods run on the new copy, and the old one may be partly deleted.
   */
  phase: oneOf('copying', 'copied', 'started', 'done'),
  from: moveEndSchema,
  to: moveEndSchema,
  volumes: Type.Array(
    Type.Object({
      name: Type.String(),
      /** `namespace/name`; empty for a retained volume without a claim. */
      claim: Type.String(),
      path: Type.String(),
      /** The PersistentVolume for each end. As JSON text, because the guard would take a label on its own line for a field. */
      from: Type.String(),
      to: Type.String(),
    }),
  ),
  /** The workloads that must be back before the old copy is deleted: `StatefulSet shop/db`. */
  awaited: Type.Array(Type.String()),
});

/** PersistentVolumes, as JSON text, that are being created again for the nodes that have their directories. */
const bindingSchema = Type.Object({
  format: Type.Integer({ enum: [1] }),
  volumes: Type.Array(Type.String()),
});

/** A move outlasts a restore, which changes no directory. A restore may be part of a rollback, and suspends a rotation until `--back` returns to it. */
const operationSchema = Type.Object({
  restore: Type.Optional(restoreSchema),
  rollback: Type.Optional(rollbackSchema),
  rotation: Type.Optional(rotationSchema),
  move: Type.Optional(moveSchema),
  binding: Type.Optional(bindingSchema),
});

const serverSchema = Type.Object({
  dataDirectory: Type.String(),
  /** The mount point of the file system that had its database. */
  mount: Type.String(),
  hadDatabase: Type.Boolean(),
  /** A restore or a rollback is replacing its data or binary. */
  isHeld: Type.Boolean(),
  /** The name of its etcd member and the sha256 of its server CA, when its API last confirmed the record. */
  member: Type.Optional(Type.String()),
  ca: Type.Optional(Type.String()),
  /** Its etcd members in earlier generations. */
  formerMembers: Type.Array(Type.String()),
});

export const clusterRecordSchema = Type.Object({
  format: Type.Integer({ enum: [clusterRecordFormat] }),
  /** Grows with each change of the fields that all servers share. Within a generation the highest one counts. */
  serial: Type.Integer(),
  /** The UID of the namespace kube-system. Unknown until an API has answered. */
  cluster: Type.Optional(Type.String()),
  datastore: Type.Optional(oneOf('sqlite', 'etcd', 'external')),
  generation: Type.String(),
  /** Newest first. */
  ancestors: Type.Array(Type.String()),
  /** Servers that a restore has left behind, and that have not joined again. */
  gone: Type.Array(Type.String()),
  /** The Nodes that fleet has deleted: see `noteRemoval`. */
  removed: Type.Optional(Type.Array(Type.String())),
  operation: operationSchema,
  server: serverSchema,
});

export type ClusterRecord = Static<typeof clusterRecordSchema>;
/** The fields that all servers of a generation share. */
export type SharedRecord = Omit<ClusterRecord, 'format' | 'server'>;
export type Operation = Static<typeof operationSchema>;
export type RestoreRecord = Static<typeof restoreSchema>;
export type RollbackRecord = Static<typeof rollbackSchema>;
export type MoveRecord = Static<typeof moveSchema>;
export type RotationRecord = Static<typeof rotationSchema>;

export function unfinishedRollback({ rollback }: Operation): RollbackRecord | undefined {
  return rollback?.phase === 'started' ? undefined : rollback;
}

/** Whether the restore is that of the unfinished rollback, and not one that supersedes it. */
export function isRestoreOfRollback(operation: Operation): boolean {
  const { restore } = operation;
  const rollback = unfinishedRollback(operation);
  return (
    restore !== undefined && restore.stamp === rollback?.stamp && restore.snapshot === rollback.snapshot?.name
  );
}

/** Whether the operation is in a phase in which a server that it has stopped must not start. */
export function holdsServers({ restore, rollback }: Operation): boolean {
  return restore === undefined ? rollback?.phase === 'begun' : restore.phase !== 'started';
}

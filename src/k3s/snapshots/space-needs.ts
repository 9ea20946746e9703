import type { K3sNodeView } from '../node/node.ts';
import { fileNeeds, type Needs } from '../node/space.ts';
import { k3sSetting } from '../node/written-settings.ts';

/** The saved file, at most. */
export function snapshotNeeds(isSqlite: boolean, copies: number = 1): Needs {
  return ({ bytesOf }) => [
    {
      use: 'snapshots',
      what: 'the snapshot',
      bytes: copies * (isSqlite ? bytesOf.sqlite : bytesOf.etcd),
      inodes: 6,
    },
  ];
}

/** While it is saved: SQLite is copied, and then archived. The size of a compressed archive is unknown, and not counted. */
export function savingNeeds(node: K3sNodeView, isSqlite: boolean): Needs {
  return snapshotNeeds(isSqlite, isSqlite && k3sSetting(node, 'etcd-snapshot-compress') !== 'true' ? 2 : 1);
}

/** etcd allocates its write-ahead log in advance. Source: `SegmentSizeBytes` in server/storage/wal of etcd. */
const etcdLogBytes = 64_000_000;

/**
 * The least that a server needs beside its old database, which is kept. k3s reads a copy of etcd when it starts.
 * @param sizeBytes of the snapshot, which may be compressed
 */
export function newDatabaseNeeds(kind: 'etcd' | 'sqlite', sizeBytes: number): Needs {
  return ({ bytesOf }) => {
    const bytes = kind === 'sqlite' ? sizeBytes : 2 * sizeBytes + etcdLogBytes - bytesOf.spareLog;
    // The certificates and credentials of a server are about 80 files.
    return [{ use: 'database', what: 'the new database', bytes, inodes: 80 }];
  };
}

/** A rollback leaves one of the unpacked releases, before it restores etcd. */
export const freedByRollback: Needs = (space) => {
  const [, ...others] = space.unpacked.map(({ bytes }) => bytes).toSorted((a, b) => a - b);
  return others.flatMap((bytes) => fileNeeds('programs', 'the new database', -bytes)(space));
};

import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { K3sVersion } from '../rules/version.ts';
import { copiesEtcdLogs, fileNeeds, type Needs } from './space.ts';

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
 * @param release that starts with it. Default: the installed one
 */
export function newDatabaseNeeds(kind: 'etcd' | 'sqlite', sizeBytes: number, release?: K3sVersion): Needs {
  return (space) => {
    // The certificates and credentials of a server are about 80 files.
    const need = { use: 'database', what: 'the new database', bytes: sizeBytes, inodes: 80 } as const;
    if (kind === 'sqlite') return [need];
    const copiesLogs = copiesEtcdLogs(release ?? space.release);
    const bytes = sizeBytes + (copiesLogs ? 2 * etcdLogBytes : etcdLogBytes - space.bytesOf.spareLog);
    return [
      { ...need, bytes },
      { ...need, bytes: copiesLogs ? bytes : sizeBytes, inodes: 0, isTemporary: true },
    ];
  };
}

/** What an upgrade adds besides the release. A directory of `etcd-snapshot-dir` is not measured. */
export function upgradeSnapshotNeeds(node: K3sNodeView): Needs {
  return (space) =>
    node.role === 'server' && k3sSetting(node, 'etcd-snapshot-dir') === undefined
      ? snapshotNeeds(space.bytesOf.etcd === 0)(space)
      : [];
}

/** A rollback leaves one of the unpacked releases, before it restores etcd. */
export const freedByRollback: Needs = (space) => {
  const [, ...others] = space.unpacked.map(({ bytes }) => bytes).toSorted((a, b) => a - b);
  return others.flatMap((bytes) => fileNeeds('programs', 'the new database', -bytes)(space));
};

import { sh } from '../../../core/shell.ts';
import type { ApiFact, Fact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';

/** The file of an etcd snapshot on a server. */
interface SnapshotFile {
  readonly name: string;
  readonly sizeBytes: number;
  /** By the server's clock. */
  readonly at: Date;
}

export interface SnapshotFolder {
  readonly folder: string;
  readonly files: readonly SnapshotFile[];
}

/**
 * The snapshots in a server's snapshot directory, oldest first. Read from disk, because `k3s etcd-snapshot ls` needs the API, which
 * may be down when a snapshot is needed.
 * @see https://docs.k3s.io/cli/etcd-snapshot
 */
export function snapshotFolder(folder: string): Fact<SnapshotFolder> {
  return {
    key: `k3s:snapshots:${folder}`,
    sh: sh`for file in ${folder}/*; do
  if [ -f "$file" ]; then stat -L -c '%Y %s %n' -- "$file"; fi
done; true`,
    parse: ({ stdout }) => ({
      folder,
      files: stdout
        .split('\n')
        .flatMap((line): SnapshotFile[] => {
          const match = /^(\d+) (\d+) .*\/([^/]+)$/.exec(line);
          if (match?.[3] === undefined || /\.(?:tmp|part|part~)$/.test(match[3])) return [];
          return [{ name: match[3], sizeBytes: Number(match[2]), at: new Date(Number(match[1]) * 1000) }];
        })
        .sort((a, b) => a.at.getTime() - b.at.getTime()),
    }),
    volatile: true,
  };
}

/** A snapshot in an object store. */
export interface StoredSnapshot extends SnapshotFile {
  /** `s3://bucket/folder/name`. */
  readonly location: string;
}

type SnapshotObject = ApiObject<
  { readonly snapshotName?: string; readonly location?: string },
  { readonly size?: string | number; readonly creationTime?: string }
>;

/**
 * Snapshots in an object store, from the cluster's own records. Empty if the API does not answer, or before v1.28.4+k3s2, which has no
 * such records.
 * Source: ETCDSnapshotFile objects.
 */
export const storedSnapshots: ApiFact<readonly StoredSnapshot[]> = {
  key: 'k3s:stored-snapshots',
  read: (api) => api.list({ path: apiPath('k3s.cattle.io/v1', 'etcdsnapshotfiles'), pick: storedSnapshotOf }),
  unavailable: () => [],
  volatile: true,
};

function storedSnapshotOf({ spec = {}, status = {} }: SnapshotObject): StoredSnapshot | undefined {
  const { snapshotName: name, location = '' } = spec;
  if (!name || !location.startsWith('s3://')) return undefined;
  return { name, location, sizeBytes: Number(status.size) || 0, at: new Date(status.creationTime ?? '') };
}

import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** An unfinished restore on this server. */
export interface PendingRestore {
  /** `20261121-003000`, part of the names of files that were moved aside. */
  readonly stamp: string;
  readonly snapshot: string;
  /** `reset`: the etcd of this server has the data of the snapshot. */
  readonly phase: 'begun' | 'reset';
  /** No server had data when the restore began, so there is no cluster to roll back to. */
  readonly isOnEmpty?: true;
}

/** The lines of the marker. Older fleet versions write and read only the first three. */
export function markerLines({ stamp, snapshot, phase, isOnEmpty }: PendingRestore): readonly string[] {
  return [stamp, snapshot, phase, ...(isOnEmpty === true ? ['empty'] : [])];
}

export interface RestoreState {
  readonly pending: PendingRestore | undefined;
  /** Stamps of restores that have moved this server's database aside completely. */
  readonly movedAside: readonly string[];
  /** Directories with databases from before a restore, kept by fleet or by k3s. */
  readonly keptFolders: readonly string[];
  /** The move of its database was interrupted. */
  readonly isHalfMoved?: true;
  /** k3s has moved etcd's database aside since the marker was written: a reset runs, or a reboot has ended it. */
  readonly isHalfReset?: true;
}

/** The file that marks an unfinished restore. */
export function restoreMarker(dataFolder: string): string {
  return `${dataFolder}/server/fleet-restore`;
}

/** The directory for the server's database from before a restore. */
export function asideFolder(dataFolder: string, stamp: string): string {
  return `${dataFolder}/server/db-before-restore-${stamp}`;
}

/** Files in `server` that show an unfinished rotation. They belong to the database from before the restore. */
export const rotationFiles = ['fleet-ca-rotation', 'fleet-token-rotation'] as const;

/**
 * Also moved aside, in this order: CAs, credentials, encryption settings and tokens, which all servers of a cluster share. A
 * server gets them when it joins, but k3s refuses to start if its own are newer, as after a rotation since the snapshot. `tls`
 * must be first, because k3s writes some files in `cred` only together with new certificates.
 */
export const sharedBootstrapFiles = [
  'tls',
  'cred',
  'token',
  'node-token',
  'agent-token',
  ...rotationFiles,
] as const;

/** The directory in which the next database is prepared. While it exists, the move is not finished. */
export function nextDatabase(dataFolder: string): string {
  return `${dataFolder}/server/db.fleet-next`;
}

export function restoreState(dataFolder: string): Fact<RestoreState> {
  return {
    key: `k3s:restore:${dataFolder}`,
    sh: sh`if [ -e ${restoreMarker(dataFolder)} ]; then sed 's/^/marker /' ${restoreMarker(dataFolder)}; stat -c 'written %Y' ${restoreMarker(dataFolder)}; fi
for folder in ${dataFolder}/server/db-before-restore-* ${dataFolder}/server/db/etcd-old-*; do
  if [ -d "$folder" ]; then echo "kept $folder"; fi
done
if [ -d ${nextDatabase(dataFolder)} ]; then echo unfinished; fi
true`,
    parse: ({ stdout }) => {
      const [stamp, snapshot, phase, empty] = linesOf(stdout, 'marker');
      const keptFolders = linesOf(stdout, 'kept');
      const isHalfMoved = /^unfinished$/m.test(stdout);
      const writtenAtS = Number(linesOf(stdout, 'written')[0]);
      const isHalfReset =
        phase !== 'reset' &&
        keptFolders.some((folder) => Number(/etcd-old-(\d+)$/.exec(folder)?.[1]) >= writtenAtS);
      return {
        pending:
          stamp === undefined || snapshot === undefined
            ? undefined
            : {
                stamp,
                snapshot,
                phase: phase === 'reset' ? 'reset' : 'begun',
                ...(empty === 'empty' ? { isOnEmpty: true } : {}),
              },
        movedAside: isHalfMoved
          ? []
          : keptFolders.flatMap((folder) => /\/db-before-restore-([\d-]+)$/.exec(folder)?.[1] ?? []),
        keptFolders,
        ...(isHalfReset ? { isHalfReset } : {}),
        ...(isHalfMoved ? { isHalfMoved } : {}),
      };
    },
  };
}

import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** The data that restores have moved on this server. */
export interface RestoreState {
  /** Stamps of restores that have moved this server's database aside completely. */
  readonly movedAside: readonly string[];
  /** Directories with databases from before a restore, kept by fleet or by k3s. */
  readonly keptFolders: readonly string[];
  /** The move of its database was interrupted. */
  readonly isHalfMoved?: true;
  /** A database or credentials are in their usual place. */
  readonly hasData: boolean;
}

/** The directory for the server's database from before a restore. */
export function asideFolder(dataFolder: string, stamp: string): string {
  return `${dataFolder}/server/db-before-restore-${stamp}`;
}

/**
 * CAs, credentials, encryption settings and tokens, which all servers of a cluster share. A server gets them when it joins, but k3s
 * refuses to start if its own are newer, as after a rotation since the snapshot. `tls` must be moved first, because k3s writes some
 * files in `cred` only together with new certificates.
 */
export const credentialFiles = ['tls', 'cred', 'token', 'node-token', 'agent-token'] as const;

/** Moved aside with the database, in this order. The files of an unfinished rotation belong to that database too. */
export const sharedBootstrapFiles = [
  ...credentialFiles,
  'fleet-ca-rotation',
  'fleet-token-rotation',
] as const;

/** The directory in which the next database is prepared. While it exists, the move is not finished. */
export function nextDatabase(dataFolder: string): string {
  return `${dataFolder}/server/db.fleet-next`;
}

export function restoreState(dataFolder: string): Fact<RestoreState> {
  return {
    key: `k3s:restore:${dataFolder}`,
    sh: sh`server=${dataFolder}/server
for folder in "$server"/db-before-restore-* "$server"/db-discarded-* "$server"/db/etcd-old-*; do
  if [ -d "$folder" ]; then echo "kept $folder"; fi
done
for file in db/etcd/member/wal db/state.db tls/server-ca.crt cred/passwd token; do
  if [ -e "$server/$file" ] && { [ ! -d "$server/$file" ] || [ -n "$(ls -A "$server/$file")" ]; }; then echo "has $file"; fi
done
if [ -d ${nextDatabase(dataFolder)} ]; then echo unfinished; fi
true`,
    parse: ({ stdout }) => {
      const keptFolders = linesOf(stdout, 'kept');
      const isHalfMoved = /^unfinished$/m.test(stdout);
      return {
        movedAside: isHalfMoved
          ? []
          : keptFolders.flatMap((folder) => /\/db-before-restore-([\d-]+)$/.exec(folder)?.[1] ?? []),
        keptFolders,
        hasData: linesOf(stdout, 'has').length > 0,
        ...(isHalfMoved ? { isHalfMoved } : {}),
      };
    },
  };
}

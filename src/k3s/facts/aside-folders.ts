/** Where a restore moves the data of a server, and which files it moves. */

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

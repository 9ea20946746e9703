/** etcd snapshots have no suffix, or `.zip`. */
export function sqliteSuffix(isCompressed: boolean): string {
  return isCompressed ? '.sqlite.tar.gz' : '.sqlite.tar';
}

export function isSqliteSnapshot(name: string): boolean {
  return /\.sqlite\.tar(?:\.gz)?$/.test(name);
}

import { posix } from 'node:path';
import { type ShellScript, sh } from '../../core/shell.ts';

/** How k3s finds a snapshot, and what surrounds its start for that. */
export interface SnapshotPath {
  /** As k3s takes it: a complete path, or the name in the object store. */
  readonly path: string;
  readonly before: ShellScript;
  readonly after: ShellScript;
}

/**
 * k3s looks for a compressed snapshot below its snapshot folder even if the path is complete, and unpacks it there. For that time the
 * folder has a link that leads back to the root's folder, and the snapshot another name, so that no other file is overwritten.
 * Source: `Restore` and `decompressSnapshot` in pkg/etcd of k3s.
 */
export function snapshotPath(snapshot: string, stored: boolean, folder: string): SnapshotPath {
  const path = stored ? snapshot : posix.join(folder, snapshot);
  if (!snapshot.endsWith('.zip')) return { path, before: sh`:`, after: sh`:` };
  const top = folder.split('/')[1] ?? '';
  const link = posix.join(folder, top);
  const unpacked = posix.join(folder, stored ? snapshot.slice(0, -'.zip'.length) : '.fleet-restore');
  const alias = `${unpacked}.zip`;
  return {
    path: stored ? path : alias,
    before: sh`mkdir -p ${folder}; ln -sfn ${`/${top}`} ${link}
${stored ? sh`[ ! -e ${unpacked} ] || keep=yes` : sh`ln -sfn ${snapshot} ${alias}`}`,
    after: sh`rm -f ${link}
${stored ? sh`[ "\${keep-}" = yes ] || rm -f ${unpacked}` : sh`rm -f ${alias} ${unpacked}`}`,
  };
}

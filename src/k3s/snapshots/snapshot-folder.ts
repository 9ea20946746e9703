import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { effectiveSetting } from '../rules/effective-setting.ts';

/** @see https://docs.k3s.io/cli/etcd-snapshot */
export function snapshotFolderOf(node: K3sNodeView): string {
  return k3sSetting(node, 'etcd-snapshot-dir') ?? `${node.settings.k3sServerLocation}/server/db/snapshots`;
}

/** Whether k3s also sends snapshots to an object store. */
export function usesObjectStore(node: K3sNodeView): boolean {
  return k3sSetting(node, 'etcd-s3') === 'true';
}

/**
 * Whether `k3s etcd-snapshot` also uses the object store. It reads the config file, but not the flags of the service.
 * fleet does not pass them on, because every user of the host could read the keys among its arguments.
 */
export function commandsUseObjectStore(node: K3sNodeView): boolean {
  return effectiveSetting('etcd-s3', { args: [], env: new Map(), configs: [node.config] }) === 'true';
}

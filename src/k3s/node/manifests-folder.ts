import type { HostView } from '../../engine/step.ts';
import { k3sNode } from './node.ts';

/** The folder whose files a server applies to the cluster. */
export function manifestsFolder(host: HostView): string {
  return `${k3sNode(host).settings.k3sServerLocation}/server/manifests`;
}

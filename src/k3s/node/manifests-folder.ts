import type { HostView } from '../../engine/step.ts';
import { k3sNode } from '../node-view/node.ts';

/** The auto-deploy directory: a server applies its files to the cluster. */
export function manifestsFolder(host: HostView): string {
  return `${k3sNode(host).settings.k3sServerLocation}/server/manifests`;
}

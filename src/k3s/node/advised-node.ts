import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { AdvisedNode } from '../rules/recovery-advice.ts';

/** @param name the name of its Node */
export function advisedNode(node: K3sNodeView, name?: string): AdvisedNode {
  return {
    host: node.host,
    name,
    otherMembers: node.servers.filter(
      (server) => server !== node.host && k3sSetting(node.peer(server), 'disable-etcd') !== 'true',
    ),
    setting: (key) => k3sSetting(node, key),
  };
}

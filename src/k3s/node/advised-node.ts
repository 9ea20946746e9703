import type { AdvisedNode, Member } from '../rules/recovery-advice.ts';
import type { K3sNodeView } from './node-view.ts';
import { k3sSetting } from './written-settings.ts';

/** @param name the name of its Node */
export function advisedNode(node: K3sNodeView, name?: string): AdvisedNode {
  return {
    host: node.host,
    name,
    dataFolder: node.settings.k3sServerLocation,
    otherMembers: node.servers
      .filter((server) => server !== node.host)
      .map(node.peer)
      .filter((server) => k3sSetting(server, 'disable-etcd') !== 'true')
      .map(memberOf),
    setting: (key) => k3sSetting(node, key),
  };
}

export function memberOf({ host, extraArgs }: K3sNodeView): Member {
  return { host, hasExtraArgs: extraArgs.length > 0 };
}

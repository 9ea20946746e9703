import { hasMemberData, hasSqliteFiles, type ServerData } from '../facts/server-data.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { holdsEtcd } from './readiness.ts';

/**
 * Whether a server that is to run etcd has no database that k3s would use. After a refused join it still has certificates and a
 * token, like a server with an external database.
 */
export function lacksMemberData(node: K3sNodeView, data: ServerData): boolean {
  return holdsEtcd(node) && !node.externalDatastore && !hasSqliteFiles(data) && !hasMemberData(data);
}

/**
 * Whether k3s would start an empty cluster beside that of the other servers. It would have the same CA, so agents and kubectl
 * would accept it. Source: `Start` in pkg/etcd of k3s.
 */
export function createsSecondCluster(node: K3sNodeView, data: ServerData, settings: SettingSources): boolean {
  return (
    node.servers.length > 1 &&
    lacksMemberData(node, data) &&
    ['server', 'datastore-endpoint'].every((key) => effectiveSetting(key, settings) === undefined)
  );
}

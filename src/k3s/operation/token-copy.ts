import { getsOwnToken } from '../node/agent-token.ts';
import { writtenTokens } from '../node/written-token.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { type OperationContext, warn } from './context.ts';
import { tokenOnlyOnServers } from './error-codes.ts';
import { type LoadedCluster, nodeViewOf } from './loaded-cluster.ts';

/** Data outside the servers outlives them, but is useless without the server token. */
export function warnIfTokenHasNoCopy(loaded: LoadedCluster, context: OperationContext): void {
  const { servers, agents } = loaded.cluster();
  const nodes = servers.map((host) => nodeViewOf(loaded, host));
  const keeper = nodes.find((node) => node.externalDatastore || k3sSetting(node, 'etcd-s3') === 'true');
  if (keeper === undefined) return;
  const isInInventory = nodes.some(
    (node) => node.settings.token !== undefined || writtenTokens(node, undefined).length > 0,
  );
  const isOnAgent =
    ['agent-token', 'agent-token-file'].every((name) => k3sSetting(keeper, name) === undefined) &&
    agents.some((host) => !getsOwnToken(nodeViewOf(loaded, host)));
  if (isInInventory || isOnAgent) return;
  const { externalDatastore: isDatabase, host: server, settings } = keeper;
  warn(
    context,
    tokenOnlyOnServers({ isDatabase, server, path: `${settings.k3sServerLocation}/server/token` }),
  );
}

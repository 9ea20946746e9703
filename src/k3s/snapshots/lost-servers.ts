import { Secret } from '../../core/secret.ts';
import { installation } from '../facts/installation.ts';
import { k3sSetting } from '../node/written-settings.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import type { ClusterIdentity } from '../planner/cluster-identity.ts';
import type { ServerState } from './server-states.ts';

/** Whether no server has data of the cluster, or had none when the unfinished restore began. */
export function areAllLost({ servers, shared }: ClusterIdentity): boolean {
  const { restore } = shared.operation;
  if (restore !== undefined && restore.phase !== 'started') return restore.isOnEmpty === true;
  return servers.every(({ database }) => database === undefined);
}

/** The token of a cluster that has lost its servers: from the inventory, else from an agent that joined with it. */
export async function survivingToken(
  loaded: LoadedCluster,
  { node }: ServerState,
  context: OperationContext,
): Promise<Secret | undefined> {
  const { token, isTokenForNew } = node.settings;
  if (token !== undefined && !isTokenForNew) return token;
  const written = k3sSetting(node, 'token');
  if (written !== undefined) return new Secret(written);
  const agents = await queryHosts(loaded, context, loaded.cluster().agents, (host) => ({
    installed: installation('agent', nodeViewOf(loaded, host).settings.systemdDir),
  }));
  const held = agents.flatMap(({ facts }) => facts.installed?.env.get('K3S_TOKEN') ?? []);
  // An agent token has the user `node`, and cannot decrypt a snapshot.
  return held.find((one) => !/^K10[0-9a-f]{64}::(?!server:)/.test(one.reveal())) ?? token;
}

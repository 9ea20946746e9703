import { Secret } from '../../core/secrets/secret.ts';
import { installation } from '../facts/installation.ts';
import { tokenFile } from '../node/facts/token-file.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import type { ClusterIdentity } from '../planner/cluster-identity.ts';
import { bootstrapTokenIn } from '../rules/bootstrap-token.ts';
import type { ServerState } from './server-states.ts';

/** Whether no server has a database, or had none when the unfinished restore began. */
export function areServersEmpty({ servers, shared }: ClusterIdentity): boolean {
  const { restore } = shared.operation;
  if (restore !== undefined && restore.phase !== 'started') return restore.isOnEmpty === true;
  return servers.every(({ database }) => database === undefined);
}

/** The possible tokens of a cluster that has lost its servers. An agent that was off during a rotation has an earlier one. */
export async function survivingTokens(
  loaded: LoadedCluster,
  { node }: ServerState,
  context: OperationContext,
): Promise<readonly Secret[]> {
  const { token, isTokenForNew } = node.settings;
  const written = k3sSetting(node, 'token');
  const agents = await queryHosts(loaded, context, loaded.cluster().agents, (host) => ({
    installed: installation('agent', nodeViewOf(loaded, host).settings.systemdDir),
    inFile: tokenFile(nodeViewOf(loaded, host)),
  }));
  const held = agents.flatMap(({ facts }) => facts.inFile ?? facts.installed?.env.get('K3S_TOKEN') ?? []);
  // Neither an agent token, which has the user `node`, nor a bootstrap token can decrypt a snapshot.
  const ofAgents = held.filter(
    (one) => !/^K10[0-9a-f]{64}::(?!server:)/.test(one.reveal()) && !bootstrapTokenIn(one),
  );
  const others = [...(written === undefined ? [] : [new Secret(written)]), ...ofAgents];
  return token === undefined ? others : isTokenForNew ? [...others, token] : [token, ...others];
}

import { usageError } from '../../core/errors.ts';
import { Secret } from '../../core/secret.ts';
import { installation } from '../facts/installation.ts';
import { k3sSetting } from '../node/written-settings.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { passwordOf } from '../rules/membership.ts';
import { snapshotTokenUnknown } from './error-codes.ts';
import type { ServerState } from './server-states.ts';

/** Whether no server has data of the cluster, or had none when the unfinished restore began. */
export function areAllLost(servers: readonly ServerState[]): boolean {
  const pending = servers.find(({ restore }) => restore?.pending !== undefined)?.restore?.pending;
  return pending === undefined
    ? servers.every(({ data }) => data?.datastore === 'none')
    : pending.isOnEmpty === true;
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

/**
 * The token for a server without a CA, which accepts only the short form.
 * @throws FleetError NO_TOKEN
 */
export function tokenForEmptyServer(token: Secret | undefined, snapshot: string, server: string): Secret {
  if (token !== undefined) return new Secret(passwordOf(token));
  throw usageError(snapshotTokenUnknown({ snapshot, server }));
}

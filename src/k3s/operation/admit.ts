import { FleetError } from '../../core/errors.ts';
import { serverIdentity } from '../facts/server-identity.ts';
import { type Activity, admission } from '../history/operation-table.ts';
import { type ClusterIdentity, identifyCluster } from '../planner/cluster-identity.ts';
import { type OperationContext, warn } from './context.ts';
import { type LoadedCluster, nodeViewOf } from './loaded-cluster.ts';
import { withOrphans } from './orphans.ts';
import { queryEach, withHostQueries } from './query-hosts.ts';

/** Asks the operation table before an operation has a run, or for one that has none. */

/** @param context receives the warnings; left out where the run that follows reports them @throws FleetError */
export function admit(activity: Activity, identity: ClusterIdentity, context?: OperationContext): void {
  const { refusal, warnings } = admission(activity, identity);
  if (refusal !== undefined) throw new FleetError(refusal);
  if (context !== undefined) for (const warning of warnings) warn(context, warning);
}

export function queryIdentity(loaded: LoadedCluster, context: OperationContext): Promise<ClusterIdentity> {
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const servers = await queryEach(query, loaded.cluster().servers, (host) => ({
      identity: serverIdentity(nodeViewOf(loaded, host).settings),
    }));
    const identity = identifyCluster(new Map(servers.map(({ host, facts }) => [host.name, facts.identity])));
    return withOrphans(loaded, identity, query);
  });
}

import { FleetError, usageError } from '../../core/errors.ts';
import { installation } from '../facts/installation.ts';
import type { Activity } from '../history/operation-table.ts';
import { admit } from '../operation/admit.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, refuseLimit } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { queryServers, refuseWithoutSnapshots, type ServerStates } from '../snapshots/server-states.ts';
import {
  goneHostReachable,
  goneHostUnknown,
  noServerToRestoreOn,
  serversUnreachable,
} from './error-codes.ts';

/** The servers that take part in a restore, and the reachable hosts without k3s, such as reinstalled machines. */
export async function participants(
  loaded: LoadedCluster,
  activity: Activity,
  gone: readonly string[],
  context: OperationContext,
): Promise<{ readonly states: ServerStates; readonly withoutK3s: readonly string[] }> {
  refuseLimit(loaded, { operation: 'restore' });
  const states = presentServers(loaded, await queryServers(loaded, context), gone);
  admit(activity, states.identity);
  refuseWithoutSnapshots(states);
  const nodes = await queryHosts(loaded, context, withoutHosts(loaded, gone).cluster().nodes, (host) => {
    const { role, settings } = nodeViewOf(loaded, host);
    return { installed: installation(role, settings.systemdDir) };
  });
  const withoutK3s = nodes.flatMap(({ host, facts: { installed } }) =>
    installed !== undefined && installed.args === undefined && !installed.otherRole ? host.name : [],
  );
  return { states, withoutK3s };
}

/** The servers that take part. @throws FleetError for an unreachable one that is not in `gone` */
export function presentServers(
  loaded: LoadedCluster,
  { servers: states, identity }: ServerStates,
  gone: readonly string[],
): ServerStates {
  const names = loaded.cluster().nodes.map(({ name }) => name);
  const unknown = gone.find((name) => !names.includes(name));
  if (unknown !== undefined) throw usageError(goneHostUnknown({ host: unknown }));
  const servers = states.filter(({ host }) => !gone.includes(host.name));
  const unreachable = servers.filter(({ failed }) => failed !== undefined);
  const failure = unreachable[0]?.failed;
  if (failure !== undefined)
    throw new FleetError(
      serversUnreachable({ servers: unreachable.map(({ host }) => host.name), reason: failure.message }),
    );
  const reachable = gone.find((name) =>
    states.some(({ host, failed }) => host.name === name && failed === undefined),
  );
  if (reachable !== undefined) throw usageError(goneHostReachable({ host: reachable }));
  if (servers.length === 0) throw usageError(noServerToRestoreOn());
  return { servers, identity };
}

/** The inventory without machines that are gone. */
export function withoutHosts(loaded: LoadedCluster, gone: readonly string[]): LoadedCluster {
  if (gone.length === 0) return loaded;
  const stays = ({ name }: { readonly name: string }): boolean => !gone.includes(name);
  return {
    ...loaded,
    hostsOf: (pattern) => loaded.hostsOf(pattern).filter(stays),
    cluster: () => {
      const cluster = loaded.cluster();
      return {
        ...cluster,
        servers: cluster.servers.filter(stays),
        agents: cluster.agents.filter(stays),
        nodes: cluster.nodes.filter(stays),
      };
    },
  };
}

/** The server whose token the others get after the databases are back. @param preferred in this order */
export function tokenSource({ identity }: ServerStates, preferred: readonly (string | undefined)[]): string {
  const ofCluster = identity.servers.filter(({ record, database }) =>
    record === undefined
      ? database !== undefined
      : record.server.hadDatabase && record.generation === identity.shared.generation,
  );
  const names = ofCluster.map(({ host }) => host);
  return preferred.find((name) => names.includes(name ?? '')) ?? names[0] ?? identity.servers[0]?.host ?? '';
}

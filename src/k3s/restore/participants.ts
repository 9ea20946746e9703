import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { Observation } from './observation.ts';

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
export function tokenSource({ identity }: Observation, preferred: readonly (string | undefined)[]): string {
  const ofCluster = identity.servers.filter(({ record, database }) =>
    record === undefined
      ? database !== undefined
      : record.server.hadDatabase && record.generation === identity.shared.generation,
  );
  const names = ofCluster.map(({ host }) => host);
  return preferred.find((name) => names.includes(name ?? '')) ?? names[0] ?? identity.servers[0]?.host ?? '';
}

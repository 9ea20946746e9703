import { ifReadable } from '../../core/or-else.ts';
import type { FactReader } from '../../engine/fact.ts';
import { agentCaChecksum } from '../facts/agent-ca.ts';
import { installation } from '../facts/installation.ts';
import { agentNode } from '../facts/nodes.ts';
import { wholeCluster } from '../inventory/cluster.ts';
import { storageDirectoryOf } from '../node/k3s-places.ts';
import { type ClusterIdentity, hostsThatAre } from '../planner/cluster-identity.ts';
import { type LoadedCluster, nodeViewOf } from './loaded-cluster.ts';

/**
 * Empty servers do not show whether a cluster is new or lost, so the agents are asked then, also those that `--limit` excludes. The
 * operation table draws the conclusion for every command.
 */
export async function withOrphans(
  loaded: LoadedCluster,
  identity: ClusterIdentity,
  reader: Pick<FactReader, 'ask'>,
): Promise<ClusterIdentity> {
  const { servers, agents } = wholeCluster(loaded.fleet, loaded.cluster());
  const empty = hostsThatAre(identity, 'empty');
  const [first] = servers;
  const areEmpty = servers.every(
    (host) => empty.includes(host.name) && !nodeViewOf(loaded, host).externalDatastore,
  );
  if (first === undefined || !areEmpty) return identity;
  const asked = agents.map(async (host) => {
    // The settings of an unreachable host may refer to its facts.
    const settings = ifReadable(() => nodeViewOf(loaded, host).settings);
    if (settings === undefined) return [];
    const [installed, ca] = await Promise.all([
      reader.ask(host.name, installation('agent', settings.systemdDir)),
      reader.ask(host.name, agentCaChecksum(settings.k3sServerLocation)),
    ]);
    if (installed?.args === undefined || ca === undefined) return [];
    const own = await reader.ask(host.name, agentNode(settings.k3sServerLocation));
    return { name: host.name, isServed: own !== undefined && 'nodes' in own };
  });
  const joined = (await Promise.all(asked)).flat();
  if (joined.length === 0) return identity;
  const orphans = {
    agents: joined.map(({ name }) => name),
    storage: storageDirectoryOf(nodeViewOf(loaded, first)),
    areServed: joined.some(({ isServed }) => isServed),
  };
  return { ...identity, orphans };
}

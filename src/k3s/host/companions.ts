import { kept, oncePer } from '../../core/once-per.ts';
import { type AnyFact, askEach, type EachQuery } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import type { HostView } from '../../engine/step.ts';
import type { Cluster } from '../inventory/cluster.ts';
import { k3sNode } from '../node-view/node.ts';

/** The cluster's nodes in the current play, including this host. Hosts that `--limit` excludes are not queried. */
export function companions(host: HostView): readonly Host[] {
  const { cluster } = k3sNode(host);
  const inPlay = host.vars.raw('ansible_play_hosts_all');
  if (!Array.isArray(inPlay)) return cluster.nodes;
  return kept(byCluster(inPlay), cluster, () => {
    const names = new Set<unknown>(inPlay);
    return cluster.nodes.filter(({ name }) => names.has(name));
  });
}

const byCluster = oncePer((_inPlay: readonly unknown[]) => new Map<Cluster, readonly Host[]>());

/**
 * Queries some nodes. All hosts that pass the same list and the same fact get the same query, whose result the engine then shares.
 * @param factFor the fact for each node, if that varies; it must depend on that node alone
 */
export function askNodes<Value>(
  nodes: readonly Host[],
  fact: AnyFact<Value>,
  factFor?: (node: string) => AnyFact<Value>,
): EachQuery<ReadonlyMap<string, Value | undefined>> {
  const { names, queries } = queriesOn(nodes);
  const query = kept(queries, factFor === undefined ? fact.key : `each ${fact.key}`, () =>
    askEach(names, factFor ?? fact),
  );
  return query as EachQuery<ReadonlyMap<string, Value | undefined>>;
}

const queriesOn = oncePer((nodes: readonly Host[]) => ({
  names: nodes.map(({ name }) => name),
  queries: new Map<string, unknown>(),
}));

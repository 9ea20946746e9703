import { oncePer } from '../../core/once-per.ts';
import type { ControlFact, Fact } from '../../engine/fact.ts';
import type { Fleet, Host } from '../../engine/fleet.ts';
import { type HostView, viewOf } from '../../engine/step.ts';
import { type K3sNodeView, k3sNode } from '../node/node.ts';

/**
 * A query of a preflight check: a fact, or a function that makes one from the settings of a node. `fleet up` runs the fact of each node
 * on all nodes, so that the results can be compared. `onControl` runs once, on the control node, and every host gets its result.
 */
export type CheckQuery<Value = unknown> =
  | Fact<Value>
  | ((node: K3sNodeView, host: HostView) => Fact<Value>)
  | PerNode<Value>
  | OnControl<Value>;

interface OnControl<Value> {
  readonly onControl: (node: K3sNodeView) => ControlFact<Value>;
}

interface PerNode<Value> {
  readonly perNode: (host: string, fleet: Fleet) => Fact<Value>;
}

/** A query that runs on each node only with that node's settings. Cached, because every node needs the queries of all nodes. */
export function perNode<Value>(make: (node: K3sNodeView) => Fact<Value>): PerNode<Value> {
  const cached = oncePer((host: Host, fleet: Fleet) => make(k3sNode(viewOf(host, fleet))));
  return {
    perNode(name, fleet) {
      const host = fleet.hosts.get(name);
      if (host === undefined) throw new Error(`${name} is not in the inventory`);
      return cached(host, fleet);
    },
  };
}

/** Checks that use the same name share the query, and so must declare the very same one. */
export type CheckQueries = Readonly<Record<string, CheckQuery>>;

/** The query results of one node; `undefined` for queries without a result. */
export type ResultsOf<Queries> = {
  readonly [Name in keyof Queries]:
    | (Queries[Name] extends CheckQuery<infer Value> ? Value : never)
    | undefined;
};

export function factOf(query: Exclude<CheckQuery, OnControl<unknown>>, host: HostView): Fact<unknown> {
  if (typeof query === 'function') return query(k3sNode(host), host);
  return 'perNode' in query ? query.perNode(host.name, host.fleet) : query;
}

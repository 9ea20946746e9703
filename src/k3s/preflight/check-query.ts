import { sh } from '../../core/shell.ts';
import type { AnyFact, ControlFact } from '../../engine/fact.ts';
import type { Fleet } from '../../engine/fleet.ts';
import type { HostView } from '../../engine/step.ts';
import type { NodeSettings } from '../inventory/settings.ts';
import { k3sNode, sharedByNodes } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';

/**
 * A query of a preflight check: a fact, or a function that makes one from the settings of a node. `fleet up` runs the fact of each node
 * on all nodes, so that the results can be compared. `onControl` runs once, on the control node, and every host gets its result.
 */
export type CheckQuery<Value = unknown> =
  | AnyFact<Value>
  | ((node: K3sNodeView, host: HostView) => AnyFact<Value>)
  | PerNode<Value>
  | OnControl<Value>;

interface OnControl<Value> {
  readonly onControl: (node: K3sNodeView) => ControlFact<Value>;
}

interface PerNode<Value> {
  readonly perNode: (host: string, fleet: Fleet) => AnyFact<Value>;
}

/** A query that runs on each node only with that node's settings. */
export function perNode<Value>(make: (node: K3sNodeView, fleet: Fleet) => AnyFact<Value>): PerNode<Value> {
  const shared = sharedByNodes(make);
  return {
    perNode(name, fleet) {
      const host = fleet.hosts.get(name);
      if (host === undefined) throw new Error(`${name} is not in the inventory`);
      return shared(host, fleet);
    },
  };
}

export const skipped: AnyFact<undefined> = { key: 'k3s:no-server', sh: sh`true`, parse: () => undefined };

/** Like `perNode`, but agents skip it. */
export function perServer<Value>(
  make: (settings: NodeSettings) => AnyFact<Value>,
): PerNode<Value | undefined> {
  return perNode<Value | undefined>(({ role, settings }) => (role === 'server' ? make(settings) : skipped));
}

/** Checks that use the same name share the query, and so must declare the very same one. */
export type CheckQueries = Readonly<Record<string, CheckQuery>>;

/** The query results of one node; `undefined` for queries without a result. */
export type ResultsOf<Queries> = {
  readonly [Name in keyof Queries]:
    | (Queries[Name] extends CheckQuery<infer Value> ? Value : never)
    | undefined;
};

export function factOf(query: Exclude<CheckQuery, OnControl<unknown>>, host: HostView): AnyFact<unknown> {
  if (typeof query === 'function') return query(k3sNode(host), host);
  return 'perNode' in query ? query.perNode(host.name, host.fleet) : query;
}

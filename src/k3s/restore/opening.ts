import type { Queries } from '../../engine/fact.ts';
import type { HostView, Plan } from '../../engine/step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { ObservedIdentities } from '../planner/cluster-identity.ts';

export interface BeforeBegin {
  readonly identities: ObservedIdentities;
  /** For data that a reset makes. */
  readonly generation: string;
}

/** What one kind of source checks and records, before any server stops. */
export interface Opening<Observed extends BeforeBegin> {
  look(node: K3sNodeView): Queries<Omit<Observed, keyof BeforeBegin>>;
  plan(observed: Observed, host: HostView): Plan<Observed>;
}

import { type AnyStep, refuseWith, unchanged } from '../../engine/step.ts';
import { askIdentities } from '../node/record-writes.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { identifyCluster } from '../planner/cluster-identity.ts';
import { admission, type ConditionName, conditionsOf } from './operation-table.ts';

/** A step that asks one row of the operation table. Runs of `up` ask all rows by themselves, but a playbook of the user may not be one. */
export function admittedStep({ name, operation }: { name: string; operation: ConditionName }): AnyStep {
  return nodeStep({
    name,
    summary: `The cluster record has no unfinished ${operation} that forbids other changes.`,
    readsOnly: true,
    look: (node) => ({ identities: askIdentities(node) }),
    plan({ identities }) {
      const identity = identifyCluster(identities);
      const isOpen = conditionsOf(identity).some(
        ({ name }) => (name === 'recovery' ? 'restore' : name) === operation,
      );
      const refusal = isOpen ? admission('up', identity).refusal : undefined;
      return refusal === undefined ? unchanged(`no ${operation} is unfinished`) : refuseWith(refusal);
    },
  });
}

import type { TUnsafe } from '@sinclair/typebox';
import { anything, argumentsOf } from '../../ansible/steps/arguments.ts';
import type { Danger } from '../../engine/danger.ts';
import { change, refuse } from '../../engine/step.ts';
import type { RollbackRecord } from '../facts/cluster-record.ts';
import { askIdentities, recordOf, writeRecords } from '../node/record-writes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { identifyCluster } from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';

export const k3sRollbackRecordStep = k3sStep({
  name: 'k3s_rollback_record',
  module: { isReplaceable: true },
  nodeEffect: 'live',
  k3s: { opens: 'rollback' },
  summary:
    'The cluster record of the server has the rollback. Until its phase is `started`, other commands that may start k3s are refused.',
  does: { does: 'record the rollback', minor: true },
  args: argumentsOf(['record'], {
    record: anything('The record that `fleet rollback` has prepared.') as TUnsafe<RollbackRecord>,
    losses: anything('The dangers that the plan shows.') as TUnsafe<readonly Danger[]>,
  }),
  examples: [`- k3s_rollback_record:\n    record: "{{ lookup('input', 'restore_plan').version.begun }}"\n`],
  look: (_args, host) => ({ identities: askIdentities(k3sNode(host)) }),
  plan(observed, { record, losses }, host) {
    const identity = withOperation(identifyCluster(observed.identities), { rollback: record });
    const own = recordOf(identity, host.name);
    const { actions, identities } = writeRecords(identity, host.name, new Map(own && [[host.name, own]]));
    const [write] = actions;
    if (write === undefined) return refuse('k3s is not installed', 'Install it: fleet up.');
    return change('the rollback has reached another phase', [write], {
      imperative: true,
      dangers: losses,
      after: { identities },
    });
  },
});

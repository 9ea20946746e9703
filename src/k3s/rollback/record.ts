import { argumentsOf, flag } from '../../ansible/steps/arguments.ts';
import { change, refuse } from '../../engine/step.ts';
import type { RollbackRecord } from '../facts/cluster-record.ts';
import { askIdentities, recordOf, writeRecords } from '../node/record-writes.ts';
import { k3sNode } from '../node-view/node.ts';
import { identifyCluster } from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';
import { restoreStep } from '../restore/restore-step.ts';
import { changesVersion } from '../restore/rules/restore-plan.ts';

export const k3sRollbackRecordStep = restoreStep({
  name: 'k3s_rollback_record',
  nodeEffect: 'live',
  summary:
    'The cluster record of the server has the rollback. Until its phase is `started`, other commands that may start k3s are refused.',
  does: { does: 'record the rollback', minor: true },
  args: argumentsOf([], { started: flag('Whether all nodes run again.') }),
  part(plan, host, { started }) {
    const { version, servers } = plan;
    if (version === undefined || !servers.includes(host.name)) return undefined;
    if (started) return version.started && { record: version.started };
    return changesVersion(plan) ? { record: version.begun, losses: version.losses } : undefined;
  },
  look: (_part, host) => ({ identities: askIdentities(k3sNode(host)) }),
  plan(observed, { record, losses }, host) {
    const identity = withOperation(identifyCluster(observed.identities), {
      rollback: record as RollbackRecord,
    });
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

import { sh } from '../../core/shell.ts';
import { change, unchanged } from '../../engine/step.ts';
import { withNewer } from '../facts/in-use.ts';
import { k3sNode } from '../node-view/node.ts';
import { askInstallation, askService } from '../node-view/queries.ts';
import { restoreStep } from './restore-step.ts';
import { restartsAgents } from './rules/restore-plan.ts';

/** An agent has the watches and the credentials of the replaced data until it restarts. `inUse` finds the newer file. */
export const k3sRestorePendingStep = restoreStep({
  name: 'k3s_restore_pending',
  nodeEffect: 'live',
  summary:
    'The environment file of the agent is newer than its start. If the restore is interrupted before it restarts the agent, `fleet up` does so.',
  does: { does: 'mark k3s for a restart', minor: true },
  part: (plan, host) => (restartsAgents(plan) ? k3sNode(host) : undefined),
  look: (node) => ({ there: askInstallation(node), service: askService(node) }),
  plan({ there: { envPath }, service }) {
    if (service.state !== 'active' && service.state !== 'activating') return unchanged('k3s does not run');
    if (service.newerThanStart.length > 0) return unchanged('k3s already needs a restart');
    return change(
      'the data of the cluster was replaced',
      [{ kind: 'run', what: `touch ${envPath}`, danger: 'none', script: sh`touch -c ${envPath}` }],
      { imperative: true, after: { service: withNewer(service, envPath) } },
    );
  },
});

import { sh } from '../../core/shell.ts';
import { change, unchanged } from '../../engine/step.ts';
import { withNewer } from '../facts/in-use.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askInstallation, askService } from '../node-view/queries.ts';

/** An agent has the watches and the credentials of the replaced data until it restarts. `inUse` finds the newer file. */
export const k3sRestorePendingStep = nodeStep({
  name: 'k3s_restore_pending',
  nodeEffect: 'live',
  summary:
    'The environment file of the agent is newer than its start. If the restore is interrupted before it restarts the agent, `fleet up` does so.',
  does: { does: 'mark k3s for a restart', minor: true },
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

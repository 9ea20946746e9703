import { k3sTokenHeldStep } from '../node/token-held.ts';
import { k3sTokenNotedStep } from '../snapshots/token-noted.ts';
import { restoreStep } from './restore-step.ts';
import { joiningServers } from './rules/restore-plan.ts';

export const k3sRestoreTokenStep = restoreStep({
  name: 'k3s_restore_token',
  nodeEffect: 'live',
  summary:
    'The node will start with the token of the snapshot, of an unfinished rotation, or else of the source.',
  part(plan, { name }) {
    const { source, newToken, isOnEmpty, agents } = plan;
    const from = source.server;
    if (agents.includes(name)) return { from };
    if (source.data === 'snapshot' && name === from) return { from, token: source.token };
    // Each abandoned attempt gave its server the token of its snapshot.
    const goesBack = source.data === 'earlier' && !isOnEmpty;
    return goesBack || newToken !== undefined || joiningServers(plan).includes(name)
      ? { from, token: newToken }
      : undefined;
  },
  does: k3sTokenHeldStep.does,
  look: k3sTokenHeldStep.look,
  plan: k3sTokenHeldStep.plan,
});

export const k3sRestoreTokenNotedStep = restoreStep({
  name: 'k3s_restore_token_noted',
  nodeEffect: 'live',
  writesLocally: true,
  summary: 'A file on the control node has the restored token, if the inventory may have another one.',
  part: ({ tokenFile: path }) => (path ? { path } : undefined),
  does: k3sTokenNotedStep.does,
  mayImpact: k3sTokenNotedStep.mayImpact,
  look: k3sTokenNotedStep.look,
  plan: k3sTokenNotedStep.plan,
});

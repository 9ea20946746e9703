import { randomBytes } from 'node:crypto';
import { askControl, type ControlFact } from '../../engine/fact.ts';
import { askIdentities } from '../node/record-writes.ts';
import { k3sNode } from '../node-view/node.ts';
import { recoveryOpening } from './begin-recovery.ts';
import { snapshotOpening } from './begin-snapshot.ts';
import type { BeforeBegin, Opening } from './opening.ts';
import { restoreStep } from './restore-step.ts';

const newGeneration: ControlFact<string> = {
  key: 'k3s:new-generation',
  read: async () => randomBytes(6).toString('hex'),
  lasts: 'run',
};

export const k3sRestoreBeginStep = restoreStep<Opening<BeforeBegin>, BeforeBegin>({
  name: 'k3s_restore_begin',
  nodeEffect: 'live',
  summary:
    'The source has its snapshot or its database, and room for the restore. The cluster record has the open operation, until `k3s_restore_end`.',
  does: 'begin the restore',
  part(plan, host) {
    const { source } = plan;
    if (source.server !== host.name) return undefined;
    if (source.data === 'snapshot') return snapshotOpening(plan, source);
    return 'decision' in source ? recoveryOpening(source.decision) : undefined;
  },
  look(opening, host) {
    const node = k3sNode(host);
    return { identities: askIdentities(node), generation: askControl(newGeneration), ...opening.look(node) };
  },
  plan: (observed, opening, host) => opening.plan(observed, host),
});

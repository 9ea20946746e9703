import { askEach } from '../../engine/fact.ts';
import { refuse, unchanged } from '../../engine/step.ts';
import { restoreState } from '../facts/restore-state.ts';
import { nodeStep } from '../node/node-step.ts';
import { inDataFolder } from '../node/questions.ts';

/** Servers whose databases were moved would wait for each other. */
export const k3sRestoreOverStep = nodeStep({
  name: 'k3s_restore_over',
  summary: 'No restore was interrupted before the snapshot was restored.',
  readsOnly: true,
  look: (node) => ({ servers: askEach(node.servers, inDataFolder(node, restoreState)) }),
  plan(seen) {
    for (const [server, state] of seen.servers) {
      if (state?.pending?.phase !== 'begun') continue;
      const { snapshot, isOnEmpty } = state.pending;
      return refuse(
        `a restore of ${snapshot} was interrupted on ${server}, and ${isOnEmpty === true ? 'no server has a database' : 'the other servers have no database'}`,
        `Finish it: fleet snapshot restore ${snapshot}. Or undo it: fleet snapshot restore --back.`,
      );
    }
    return unchanged('no restore was interrupted');
  },
});

import { argumentsOf } from '../../ansible/steps/arguments.ts';
import { ask, askEach, type Queries } from '../../engine/fact.ts';
import { change, unchanged } from '../../engine/step.ts';
import { type SaveLockState, saveLock } from '../facts/save-lock.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { type PinnedVolume, pinnedVolumes } from '../volumes/facts/pinned-volumes.ts';
import { removeWorkFolders, workFolders } from '../volumes/work-folders.ts';

const args = argumentsOf([], {});

interface Observed {
  /** By server. */
  readonly volumes: ReadonlyMap<string, readonly PinnedVolume[] | undefined>;
  readonly locks?: ReadonlyMap<string, SaveLockState | undefined>;
  readonly folders?: readonly string[];
}

export const k3sBackupLeftoversStep = k3sStep<typeof args, Observed>({
  name: 'k3s_backup_leftovers',
  nodeEffect: 'live',
  summary:
    'Cleans up after a backup: ends the processes of a `fleet backup save` that was cut off, and deletes its directories.',
  does: 'clean up after an interrupted backup',
  args,
  examples: ['- k3s_backup_leftovers:\n'],
  look: (_args, host) => ({ volumes: askEach(k3sNode(host).servers, pinnedVolumes) }),
  followUp({ volumes }, _args, host) {
    const node = k3sNode(host);
    const listed = [...volumes.values()].find((list) => list !== undefined) ?? [];
    return {
      locks: askEach(node.servers, saveLock),
      folders: ask(workFolders(node, listed)),
    } as Queries<Observed>;
  },
  plan({ locks, folders = [] }, _args, host) {
    if (folders.length === 0) return unchanged('no backup has left anything');
    const states = [...(locks?.values() ?? [])].filter((lock) => lock !== undefined);
    if (states.length === 0 || states.some(({ isHeld }) => isHeld))
      return unchanged('a backup may be running');
    const script = removeWorkFolders(k3sNode(host), folders);
    return change(
      `an interrupted backup left ${folders.join(', ')} on ${host.name}`,
      [{ kind: 'run', what: 'end its processes, and delete its directories', danger: 'none', script }],
      { after: { folders: [] } },
    );
  },
});

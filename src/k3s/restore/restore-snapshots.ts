import { k3sSnapshotStep } from '../snapshots/snapshot.ts';
import { restoreStep } from './restore-step.ts';

const { does, look, plan } = k3sSnapshotStep;

export const k3sRestoreUndoStep = restoreStep({
  name: 'k3s_restore_undo',
  nodeEffect: 'live',
  summary: 'There is a snapshot of the state before the restore, if a server can save one.',
  part: ({ undo }, host) =>
    undo?.server === host.name ? { name: undo.name, required: undo.isRequired } : undefined,
  does,
  look,
  plan,
});

export const k3sRestoreSavedStep = restoreStep({
  name: 'k3s_restore_saved',
  nodeEffect: 'live',
  summary: 'There is a snapshot of the recovered cluster.',
  part: ({ source, snapshotAfterwards: name }, host) =>
    name !== undefined && source.server === host.name ? { name } : undefined,
  does,
  look,
  plan,
});

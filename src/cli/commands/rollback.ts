import { quote } from '../../core/shell.ts';
import { type RollbackOutcome, rollBackCluster } from '../../k3s/recovery/rollback.ts';
import type { RunCommand } from '../command.ts';
import { runChange } from '../operate.ts';
import { restoreOptions } from '../restore-flags.ts';
import { showCluster } from '../show-cluster.ts';
import { showRestored } from '../show-restored.ts';

export const rollback: RunCommand = (invocation) => {
  const { flags, console } = invocation;
  const own = {
    ...restoreOptions(invocation),
    snapshot: flags.text('snapshot'),
    datastoreRestored: flags.has('datastoreRestored'),
  };
  return runChange<RollbackOutcome>(invocation, {
    asksForName: true,
    operation: (loaded, options, context) => rollBackCluster(loaded, { ...options, ...own }, context),
    onSuccess: (outcome) => {
      const { restored, undoVersion } = outcome;
      showCluster(invocation)(outcome);
      if (restored === undefined) return;
      showRestored(invocation, restored);
      if (undoVersion === undefined) return;
      console.note(
        restored.undoSnapshot === undefined
          ? `fleet has no snapshot of the state before the rollback. To upgrade again, set k3s_version: ${undoVersion} and run fleet up.`
          : `To undo this, set k3s_version: ${undoVersion} and run: fleet rollback --snapshot ${quote(restored.undoSnapshot)}`,
      );
    },
  });
};

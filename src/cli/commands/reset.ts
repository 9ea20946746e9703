import { hostsInWords } from '../../core/host-names.ts';
import { oneLine } from '../../core/wording.ts';
import { resetCluster } from '../../k3s/removal/reset.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const reset: RunCommand = (invocation) =>
  runChange(invocation, {
    async operation(loaded, options, context) {
      // The reset deletes the context that may have this name.
      const cluster = await loaded.shownName();
      const { removed, ...outcome } = await resetCluster(
        loaded,
        { ...options, keepVolumes: invocation.flags.has('keepVolumes') },
        context,
      );
      return { ...outcome, removed: removed && { ...removed, cluster } };
    },
    requirements: existingCluster,
    asksForName: true,
    onSuccess: ({ removed }) => {
      if (removed === undefined || invocation.settings.output !== 'text') return;
      const cluster = oneLine(removed.cluster);
      invocation.console.note(
        removed.isWholeCluster
          ? `Cluster ${cluster} is removed.`
          : `k3s is removed from ${hostsInWords(removed.hosts)}. The other hosts of the cluster ${cluster} were not reset.`,
      );
    },
  });

import { oneLine } from '../../core/wording.ts';
import { editsText } from '../../k3s/recovery/inventory-edits.ts';
import { type RecoverOutcome, recoverCluster } from '../../k3s/recovery/recover.ts';
import type { RunCommand } from '../command.ts';
import { runChange } from '../operate.ts';
import { showKept } from '../show-restored.ts';

export const recover: RunCommand = (invocation) => {
  const { flags, console } = invocation;
  const own = { gone: flags.list('gone'), from: flags.text('from') };
  return runChange<RecoverOutcome>(invocation, {
    asksForName: true,
    operation: (loaded, options, context) => recoverCluster(loaded, { ...options, ...own }, context),
    onSuccess: ({ recovered, edits }) => {
      if (recovered !== undefined) showKept(invocation, recovered);
      if (recovered?.snapshot !== undefined)
        console.note(
          `The recovered cluster is saved as ${oneLine(recovered.snapshot)} on ${recovered.source}.`,
        );
      if (recovered?.loadBalancer !== undefined)
        console.note(
          `Make sure that api_endpoint ${recovered.loadBalancer} leads to the present addresses of the servers.`,
        );
      if (editsText(edits) !== '') console.note(`Now edit the inventory:\n${editsText(edits)}`);
    },
  });
};

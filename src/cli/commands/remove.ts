import { nameList, oneLine } from '../../core/wording.ts';
import { removeNodes } from '../../k3s/removal/remove.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const remove: RunCommand = (invocation) => {
  const { flags, settings, console } = invocation;
  return runChange(invocation, {
    requirements: existingCluster,
    operation: (loaded, options, context) =>
      removeNodes(
        loaded,
        {
          ...options,
          hosts: invocation.arguments,
          gone: flags.has('gone'),
          volumesTo: flags.text('volumesTo'),
          deleteVolumes: flags.has('deleteVolumes'),
        },
        context,
      ),
    onSuccess: ({ hosts }) => {
      if (hosts.length === 0 || settings.output !== 'text') return;
      console.note(
        `Now take ${nameList(hosts.map(oneLine), 12)} out of the inventory and run fleet up: ` +
          `otherwise fleet up adds ${hosts.length === 1 ? 'it' : 'them'} again.`,
      );
    },
  });
};

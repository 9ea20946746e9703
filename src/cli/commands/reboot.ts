import { rebootNodes } from '../../k3s/lifecycle/lifecycle.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const reboot: RunCommand = (invocation) =>
  runChange(invocation, {
    operation: (loaded, options, context) =>
      rebootNodes(loaded, { ...options, ifNeeded: invocation.flags.has('ifNeeded') }, context),
    requirements: existingCluster,
  });

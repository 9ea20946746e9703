import { stopCluster } from '../../k3s/lifecycle/lifecycle.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const stop: RunCommand = (invocation) =>
  runChange(invocation, {
    operation: (loaded, options, context) =>
      stopCluster(loaded, { ...options, pods: invocation.flags.has('pods') }, context),
    requirements: existingCluster,
  });

import { resetCluster } from '../../k3s/removal/reset.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const reset: RunCommand = (invocation) =>
  runChange(invocation, { operation: resetCluster, requirements: existingCluster, asksForName: true });

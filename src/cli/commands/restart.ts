import { restartCluster } from '../../k3s/lifecycle/lifecycle.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const restart: RunCommand = (invocation) =>
  runChange(invocation, { operation: restartCluster, requirements: existingCluster });

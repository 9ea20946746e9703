import { startCluster } from '../../k3s/lifecycle/lifecycle.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const start: RunCommand = (invocation) =>
  runChange(invocation, { operation: startCluster, requirements: existingCluster });

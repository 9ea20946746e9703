import { repairCluster } from '../../k3s/lifecycle/lifecycle.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const repair: RunCommand = (invocation) =>
  runChange(invocation, { operation: repairCluster, requirements: existingCluster });

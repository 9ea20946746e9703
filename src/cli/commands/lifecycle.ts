import {
  rebootNodes,
  repairCluster,
  restartCluster,
  startCluster,
  stopCluster,
} from '../../k3s/lifecycle/lifecycle.ts';
import type { RunCommand } from '../command.ts';
import { existingCluster, runChange } from '../operate.ts';

export const start: RunCommand = (invocation) =>
  runChange(invocation, { operation: startCluster, requirements: existingCluster });

export const stop: RunCommand = (invocation) =>
  runChange(invocation, {
    operation: (loaded, options, context) =>
      stopCluster(loaded, { ...options, pods: invocation.flags.has('pods') }, context),
    requirements: existingCluster,
  });

export const restart: RunCommand = (invocation) =>
  runChange(invocation, { operation: restartCluster, requirements: existingCluster });

export const reboot: RunCommand = (invocation) =>
  runChange(invocation, {
    operation: (loaded, options, context) =>
      rebootNodes(loaded, { ...options, ifNeeded: invocation.flags.has('ifNeeded') }, context),
    requirements: existingCluster,
  });

export const repair: RunCommand = (invocation) =>
  runChange(invocation, { operation: repairCluster, requirements: existingCluster });

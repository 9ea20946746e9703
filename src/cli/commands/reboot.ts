import { clusterRun } from '../../k3s/operation/cluster-run.ts';
import { driveAsking } from '../../k3s/operation/run.ts';
import type { RunCommand } from '../command.ts';

/** Reboots the nodes, servers one at a time. */
export const reboot: RunCommand = async (invocation) => {
  const vars = invocation.flags.has('ifNeeded') ? { reboot_if_needed: true } : {};
  const wanted = await clusterRun(invocation, { command: 'reboot', playbook: 'reboot', vars });
  return driveAsking(invocation, wanted, 'Reboot them?');
};

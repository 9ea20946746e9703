import { clusterRun } from '../../k3s/operation/cluster-run.ts';
import { driveApply, driveAsking } from '../../k3s/operation/run.ts';
import type { RunCommand } from '../command.ts';

/** Commands that only run the bundled playbook of their name. */

/** Starts k3s wherever it is stopped, all servers together. It interrupts nothing, so it does not ask. */
export const start: RunCommand = async (invocation) =>
  driveApply(invocation, await clusterRun(invocation, { command: 'start', playbook: 'start' }));

/** Restarts k3s, servers one at a time. */
export const restart: RunCommand = async (invocation) =>
  driveAsking(
    invocation,
    await clusterRun(invocation, { command: 'restart', playbook: 'restart' }),
    'Restart them?',
  );

/** Removes what interrupted runs left behind. */
export const repair: RunCommand = async (invocation) =>
  driveAsking(invocation, await clusterRun(invocation, { command: 'repair', playbook: 'repair' }));

/** Stops k3s, agents before servers. */
export const stop: RunCommand = async (invocation) => {
  const vars = { stop_pods: invocation.flags.has('pods') };
  const wanted = await clusterRun(invocation, { command: 'stop', playbook: 'stop', vars });
  return driveAsking(invocation, wanted, 'Stop them?');
};

import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { confirmPlaybook, prepareClusterRun } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { applyRun, type RunOutcome } from '../operation/run.ts';

/** Starts k3s wherever it is stopped, all servers together. It interrupts nothing, so it needs no approval. */
export async function startCluster(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const run = await prepareClusterRun(loaded, { command: 'start', playbook: 'start' }, options, context);
  return applyRun(run, options, context);
}

/** Stops k3s, agents before servers. @param options.pods also end the pods, gracefully */
export function stopCluster(
  loaded: LoadedCluster,
  options: PlaybookOptions & { readonly pods?: boolean },
  context: OperationContext,
): Promise<RunOutcome> {
  const inputs: OperationInputs = { stop_pods: options.pods };
  return confirmPlaybook(
    loaded,
    { command: 'stop', playbook: 'stop', inputs, question: 'Stop them?' },
    options,
    context,
  );
}

/** Restarts k3s, servers one at a time. */
export function restartCluster(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const restart = { command: 'restart', playbook: 'restart', question: 'Restart them?' };
  return confirmPlaybook(loaded, restart, options, context);
}

/** Reboots the nodes, servers one at a time. @param options.ifNeeded only nodes with a pending reboot */
export function rebootNodes(
  loaded: LoadedCluster,
  options: PlaybookOptions & { readonly ifNeeded?: boolean },
  context: OperationContext,
): Promise<RunOutcome> {
  const inputs: OperationInputs = { reboot_if_needed: options.ifNeeded };
  const reboot = { command: 'reboot', playbook: 'reboot', inputs, question: 'Reboot them?' };
  return confirmPlaybook(loaded, reboot, options, context);
}

/** Cleans up after interrupted runs. */
export function repairCluster(
  loaded: LoadedCluster,
  options: PlaybookOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  return confirmPlaybook(loaded, { command: 'repair', playbook: 'repair' }, options, context);
}

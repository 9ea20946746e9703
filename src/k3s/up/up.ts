import { FleetErrors } from '../../core/errors.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { type ClusterRun, prepareClusterRun } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { type ApprovalOptions, confirmAndApply, planRun, type RunOutcome } from '../operation/run.ts';
import { warnIfTokenHasNoCopy } from '../operation/token-copy.ts';
import { applyUntilUsable, type UpOutcome } from './usable-cluster.ts';

export interface UpOptions extends PlaybookOptions {
  /** Remove nodes that are missing from the inventory. */
  readonly prune?: boolean;
  /** Continue although manifests use APIs that the k3s version does not serve. */
  readonly allowRemovedApis?: boolean;
}

/** Builds or changes the cluster to match the inventory. With `dryRun` it only plans. */
export async function applyCluster(
  loaded: LoadedCluster,
  options: UpOptions,
  context: OperationContext,
): Promise<UpOutcome> {
  const prepared = await prepareUp(loaded, 'up', options, context, approvalInputs(options));
  return applyUntilUsable(prepared, options, context, (run) =>
    confirmAndApply(run, 'Do it?', options, context),
  );
}

/** Plans what `applyCluster` would change. */
export async function planChanges(
  loaded: LoadedCluster,
  options: UpOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  return planRun(await prepareUp(loaded, 'plan', options, context), context);
}

export async function prepareUp(
  loaded: LoadedCluster,
  command: 'plan' | 'up',
  options: UpOptions,
  context: OperationContext,
  inputs: OperationInputs = {},
): Promise<ClusterRun> {
  FleetErrors.throwIfAny(loaded.toleratedErrors);
  if (command === 'up') warnIfTokenHasNoCopy(loaded, context);
  return prepareClusterRun(
    loaded,
    { command, playbook: 'site', inputs: { ...siteInputs(options), ...inputs } },
    options,
    context,
  );
}

/** The options as inputs of site.yml. */
export function siteInputs({ prune, allowRemovedApis }: UpOptions): OperationInputs {
  return { prune_nodes: prune, allow_removed_apis: allowRemovedApis };
}

/** For runs that `confirmAndApply` applies. A saved plan is approved whatever the options say. */
export function approvalInputs({ approved, dryRun }: ApprovalOptions): OperationInputs {
  return { is_unattended: dryRun !== true && approved === true };
}

import { FleetError } from '../../core/errors.ts';
import { checkDrift, checkDriftOfAll } from '../../gitops/drift/check-drift.ts';
import type { ClusterDrift } from '../../gitops/drift/cluster-drift.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import type { InventoryOptions } from '../../k3s/operation/loaded-cluster.ts';
import { driftLine, driftLineOfAll, isCheckoutBehind } from '../../ui/drift-line.ts';
import { driftsView, driftView } from '../../ui/drift-view.ts';
import { safeJson } from '../../ui/json.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';
import { listenForInterrupts } from '../interrupts.ts';
import { withAllClusters } from '../one-or-all.ts';
import { inventoryOptions, noticeContext } from '../options.ts';

/** Reports drift from the inventory since the last check. */
export const drift: RunCommand = (invocation) => {
  const { settings, flags, console } = invocation;
  const options = { reportFile: flags.text('report'), forks: settings.forks };
  const one = async (inventory: InventoryOptions): Promise<ExitCode> => {
    const context = noticeContext(invocation);
    const loaded = await loadCluster(inventory, context);
    // A read-only check needs no graceful stop: the first Ctrl-C exits.
    const { drift: found, saveBaseline } = await checkDrift(loaded, options, context).finally(
      listenForInterrupts(),
    );
    const named = { ...found, cluster: await loaded.shownName() };
    const code = driftCode([found]);
    showDrift(invocation, [found], code, {
      json: () => found,
      line: () => driftLine(named),
      text: () => driftView(named, console.outPalette),
    });
    if (settings.output !== 'json') for (const warning of found.warnings ?? []) console.warn(warning);
    if (settings.output !== 'json') console.errors(found.errors.map((problem) => new FleetError(problem)));
    await saveBaseline();
    return code;
  };
  if (!settings.all) return one(inventoryOptions(invocation));
  return withAllClusters(invocation, async (all) => {
    const { clusters, left, saveBaseline } = await checkDriftOfAll(all.set, options, all.context);
    const drifts = clusters.map((cluster) => cluster.drift);
    const code = driftCode(drifts, left.length > 0);
    showDrift(invocation, drifts, code, {
      json: () => ({ clusters: clusters.map(({ row, drift: result }) => ({ ...row, result })), left }),
      line: () => driftLineOfAll(drifts, left),
      text: () => driftsView(drifts, left, console.outPalette),
    });
    await saveBaseline();
    return code;
  });
};

/** Prints a result in the `--output` format. Its secrets are already masked. */
function showDrift(
  { settings: { output, quiet }, console }: Pick<Invocation, 'settings' | 'console'>,
  all: readonly ClusterDrift[],
  code: ExitCode,
  as: { readonly json: () => unknown; readonly line: () => string; readonly text: () => string },
): void {
  if (output === 'json') console.asIs(safeJson(as.json(), 2));
  else if (output === 'line') console.asIs(as.line());
  else if (!quiet || code !== exit.ok) console.maskedResult(as.text());
  if (
    output === 'text' &&
    !all.some(isCheckoutBehind) &&
    all.some((drift) => drift.new.length + drift.known.length > 0)
  )
    console.note('To see each difference: fleet plan --diff. To apply the inventory: fleet up.');
}

/** @param isClusterGone whether a cluster of the last report no longer exists */
function driftCode(all: readonly ClusterDrift[], isClusterGone = false): ExitCode {
  const has = (kind: 'new' | 'known' | 'gone' | 'errors'): boolean =>
    all.some((drift) => drift[kind].length > 0);
  if (has('errors')) return exit.failed;
  if (has('new')) return exit.changes;
  if (has('gone') || isClusterGone) return exit.driftGone;
  return has('known') ? exit.driftKnown : exit.ok;
}

import { FleetError, FleetErrors, type Problem } from '../../core/errors.ts';
import { type HistoryEntry, mergeCopies, publicEntry } from '../history/history.ts';
import { historyCopy } from '../history/history-file.ts';
import { copyProblems } from '../history/warnings.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { maskProblem } from '../operation/quoted-secrets.ts';
import { historyHosts } from '../operation/recorded-run.ts';

/** The document of `fleet history --output json`. Secrets are masked. */
export interface HistoryReport {
  /** Oldest first. */
  readonly entries: readonly HistoryEntry[];
  /** The hosts whose copy could not be read. */
  readonly warnings: readonly Problem[];
}

/** The runs that have changed a cluster. @throws FleetErrors if no copy can be read */
export async function clusterHistory(
  loaded: LoadedCluster,
  context: OperationContext,
): Promise<HistoryReport> {
  const { redactor } = loaded.options;
  const queried = await queryHosts(loaded, context, historyHosts(loaded), () => ({ copy: historyCopy }));
  const copies = new Map(queried.map(({ host, facts }) => [host.name, facts.copy]));
  const errors = [
    ...queried.flatMap(({ result }) => result.errorOf(historyCopy) ?? []),
    ...copyProblems(copies).map((problem) => new FleetError(problem)),
  ];
  if (!queried.some(({ facts }) => facts.copy?.state === 'read')) FleetErrors.throwIfAny(errors);
  return {
    entries: redactor.maskDeep(mergeCopies(copies).map(publicEntry), () => 'own'),
    warnings: errors.map((error) => maskProblem(error.toFault(), redactor)),
  };
}

import { overallStatus } from '../../clusters/context.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import type { OperationContext } from '../../k3s/operation/context.ts';
import { type InventoryOptions, toleratedByExisting } from '../../k3s/operation/loaded-cluster.ts';
import { clusterHistory, type HistoryReport } from '../../k3s/status/cluster-history.ts';
import { historyCells, historyHead, historyTable } from '../../ui/history-table.ts';
import type { RunCommand } from '../command.ts';
import { exit, exitCodeOfRun } from '../exit-codes.ts';
import { oneOrAll } from '../one-or-all.ts';
import { noticeContext } from '../options.ts';

/** Lists the runs that have changed the cluster; with `--all`, the last one of each cluster. */
export const history: RunCommand = (invocation) => {
  const { settings, console } = invocation;
  return oneOrAll(
    invocation,
    async (inventory) => {
      const report = await historyOf(inventory, noticeContext(invocation));
      if (settings.output === 'json') console.json(report);
      else if (report.entries.length === 0) console.note('No change of this cluster has been recorded.');
      else console.table(historyTable(report.entries));
      for (const warning of report.warnings) console.warn(warning);
      return exit.ok;
    },
    async (all) => {
      const results = await all.query<HistoryReport>(
        async ({ inventory }, context) => ({
          status: 'unchanged',
          report: await historyOf(inventory, context),
        }),
        {
          head: historyHead,
          cells: ({ entries }) => {
            const last = entries.at(-1);
            return last === undefined ? historyHead.map(() => '-') : historyCells(last);
          },
        },
      );
      return exitCodeOfRun(overallStatus(results));
    },
  );
};

async function historyOf(inventory: InventoryOptions, context: OperationContext): Promise<HistoryReport> {
  return clusterHistory(await loadCluster(inventory, context, { tolerates: toleratedByExisting }), context);
}

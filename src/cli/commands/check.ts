import { overallStatus } from '../../clusters/context.ts';
import { checkOutcome } from '../../clusters/outcomes.ts';
import { count } from '../../core/wording.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { checkHosts } from '../../k3s/preflight/check.ts';
import type { Finding } from '../../k3s/preflight/finding.ts';
import type { Cell, Table } from '../../ui/table.ts';
import type { RunCommand } from '../command.ts';
import { exit, exitCodeOfRun } from '../exit-codes.ts';
import { oneOrAll } from '../one-or-all.ts';
import { noticeContext } from '../options.ts';

/** Runs the preflight checks, which find problems that would make k3s fail or hang. */
export const check: RunCommand = (invocation) => {
  const { settings, console } = invocation;
  return oneOrAll(
    invocation,
    async (inventory) => {
      const context = noticeContext(invocation);
      const { hosts, findings } = await checkHosts(await loadCluster(inventory, context), context);
      const { status } = checkOutcome(findings);
      if (settings.output === 'json') console.json({ findings });
      else if (settings.quiet && status !== 'failed') return exit.ok;
      else if (findings.length === 0) console.result(`Nothing found on ${count(hosts, 'host')}.`);
      else console.table(findingsTable(findings));
      return exitCodeOfRun(status);
    },
    async (all) => {
      const results = await all.query(
        async ({ inventory }, context) =>
          checkOutcome((await checkHosts(await loadCluster(inventory, context), context)).findings),
        {
          head: ['ERRORS', 'WARNINGS'],
          cells: ({ findings }) =>
            ['error', 'warning'].map((level) =>
              String(findings.filter(({ severity }) => severity === level).length),
            ),
        },
      );
      return exitCodeOfRun(overallStatus(results));
    },
  );
};

function findingsTable(findings: readonly Finding[]): Table {
  const rows = findings.map((one): (string | Cell)[] => [
    one.host,
    { text: one.severity, paint: one.severity === 'error' ? 'red' : 'yellow' },
    one.check,
    `${one.evidence}. ${one.fix}`,
  ]);
  return { head: ['HOST', 'SEVERITY', 'CHECK', 'DETAILS'], rows };
}

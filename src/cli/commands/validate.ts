import { overallStatus } from '../../clusters/context.ts';
import { FleetError, FleetErrors, type Problem } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { count, oneLine } from '../../core/wording.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { clusterName, clustersOf } from '../../k3s/inventory/cluster.ts';
import { type InventoryOptions, varsNearbyText } from '../../k3s/operation/loaded-cluster.ts';
import { safeJson } from '../../ui/json.ts';
import { problemView, sortProblems } from '../../ui/problem-view.ts';
import { type ValidationReport, validateInventory } from '../../validate/validate-inventory.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { type ExitCode, exit } from '../exit-codes.ts';
import { oneOrAll } from '../one-or-all.ts';

/** Reports all errors of the inventory and of the files that it names at once, without connecting. */
export const validate: RunCommand = (invocation) =>
  oneOrAll(
    invocation,
    (inventory) => validateOne(invocation, inventory),
    async (all) => {
      const { orderForValidation } = await import('../../validate/validation-order.ts');
      const unset = new Map<string, Problem>();
      const results = await all.query(
        async ({ inventory, member }) => {
          const report = sorted((await validateInventory(inventory, member.conflicts)).report);
          // Clusters may share a file of variables.
          for (const warning of report.warnings)
            if (warning.code === 'ENV_UNSET') unset.set(JSON.stringify(warning), warning);
          return {
            status: report.valid ? 'unchanged' : 'failed',
            report,
            summary: { fault: report.errors[0] },
          };
        },
        { head: ['NOT CHECKED'], cells: ({ notChecked }) => [String(notChecked.length)] },
        orderForValidation(all.set),
      );
      if (invocation.settings.output !== 'json')
        for (const warning of unset.values()) invocation.console.warn(warning);
      if (overallStatus(results) !== 'failed') return exit.ok;
      return results.some(({ thrown }) => thrown.length > 0) ? exit.failed : exit.usage;
    },
  );

async function validateOne(
  { settings, console }: Invocation,
  inventory: InventoryOptions,
): Promise<ExitCode> {
  const { report, fleet, unread } = await validateInventory(inventory);
  if (settings.output === 'json') {
    console.asIs(safeJson(sorted(report), 2));
    return report.valid ? exit.ok : exit.usage;
  }
  for (const warning of report.warnings) console.warn(warning);
  FleetErrors.throwIfAny(report.errors.map((problem) => new FleetError(problem)));
  if (fleet === undefined) return exit.usage;
  for (const { fix: _forOwner, ...problem } of report.notChecked.slice(0, unread))
    console.note(problemView(problem, console.errPalette, 'not checked'));
  if (unread > 0) console.note('To check these too, leave out --no-programs where you trust the inventory.');
  if (!settings.quiet) console.result(summary(fleet, unread));
  if (fleet.hasVarsBesidePlaybook) console.note(varsNearbyText(fleet.playbookFolder));
  const needsFacts = report.notChecked[unread];
  if (needsFacts !== undefined)
    console.note(`Not checked, because it needs facts of the hosts: ${needsFacts.message}`);
  return exit.ok;
}

function sorted(report: ValidationReport): ValidationReport {
  return { ...report, errors: sortProblems(report.errors) };
}

function summary(fleet: Fleet, unchecked: number): string {
  const clusters = (ifReadable(() => clustersOf(fleet)) ?? []).map(
    (cluster) =>
      `cluster ${oneLine(clusterName(fleet, cluster))}: ${count(cluster.servers.length, 'server')}, ${count(cluster.agents.length, 'agent')}`,
  );
  const exception = unchecked === 0 ? '' : `, as far as it was checked (${count(unchecked, 'exception')})`;
  return [
    `${fleet.sources.join(', ')} is valid${exception}: ${count(fleet.hosts.size, 'host')}`,
    ...clusters.map((line) => `  ${line}`),
  ].join('\n');
}

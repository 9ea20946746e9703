import { FleetError, type Problem } from '../core/errors.ts';
import { count, oneLine } from '../core/wording.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { problemsView, sortProblems } from '../ui/problem-view.ts';
import { checkPlaybook, type PlaybookReport } from '../validate/check-playbook.ts';
import type { Invocation } from './command.ts';
import { type ExitCode, exit } from './exit-codes.ts';
import { inventoryOptions } from './options.ts';

/** `fleet play --syntax-check`: reports all errors of the playbooks at once. */
export async function syntaxCheck(invocation: Invocation, playbooks: readonly string[]): Promise<ExitCode> {
  const { settings, console } = invocation;
  const { tags, skipTags } = settings;
  const options = {
    inventory: optionalInventory(invocation),
    isInventoryNamed: settings.inventory.length > 0,
    tags,
    skipTags,
  };
  const found: PlaybookReport[] = [];
  for (const playbook of playbooks) found.push(await checkPlaybook(playbook, options));
  const shown = (problems: readonly Problem[]): readonly Problem[] =>
    sortProblems(problems.map((problem) => console.withoutSecrets(problem)));
  const reports = found.map((one) => ({ ...one, errors: shown(one.errors), warnings: shown(one.warnings) }));
  const valid = reports.every((report) => report.valid);
  if (settings.output === 'json') console.json({ valid, playbooks: reports });
  else {
    const warnings = reports.flatMap((report) => report.warnings);
    if (warnings.length > 0) console.note(problemsView(warnings, console.errPalette, 'warning'));
    console.errors(reports.flatMap((report) => report.errors).map((error) => new FleetError(error)));
    console.result(reports.map(summaryOf).join('\n'));
  }
  return valid ? exit.ok : exit.usage;
}

function optionalInventory(invocation: Invocation): InventoryOptions {
  try {
    return inventoryOptions(invocation);
  } catch (error) {
    if (!(error instanceof FleetError && error.code === 'INVENTORY_MISSING')) throw error;
    return inventoryOptions(invocation, []);
  }
}

function summaryOf({ playbook, errors, warnings }: PlaybookReport): string {
  const files = new Set(errors.map(({ where }) => where?.file));
  const verdict =
    errors.length === 0 ? 'no errors' : `${count(errors.length, 'error')} in ${count(files.size, 'file')}`;
  return `${oneLine(playbook)}: ${verdict}${warnings.length === 0 ? '' : `, ${count(warnings.length, 'warning')}`}`;
}

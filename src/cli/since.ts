import { relative } from 'node:path';
import { oneLine } from '../core/wording.ts';
import { type Comparison, untouchedSince } from '../gitops/since/since.ts';
import { comparisonText } from '../ui/comparison-text.ts';
import { safeJson } from '../ui/json.ts';
import type { Invocation } from './command.ts';
import { inventoryOptions, inventorySources, noticeContext } from './options.ts';

/** Prints the comparison before the output of the command, unless that is one JSON document, which includes it. */
export function printComparison(
  { settings, console }: Invocation,
  comparison: Comparison,
  isDocument: boolean,
): void {
  if (settings.output === 'text') {
    console.result(comparisonText(comparison));
    if (settings.verbose)
      for (const [name, file] of Object.entries(comparison.touched))
        console.note(`${oneLine(name)} uses ${oneLine(relative(process.cwd(), file))}`);
  } else if (settings.output === 'json' && !isDocument) {
    const event = { kind: 'clusters-compared', ...comparison, at: new Date().toISOString(), sequence: 0 };
    console.out.write(`${safeJson(event)}\n`);
  }
}

/** `--since` for one inventory: whether it uses a changed file. If not, prints the comparison. */
export async function isTouched(invocation: Invocation, commit: string): Promise<boolean> {
  const { settings, console, command } = invocation;
  const inventory = inventoryOptions(invocation, inventorySources(invocation));
  const comparison = await untouchedSince(inventory, commit, noticeContext(invocation));
  if (comparison === undefined) return true;
  const isDocument = command.name === 'validate';
  printComparison(invocation, comparison, isDocument);
  if (settings.output === 'json' && isDocument)
    console.asIs(safeJson({ errors: [], warnings: [], notChecked: [], compared: comparison }, 2));
  return false;
}

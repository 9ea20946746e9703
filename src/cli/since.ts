import { relative, resolve } from 'node:path';
import { isFolder } from '../ansible/inventory/control-machine.ts';
import { expandHome } from '../core/local-system.ts';
import { count, nameList, oneLine } from '../core/wording.ts';
import type { Differences } from '../gitops/since/changed-files.ts';
import type { GoneInventory } from '../gitops/since/gone-inventories.ts';
import { safeJson } from '../ui/json.ts';
import type { Invocation } from './command.ts';

/** What `--since` found out about the clusters of a command. */
export interface Comparison {
  /** The commit as it was named. */
  readonly commit: string;
  /** Clusters that use a changed file, with one of these. */
  readonly touched: Readonly<Record<string, string>>;
  readonly untouched: readonly string[];
  readonly gone: readonly GoneInventory[];
}

/** The folders whose working trees are compared: those of the inventories. A list of hosts has none. */
export function foldersOf(sources: readonly string[]): readonly string[] {
  return sources.map((source) => {
    const path = resolve(expandHome(source));
    if (isFolder(path)) return path;
    return source.includes(',') ? process.cwd() : resolve(path, '..');
  });
}

/** A line about the clusters that are left out, and one for each inventory that is gone. */
export function comparisonText({ commit, touched, untouched, gone }: Comparison): string {
  return [
    chosenText(`file that differs from ${oneLine(commit)}`, Object.keys(touched).length, untouched),
    ...gone.map(({ inventory, renamedTo }) =>
      renamedTo === undefined
        ? `${oneLine(inventory)} is gone: its cluster was left as it is.`
        : `${oneLine(inventory)} is now ${oneLine(renamedTo)}.`,
    ),
  ].join('\n');
}

function chosenText(changedFile: string, touched: number, untouched: readonly string[]): string {
  const names = nameList(untouched.map(oneLine));
  if (untouched.length === 1) return `1 cluster uses no ${changedFile}, and is left out: ${names}`;
  if (untouched.length > 1)
    return `${count(untouched.length, 'cluster')} use no ${changedFile}, and are left out: ${names}`;
  return touched === 0 ? 'No cluster is left to look at.' : `Each cluster uses a ${changedFile}.`;
}

/** Says it where the output of the command begins. A command that answers with one document has it in there. */
export function tellComparison(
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

/** What the comparison leaves open, to stderr. */
export function noteLimits(
  { console }: Pick<Invocation, 'console'>,
  commit: string,
  { submodules, lacksHistory }: Differences,
): void {
  if (submodules.length > 0)
    console.note(
      `Files in submodules are not looked at, so each of them counts as changed: ${nameList(submodules.map((path) => oneLine(relative(process.cwd(), path))))}`,
    );
  if (lacksHistory)
    console.note(
      `Git does not know where this branch parted from ${oneLine(commit)}, so that later changes there count too. In a shallow clone, \`git fetch --unshallow\` brings the history.`,
    );
}

import { count, nameList, oneLine } from '../core/wording.ts';
import type { Comparison } from '../gitops/since/since.ts';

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
  return touched === 0 ? 'No cluster is left to check.' : `Each cluster uses a ${changedFile}.`;
}

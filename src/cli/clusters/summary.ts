import type { ClusterRow } from '../../clusters/cluster-row.ts';
import type { Finding } from '../../k3s/preflight/finding.ts';
import { statePaints, stateWords } from '../../ui/clusters-states.ts';
import type { Palette } from '../../ui/color.ts';
import { type Cell, columnText } from '../../ui/table.ts';

/** What a command finds out about a cluster besides whether it is well, as columns. */
interface Findings {
  readonly head: readonly string[];
  readonly cells: (document: never) => readonly string[];
}

interface Certificates {
  readonly certificates: readonly { readonly days: number }[];
  readonly authorities: readonly { readonly days: number }[];
}

const findings: Readonly<Record<string, Findings>> = {
  check: {
    head: ['ERRORS', 'WARNINGS'],
    cells: ({ findings: all }: { readonly findings: readonly Finding[] }) =>
      ['error', 'warning'].map((wanted) => String(all.filter(({ severity }) => severity === wanted).length)),
  },
  certs: {
    head: ['DAYS LEFT', 'OF AUTHORITIES'],
    cells: ({ nodes }: { readonly nodes: readonly Certificates[] }) =>
      (['certificates', 'authorities'] as const).map((kind) =>
        fewest(nodes.flatMap((node) => node[kind].map(({ days }) => days))),
      ),
  },
  validate: {
    head: ['NOT CHECKED'],
    cells: ({ notChecked }: { readonly notChecked: readonly unknown[] }) => [String(notChecked.length)],
  },
};

function fewest(days: readonly number[]): string {
  return days.length === 0 ? '-' : String(Math.min(...days));
}

/** The cells of a cluster; `undefined` for commands that show the state of its nodes. */
export function findingsIn(command: string, document: unknown): readonly string[] | undefined {
  const found = findings[command];
  if (found === undefined) return undefined;
  return document === undefined ? found.head.map(() => '-') : found.cells(document as never);
}

/** A line for each cluster, with what the command found out. */
export function findingsText(
  command: string,
  all: readonly { readonly row: ClusterRow; readonly found: readonly string[] }[],
  palette: Palette,
): string {
  return columnText(
    ['CLUSTER', 'STATE', ...(findings[command]?.head ?? []), 'REASON'],
    all.map(({ row: { name, state, fault }, found }): (string | Cell)[] => [
      name,
      { text: stateWords[state], paint: statePaints[state] },
      ...found,
      fault === undefined ? '' : `${fault.code}: ${fault.message}`,
    ]),
    palette,
  );
}

import cliTruncate from 'cli-truncate';
import type { ClusterRow } from '../clusters/cluster-row.ts';
import { oneLine } from '../core/wording.ts';
import { stateOrder, statePaints, stateWords } from './clusters-states.ts';
import { driftCell } from './status-table.ts';
import type { Cell } from './table.ts';

interface Column {
  readonly title: string;
  /** It may be cut to this width. */
  readonly least?: number;
  /** Left out if the others do not fit beside it. */
  readonly isSpare?: true;
  /** Where its texts are cut. Names of many clusters often differ at their end only. */
  readonly cut?: 'middle';
  readonly cell: (row: ClusterRow) => Cell;
}

const GAP = 2;
/** What stands for a value that there is not. */
const unknown: ReadonlySet<string> = new Set(['', '-', '?']);

const columns: readonly Column[] = [
  { title: 'CLUSTER', least: 16, cut: 'middle', cell: ({ name }) => ({ text: name }) },
  { title: 'STATE', cell: ({ state }) => ({ text: stateWords[state], paint: statePaints[state] }) },
  {
    title: 'READY',
    cell: ({ nodes }) =>
      nodes === undefined
        ? { text: '-' }
        : {
            text: `${nodes.ready}/${nodes.all}`,
            paint: nodes.ready === nodes.all ? 'green' : 'red',
          },
  },
  { title: 'K3S', least: 12, cell: ({ versions }) => ({ text: versions.join(', ') || '-' }) },
  { title: 'DRIFT', cell: ({ drift }) => driftCell(drift) },
  {
    title: 'LABELS',
    least: 10,
    isSpare: true,
    cell: ({ labels }) => ({
      text: Object.entries(labels)
        .map(([name, value]) => `${name}=${value}`)
        .join(','),
    }),
  },
  {
    title: 'REASON',
    least: 15,
    cell: ({ fault }) => ({ text: fault === undefined ? '' : `${fault.code}: ${fault.message}` }),
  },
];

/**
 * The table of `fleet status --all` and other commands that only look, to be laid out in columns two spaces apart: failed clusters first, then those that differ from their
 * inventory. Columns in which nothing is known are left out.
 * @param width of the terminal: reasons, labels and names are cut until a row fits. Absent for files and pipes
 */
export function clustersTable(
  rows: readonly ClusterRow[],
  width = Number.POSITIVE_INFINITY,
): { readonly head: readonly string[]; readonly rows: readonly (readonly Cell[])[] } {
  const sorted = [...rows].sort(
    (a, b) => stateOrder.indexOf(a.state) - stateOrder.indexOf(b.state) || inOrder.compare(a.name, b.name),
  );
  const filled = columns
    .map((column) => {
      const cells = sorted
        .map((row) => column.cell(row))
        .map((cell) => ({ ...cell, text: oneLine(cell.text) }));
      const widest = cells.reduce((most, { text }) => Math.max(most, text.length), column.title.length);
      const wanted = cells.every(({ text }) => unknown.has(text)) ? 0 : widest;
      return { column, cells, wanted, least: Math.min(wanted, column.least ?? wanted) };
    })
    .filter(({ wanted }) => wanted > 0);
  const total = (widths: readonly number[]): number => widths.reduce((sum, each) => sum + each + GAP, -GAP);
  const isTight = total(filled.map(({ least }) => least)) > width;
  const shown = filled.filter(({ column }) => !(isTight && column.isSpare === true));
  let tooWide = total(shown.map(({ wanted }) => wanted)) - width;
  // The last column is cut first, and the name last.
  const cut = new Map<Column, number>();
  for (const { column, wanted, least } of shown.toReversed()) {
    if (tooWide <= 0) break;
    const given = Math.max(least, wanted - tooWide);
    if (given < wanted) cut.set(column, given);
    tooWide -= wanted - given;
  }
  return {
    head: shown.map(({ column }) => column.title),
    rows: sorted.map((_, at) =>
      shown.flatMap(({ column, cells }) => {
        const cell = cells[at];
        const most = cut.get(column);
        if (cell === undefined) return [];
        return [
          most === undefined
            ? cell
            : { ...cell, text: cliTruncate(cell.text, most, { position: column.cut ?? 'end' }) },
        ];
      }),
    ),
  };
}

const inOrder = new Intl.Collator('en', { numeric: true });

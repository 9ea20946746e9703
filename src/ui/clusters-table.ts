import cliTruncate from 'cli-truncate';
import type { ClusterRow } from '../clusters/cluster-row.ts';
import { oneLine } from '../core/wording.ts';
import { stateOrder, statePaints, stateWords } from './clusters-states.ts';
import { driftCell } from './status-table.ts';
import type { Cell } from './table.ts';

interface Column {
  readonly title: string;
  /** The minimum width when truncated. */
  readonly minWidth?: number;
  /** Left out if the others do not fit beside it. */
  readonly isOptional?: true;
  /** Where cells are truncated. Cluster names often differ only at the end. */
  readonly cut?: 'middle';
  readonly cell: (row: ClusterRow) => Cell;
}

const GAP = 2;
/** Placeholders for an empty cell. */
const unknown: ReadonlySet<string> = new Set(['', '-', '?']);

const nameColumn: Column = {
  title: 'CLUSTER',
  minWidth: 16,
  cut: 'middle',
  cell: ({ name }) => ({ text: name }),
};
const versionColumn: Column = {
  title: 'K3S',
  minWidth: 12,
  cell: ({ versions }) => ({ text: versions.join(', ') || '-' }),
};
const lastColumns: readonly Column[] = [
  {
    title: 'LABELS',
    minWidth: 10,
    isOptional: true,
    cell: ({ labels }) => ({
      text: Object.entries(labels)
        .map(([name, value]) => `${name}=${value}`)
        .join(','),
    }),
  },
  {
    title: 'REASON',
    minWidth: 15,
    cell: ({ fault }) => ({ text: fault === undefined ? '' : `${fault.code}: ${fault.message}` }),
  },
];

const statusColumns: readonly Column[] = [
  nameColumn,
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
  versionColumn,
  { title: 'DRIFT', cell: ({ drift }) => driftCell(drift) },
  ...lastColumns,
];

/** A plan has changes, not drift: most of them come from an edit of the inventory. */
const planColumns: readonly Column[] = [
  nameColumn,
  {
    title: 'PLAN',
    cell: ({ state, drift = 0 }) => ({
      text: state === 'changed' ? `${drift} to change` : state === 'well' ? 'no changes' : stateWords[state],
      paint: statePaints[state],
    }),
  },
  versionColumn,
  ...lastColumns,
];

/**
 * The table of `fleet status --all` and other read-only commands, for `columnText`: failed clusters first, then drifted ones.
 * Empty columns are omitted.
 * @param width of the terminal: reasons, labels and names are truncated until a row fits. Absent for files and pipes
 */
export function clustersTable(
  rows: readonly ClusterRow[],
  width = Number.POSITIVE_INFINITY,
  kind: 'status' | 'plan' = 'status',
): { readonly head: readonly string[]; readonly rows: readonly (readonly Cell[])[] } {
  const sorted = [...rows].sort(
    (a, b) => stateOrder.indexOf(a.state) - stateOrder.indexOf(b.state) || inOrder.compare(a.name, b.name),
  );
  const filled = (kind === 'plan' ? planColumns : statusColumns)
    .map((column) => {
      const cells = sorted
        .map((row) => column.cell(row))
        .map((cell) => ({ ...cell, text: oneLine(cell.text) }));
      const widest = cells.reduce((most, { text }) => Math.max(most, text.length), column.title.length);
      const fullWidth = cells.every(({ text }) => unknown.has(text)) ? 0 : widest;
      return { column, cells, fullWidth, minWidth: Math.min(fullWidth, column.minWidth ?? fullWidth) };
    })
    .filter(({ fullWidth }) => fullWidth > 0);
  const total = (widths: readonly number[]): number => widths.reduce((sum, each) => sum + each + GAP, -GAP);
  const isTight = total(filled.map(({ minWidth }) => minWidth)) > width;
  const shown = filled.filter(({ column }) => !(isTight && column.isOptional === true));
  let tooWide = total(shown.map(({ fullWidth }) => fullWidth)) - width;
  // The last column is cut first, and the name last.
  const cut = new Map<Column, number>();
  for (const { column, fullWidth, minWidth } of shown.toReversed()) {
    if (tooWide <= 0) break;
    const given = Math.max(minWidth, fullWidth - tooWide);
    if (given < fullWidth) cut.set(column, given);
    tooWide -= fullWidth - given;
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

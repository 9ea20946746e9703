import type { ClusterRow } from '../clusters/cluster-row.ts';
import { stateOrder, statePaints, stateWords } from './clusters-states.ts';
import { driftCell } from './status-table.ts';
import { type Cell, type Table, withoutEmptyColumns } from './table.ts';

interface Column {
  readonly title: string;
  readonly cell: (row: ClusterRow) => Cell;
}

const nameColumn: Column = {
  title: 'CLUSTER',
  cell: ({ name }) => ({ text: name }),
};
const versionColumn: Column = {
  title: 'K3S',
  cell: ({ versions }) => ({ text: versions.join(', ') || '-' }),
};
const lastColumns: readonly Column[] = [
  {
    title: 'LABELS',
    cell: ({ labels }) => ({
      text: Object.entries(labels)
        .map(([name, value]) => `${name}=${value}`)
        .join(','),
    }),
  },
  {
    title: 'REASON',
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

/** The table of `fleet status --all` and other read-only commands: failed clusters first, then drifted ones. */
export function clustersTable(rows: readonly ClusterRow[], kind: 'status' | 'plan' = 'status'): Table {
  const sorted = rows.toSorted(
    (a, b) => stateOrder.indexOf(a.state) - stateOrder.indexOf(b.state) || inOrder.compare(a.name, b.name),
  );
  const columns = kind === 'plan' ? planColumns : statusColumns;
  return withoutEmptyColumns({
    head: columns.map(({ title }) => title),
    rows: sorted.map((row) => columns.map(({ cell }) => cell(row))),
  });
}

const inOrder = new Intl.Collator('en', { numeric: true });

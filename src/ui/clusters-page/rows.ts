import type { PageElement, PageWindow } from './dom.ts';
import type { PageCluster } from './filter.ts';

export interface PageColumn {
  /** Its name in `sort`; absent if the column is not sortable. */
  readonly key?: string;
  readonly title: string;
  /** Class of its cells. */
  readonly kind: string;
  readonly width: string;
  readonly text: (cluster: PageCluster) => string;
  /** An extra CSS class: `none` dims the value, `short` highlights it. */
  readonly mark?: (cluster: PageCluster) => string;
}

export interface PageRows {
  readonly columns: readonly PageColumn[];
  make(
    tag: string,
    attributes: Readonly<Record<string, string>>,
    ...children: readonly (PageElement | string)[]
  ): PageElement;
  row(
    cluster: PageCluster,
    state: { readonly number: number; readonly isOpen: boolean; readonly onKey: (key: string) => boolean },
  ): PageElement;
  details(cluster: PageCluster): PageElement;
}

/** Creates the row and details elements of clusters. */
export function pageRows(document: PageWindow['document'], clusters: readonly PageCluster[]): PageRows {
  const TAIL = 9;
  const make: PageRows['make'] = (tag, attributes, ...children) => {
    const element = document.createElement(tag);
    for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
    element.append(...children);
    return element;
  };

  const labels = (cluster: PageCluster): string =>
    Object.entries(cluster.labels)
      .map(([name, value]) => `${name}=${value}`)
      .join(' ');
  const drift = ({ drift: steps }: PageCluster): string => {
    if (steps === undefined) return 'unknown';
    return steps === 0 ? 'nothing' : `${steps} ${steps === 1 ? 'step' : 'steps'}`;
  };
  const versions = (cluster: PageCluster): string => cluster.versions.join(', ') || 'unknown';
  const reason = ({ fault }: PageCluster): string =>
    fault === undefined ? '' : `${fault.code}: ${fault.message}`;

  const all: readonly PageColumn[] = [
    {
      key: 'name',
      title: 'Cluster',
      kind: 'name',
      width: 'minmax(8rem, 2fr)',
      text: ({ name }) => name,
    },
    { key: 'state', title: 'State', kind: 'state', width: '7.5rem', text: ({ state }) => state },
    {
      key: 'ready',
      title: 'Ready',
      kind: 'ready',
      width: '4.5rem',
      text: ({ nodes }) => (nodes === undefined ? '?' : `${nodes.ready}/${nodes.all}`),
      mark: ({ nodes }) => (nodes !== undefined && nodes.ready < nodes.all ? 'short' : ''),
    },
    { key: 'version', title: 'k3s', kind: 'k3s', width: '9rem', text: versions },
    {
      key: 'drift',
      title: 'To change',
      kind: 'drift',
      width: '6.5rem',
      text: drift,
      mark: ({ drift: steps }) => (steps === undefined || steps === 0 ? 'none' : ''),
    },
    { title: 'Labels', kind: 'labels', width: 'minmax(4rem, 2fr)', text: labels },
    { title: 'Reason', kind: 'reason', width: 'minmax(6rem, 3fr)', text: reason },
  ];
  const columns = all.filter(
    ({ key, text }) => key !== undefined || clusters.some((cluster) => text(cluster) !== ''),
  );

  /** A definition list. */
  const terms = (kind: string, rows: readonly (readonly [string, PageElement | string])[]): PageElement =>
    make(
      'dl',
      { class: kind },
      ...rows.flatMap(([term, text]) => [make('dt', {}, term), make('dd', {}, text)]),
    );

  function problemOf({ fault, state }: PageCluster): readonly PageElement[] {
    if (fault === undefined) return [];
    const about = [fault.host, fault.step].filter(Boolean).join(', ');
    const { where } = fault;
    const place =
      where && [where.file, where.line, where.column].filter((part) => part !== undefined).join(':');
    return [
      make(
        'div',
        { class: `fault ${state}` },
        make('p', {}, make('b', {}, fault.code), about === '' ? '' : ` ${about}`),
        make('p', {}, fault.message),
        ...(place === undefined ? [] : [make('p', { class: 'where' }, place)]),
        ...(fault.fix === undefined ? [] : [make('p', { class: 'fix' }, fault.fix)]),
      ),
    ];
  }

  return {
    columns,
    make,
    row(cluster, { number, isOpen, onKey }) {
      // Long names often differ at their end only, so that stays visible.
      const isLong = cluster.name.length > 2 * TAIL;
      const name = make(
        'button',
        {
          type: 'button',
          'aria-expanded': String(isOpen),
          'aria-label': cluster.name,
          title: cluster.name,
          class: isLong ? 'long' : '',
        },
        ...(isLong
          ? [make('span', {}, cluster.name.slice(0, -TAIL)), make('span', {}, cluster.name.slice(-TAIL))]
          : [cluster.name]),
      );
      name.addEventListener('keydown', (event) => {
        if (onKey(event.key)) event.preventDefault();
      });
      return make(
        'div',
        {
          role: 'row',
          'aria-rowindex': String(number),
          class: `row ${cluster.state}${isOpen ? ' open' : ''}`,
        },
        make('span', { role: 'cell', class: 'name' }, name),
        ...columns.slice(1).map(({ kind, text, mark }) => {
          const content = text(cluster);
          return make(
            'span',
            { role: 'cell', class: `${kind} ${mark?.(cluster) ?? ''}`, title: content },
            content,
          );
        }),
      );
    },
    details(cluster) {
      const { nodes, state, flags } = cluster;
      const command = (name: string): PageElement => make('code', {}, `fleet ${name} ${flags}`);
      const about = terms('about', [
        ['Inventory', cluster.inventory],
        ['k3s', versions(cluster)],
        ['Nodes', nodes === undefined ? 'unknown' : `${nodes.ready} of ${nodes.all} ready`],
        ['To change', drift(cluster)],
        ['Labels', labels(cluster) || 'none'],
      ]);
      const commands = terms('commands', [
        ['See its nodes', command('status')],
        ...(state === 'ok'
          ? []
          : ([
              ['See what would change', command('plan')],
              ['Apply its inventory', command('up')],
            ] as const)),
      ]);
      return make(
        'div',
        { role: 'row', class: 'details' },
        make(
          'div',
          { role: 'cell' },
          ...problemOf(cluster),
          make('div', { class: 'sides' }, about, commands),
        ),
      );
    },
  };
}

import type { ClusterRow } from '../../clusters/cluster-row.ts';
import { orElse } from '../../core/or-else.ts';
import type { ShownProblem } from '../../engine/events/event-error.ts';

/** A cluster on the clusters page. Its strings are safe to display. */
export interface PageCluster extends Pick<ClusterRow, 'name' | 'labels' | 'versions' | 'inventory'> {
  readonly state: string;
  readonly nodes?: ClusterRow['nodes'];
  readonly drift?: number | undefined;
  readonly fault?: ShownProblem | undefined;
  /** The flags that select only this cluster. */
  readonly flags: string;
}

/** The view state of the page, mirrored in its URL: `#state=failed,drifted&site=north&q=disk&sort=-name`. */
export interface Request {
  /** Search words, which must all match. */
  readonly text: string;
  /** The allowed values by filter: `state`, `version`, or the name of a label. An empty value stands for "has none". */
  readonly filters: ReadonlyMap<string, readonly string[]>;
  /** A column, with `-` in front for the reverse order. */
  readonly sort: string;
  /** The cluster whose details are shown. */
  readonly open: string;
}

export interface Found {
  readonly clusters: readonly PageCluster[];
  /** By filter and value, in order: how many clusters would be shown if this filter allowed that value alone. */
  readonly counts: ReadonlyMap<string, ReadonlyMap<string, number>>;
}

export interface ClusterFilter {
  /** `state`, `version` and the labels, by name. */
  readonly filters: readonly string[];
  read(address: string): Request;
  write(request: Request): string;
  find(request: Request): Found;
}

/**
 * Filters, counts and sorts the clusters of the page.
 * @param clusters by name
 * @param order the states and the versions in the order in which they are sorted
 */
export function clusterFilter(
  clusters: readonly PageCluster[],
  order: { readonly states: readonly string[]; readonly versions: readonly string[] },
): ClusterFilter {
  const reserved = ['state', 'version', 'q', 'sort', 'cluster'];
  const LABEL = 'label.';
  const labelOf = (filter: string): string =>
    filter.startsWith(LABEL) ? filter.slice(LABEL.length) : filter;
  const labels = [...new Set(clusters.flatMap((cluster) => Object.keys(cluster.labels)))].sort();
  // A label may have the name of a reserved URL parameter.
  const filters = [
    'state',
    'version',
    ...labels.map((name) => (reserved.includes(name) || name.startsWith(LABEL) ? LABEL + name : name)),
  ];
  const texts = clusters.map(({ name, state, inventory, versions, labels: given, fault }) =>
    [
      name,
      state,
      inventory,
      ...versions,
      ...Object.entries(given).map((label) => label.join('=')),
      ...(fault === undefined ? [] : [fault.code, fault.message, fault.host, fault.step]),
    ]
      .join('\n')
      .toLowerCase(),
  );

  function valuesOf(cluster: PageCluster, filter: string): readonly string[] {
    if (filter === 'state') return [cluster.state];
    if (filter === 'version') return cluster.versions.length === 0 ? [''] : cluster.versions;
    const name = labelOf(filter);
    return [Object.hasOwn(cluster.labels, name) ? (cluster.labels[name] ?? '') : ''];
  }

  /** The sort key of a column, ascending. */
  function rankOf(cluster: PageCluster, column: string): number {
    if (column === 'state') return order.states.indexOf(cluster.state);
    if (column === 'version') {
      const [newest] = cluster.versions;
      return newest === undefined ? order.versions.length : order.versions.indexOf(newest);
    }
    if (column === 'ready') return cluster.nodes === undefined ? 0 : cluster.nodes.ready - cluster.nodes.all;
    if (column === 'drift') return -(cluster.drift ?? 0);
    return 0;
  }

  /** Caches the cluster indexes in the last sort order, because usually only the filters change. */
  let inOrder: { readonly sort: string; readonly numbers: readonly number[] } | undefined;
  function sorted(sort: string): readonly number[] {
    if (inOrder?.sort === sort) return inOrder.numbers;
    const isReverse = sort.startsWith('-');
    const column = isReverse ? sort.slice(1) : sort;
    const ranks = clusters.map((cluster) => rankOf(cluster, column));
    const numbers = [...clusters.keys()];
    if (column === 'name') {
      if (isReverse) numbers.reverse();
    } else {
      const factor = isReverse ? -1 : 1;
      // The sort is stable, so ties stay in name order.
      numbers.sort((a, b) => factor * ((ranks[a] ?? 0) - (ranks[b] ?? 0)));
    }
    inOrder = { sort, numbers };
    return numbers;
  }

  const byNumber = new Intl.Collator('en', { numeric: true });
  /** The different values of a filter in order, and which of them each cluster has. */
  interface Values {
    readonly all: readonly string[];
    readonly of: readonly (readonly number[])[];
  }
  const known = new Map<string, Values>();
  function valuesBy(filter: string): Values {
    const before = known.get(filter);
    if (before !== undefined) return before;
    const all = [...new Set(clusters.flatMap((cluster) => valuesOf(cluster, filter)))].sort(byNumber.compare);
    const numbers = new Map(all.map((value, number) => [value, number]));
    const of = clusters.map((cluster) => valuesOf(cluster, filter).map((value) => numbers.get(value) ?? 0));
    const values = { all, of };
    known.set(filter, values);
    return values;
  }

  function decoded(text: string): string {
    return orElse(() => decodeURIComponent(text), text);
  }

  return {
    filters,
    read(address) {
      const parts = address
        .replace(/^#/, '')
        .split('&')
        .filter((part) => part !== '')
        .map((part) => {
          const at = part.includes('=') ? part.indexOf('=') : part.length;
          return { name: decoded(part.slice(0, at)), value: part.slice(at + 1) };
        });
      const lastOf = (name: string): string | undefined => {
        const value = parts.findLast((part) => part.name === name)?.value;
        return value === undefined ? undefined : decoded(value);
      };
      return {
        text: lastOf('q') ?? '',
        sort: lastOf('sort') ?? 'state',
        open: lastOf('cluster') ?? '',
        filters: new Map(
          parts
            .filter(({ name }) => !['q', 'sort', 'cluster'].includes(name))
            .map(({ name, value }) => [name, value.split(',').map(decoded)]),
        ),
      };
    },
    write(request) {
      const encoded = (text: string): string => encodeURIComponent(text).replaceAll('%2B', '+');
      const parts = [
        ...[...request.filters].map(([name, values]) => [encoded(name), values.map(encoded).join(',')]),
        ...(request.text.trim() === '' ? [] : [['q', encoded(request.text.trim())]]),
        ...(request.sort === 'state' ? [] : [['sort', encoded(request.sort)]]),
        ...(request.open === '' ? [] : [['cluster', encoded(request.open)]]),
      ];
      return `#${parts.map((part) => part.join('=')).join('&')}`;
    },
    find(request) {
      const words = request.text.toLowerCase().split(/\s+/).filter(Boolean);
      // A link may name a label that no cluster has.
      const names = [...new Set([...filters, ...request.filters.keys()])];
      const checks = names.map((name) => {
        const { all, of } = valuesBy(name);
        const allowed = request.filters.get(name);
        return {
          name,
          all,
          of,
          isAllowed: allowed && all.map((value) => allowed.includes(value)),
          counts: all.map(() => 0),
        };
      });
      const found: PageCluster[] = [];
      for (const number of sorted(request.sort)) {
        const cluster = clusters[number];
        const text = texts[number] ?? '';
        if (cluster === undefined || !words.every((word) => text.includes(word))) continue;
        const rejecting = checks.filter(
          ({ isAllowed, of }) =>
            isAllowed !== undefined && of[number]?.some((value) => isAllowed[value]) !== true,
        );
        if (rejecting.length === 0) found.push(cluster);
        if (rejecting.length > 1) continue;
        for (const { counts, of } of rejecting.length === 0 ? checks : rejecting) {
          for (const value of of[number] ?? []) counts[value] = (counts[value] ?? 0) + 1;
        }
      }
      const counted = checks.map(({ name, all, counts }): [string, ReadonlyMap<string, number>] => [
        name,
        new Map(all.map((value, at) => [value, counts[at] ?? 0])),
      ]);
      return { clusters: found, counts: new Map(counted) };
    },
  };
}

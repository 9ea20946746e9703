import type { PageElement, PageWindow } from './dom.ts';
import { clusterFilter, type PageCluster, type Request } from './filter.ts';
import { pageList } from './list.ts';
import { pageRows } from './rows.ts';

/** The JSON that is embedded in the page. */
export interface PageData {
  readonly clusters: readonly PageCluster[];
  readonly states: readonly string[];
  /** Newest first. */
  readonly versions: readonly string[];
}

/** The limit for the values in a label's dropdown; others are found by search. */
const MOST_VALUES = 200;
/** Browsers rate-limit URL changes, so the URL is not updated on every keystroke. */
const ADDRESS_DELAY_MS = 250;

/** Keeps the controls, the URL and the list in sync. */
export function connectControls(window: PageWindow): void {
  const { document } = window;
  const byId = (id: string): PageElement => document.getElementById(id) ?? document.createElement('div');
  const data = JSON.parse(byId('data').textContent ?? '') as PageData;
  const filter = clusterFilter(data.clusters, data);
  const { columns, make, ...rows } = pageRows(document, data.clusters);
  let request: Request = filter.read(window.location.hash);
  let shown: readonly PageCluster[] = [];

  const amount = (value: number): string => value.toLocaleString('en');
  const inWords = (value: number): string => `${amount(value)} ${value === 1 ? 'cluster' : 'clusters'}`;

  let addressTimer = 0;
  function keepAddress(): void {
    window.clearTimeout(addressTimer);
    addressTimer = window.setTimeout(() => {
      window.history.replaceState(null, '', filter.write(request));
    }, ADDRESS_DELAY_MS);
  }

  function change(next: Partial<Request>): void {
    request = { ...request, ...next };
    paint();
    keepAddress();
  }

  function allow(name: string, values: readonly string[]): void {
    const filters = new Map(request.filters);
    if (values.length === 0) filters.delete(name);
    else filters.set(name, values);
    change({ filters });
  }

  const list = pageList<PageCluster>(window, byId('rows'), {
    row(cluster, at, isOpen) {
      const onKey = (key: string): boolean => {
        const to = { ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: shown.length - 1 }[key];
        if (to !== undefined) list.focus(to);
        return to !== undefined;
      };
      // The heading is row 1.
      const row = rows.row(cluster, { number: at + 2, isOpen, onKey });
      // The name is a button for keyboards and screen readers; a mouse or a finger may hit the whole row.
      row.addEventListener('click', () => {
        const open = cluster.name === request.open ? undefined : cluster;
        request = { ...request, open: open?.name ?? '' };
        list.open(open, cluster);
        keepAddress();
      });
      return row;
    },
    details: rows.details,
  });

  const heads = columns.map(({ key, title }) => {
    const head = make('span', { role: 'columnheader' });
    if (key === undefined) head.append(title);
    else {
      const button = make('button', { type: 'button' }, title);
      button.addEventListener('click', () => change({ sort: request.sort === key ? `-${key}` : key }));
      head.append(button);
    }
    return { key, head };
  });
  byId('head').append(...heads.map(({ head }) => head));
  byId('table').style.setProperty('--columns', columns.map(({ width }) => width).join(' '));

  const sort = byId('sort');
  sort.append(
    ...columns.flatMap(({ key, title }) =>
      key === undefined ? [] : [make('option', { value: key }, title)],
    ),
  );
  sort.addEventListener('change', () => change({ sort: sort.value }));

  const search = byId('search');
  search.addEventListener('input', () => change({ text: search.value }));

  const states = data.states.map((state) => {
    const number = make('b', {});
    const button = make('button', { type: 'button' }, number, ` ${state}`);
    button.addEventListener('click', () => {
      const now = request.filters.get('state') ?? [];
      allow('state', now.includes(state) ? now.filter((each) => each !== state) : [...now, state]);
    });
    return { state, number, button };
  });
  byId('states').append(...states.map(({ button }) => make('li', {}, button)));

  byId('clear').addEventListener('click', () => {
    change({ filters: new Map(), text: '' });
    search.focus();
  });

  /** The dropdowns for versions and labels, created on first use: a link may name a label that no cluster has. */
  const choosers = new Map<string, PageElement>();
  function chooserOf(name: string): PageElement {
    const known = choosers.get(name);
    if (known !== undefined) return known;
    const chooser = make('select', {});
    chooser.addEventListener('change', () =>
      allow(name, chooser.value === '' ? [] : [chooser.value.slice(1)]),
    );
    const title = name === 'version' ? 'k3s' : name.replace(/^label\./, '');
    byId('choosers').insertBefore(make('label', {}, make('span', { title }, title), chooser), byId('by'));
    choosers.set(name, chooser);
    return chooser;
  }

  function paintChooser(name: string, counts: ReadonlyMap<string, number>): void {
    const chooser = chooserOf(name);
    const chosen = request.filters.get(name) ?? [];
    const known = name === 'version' ? data.versions.filter((each) => counts.has(each)) : [...counts.keys()];
    const titled = (value: string): string => value || (name === 'version' ? 'unknown' : 'none');
    const options = [...new Set([...chosen, ...known.slice(0, MOST_VALUES)])].map((value) =>
      make('option', { value: `=${value}` }, `${titled(value)} (${amount(counts.get(value) ?? 0)})`),
    );
    const more = known.length - MOST_VALUES;
    chooser.replaceChildren(
      make('option', { value: '' }, 'all'),
      // Only a link can select several values.
      ...(chosen.length > 1
        ? [make('option', { value: 'several', disabled: '' }, chosen.map(titled).join(', '))]
        : []),
      ...options,
      ...(more > 0 ? [make('option', { disabled: '' }, `${amount(more)} more: search for them`)] : []),
    );
    chooser.value = chosen.length > 1 ? 'several' : chosen.map((value) => `=${value}`).join('');
    chooser.className = chosen.length > 0 ? 'chosen' : '';
  }

  function paint(): void {
    const found = filter.find(request);
    shown = found.clusters;
    const chosenStates = request.filters.get('state') ?? [];
    for (const { state, number, button } of states) {
      const many = found.counts.get('state')?.get(state) ?? 0;
      number.textContent = amount(many);
      button.setAttribute('aria-pressed', String(chosenStates.includes(state)));
      button.className = `${state}${many === 0 ? ' none' : ''}`;
    }
    for (const [name, counts] of found.counts) if (name !== 'state') paintChooser(name, counts);
    const column = request.sort.replace('-', '');
    for (const { key, head } of heads) {
      const order = request.sort.startsWith('-') ? 'descending' : 'ascending';
      head.setAttribute('aria-sort', key === column ? order : 'none');
    }
    sort.value = column;
    if (search.value !== request.text) search.value = request.text;
    byId('clear').hidden = request.filters.size === 0 && request.text === '';
    const all = inWords(data.clusters.length);
    byId('found').textContent =
      shown.length === data.clusters.length ? all : `${amount(shown.length)} of ${all}`;
    byId('nothing').hidden = shown.length > 0;
    byId('table').hidden = shown.length === 0;
    byId('table').setAttribute('aria-rowcount', String(shown.length + 1));
    list.show(
      shown,
      shown.find(({ name }) => name === request.open),
    );
  }

  /** Narrow windows have a heading to open the filters; wide ones have none and always show them. */
  function unfold(): void {
    const isWide = byId('fold').getBoundingClientRect().height === 0;
    if (isWide || [...request.filters.keys()].some((name) => name !== 'state'))
      byId('more').setAttribute('open', '');
  }

  function follow(): void {
    request = filter.read(window.location.hash);
    unfold();
    paint();
    const at = shown.findIndex(({ name }) => name === request.open);
    if (at >= 0) list.focus(at);
  }
  window.addEventListener('resize', unfold);
  window.addEventListener('hashchange', follow);
  follow();
}

import { isDict } from '../../../core/dict.ts';
import { secondsIn } from '../../../core/duration.ts';
import type { FleetError } from '../../../core/errors.ts';
import { meant } from '../../../core/nearest.ts';
import { orElse } from '../../../core/or-else.ts';
import { Secret } from '../../../core/secrets/secret.ts';
import type { Host } from '../../../engine/fleet.ts';
import { entryProblem, firstErrors } from '../entry-problems.ts';
import type { Chart, ChartAccess, ChartSource } from './chart.ts';
import { ChartEntry, entryOf, type KnownChart } from './chart-entry.ts';
import { chartNameTwice, chartNotDict, chartsNotList } from './error-codes.ts';
import { InvalidCharts, readAll, readEach } from './invalid-charts.ts';
import { knownCharts } from './known-charts.ts';

const defaultTimeoutS = 300;

/** The keys that every entry in `charts` accepts. */
const chartKeys = [
  'name',
  'repository',
  'chart',
  'version',
  'namespace',
  'values',
  'values_files',
  'objects',
  'wait',
  'timeout',
  'bootstrap',
  'state',
  'username',
  'password',
  'ca_file',
] as const;

/** All charts, or else the errors in their settings. */
export interface ReadCharts {
  readonly charts: readonly Chart[];
  readonly errors: readonly FleetError[];
}

/**
 * The charts of a host's variables, in order. The entry of a built-in chart may expand to several charts.
 * @param written the host with `charts` as the user wrote it, if `host` has `implied` more charts before those
 */
export function readCharts(host: Host, written: Host = host, implied = 0): ReadCharts {
  try {
    return { charts: chartsOfHost(host), errors: [] };
  } catch (error) {
    if (!(error instanceof InvalidCharts)) throw error;
    const errors = firstErrors(error.problems, ({ problem, keys }) => {
      const shifted = keys.map((key, depth) => (depth === 0 ? Number(key) - implied : key));
      return entryProblem(written, 'charts', { keys: shifted }, problem);
    });
    return { charts: [], errors };
  }
}

function chartsOfHost(host: Host): readonly Chart[] {
  const value = host.vars.get('charts');
  if (value === undefined || value === null || value === '') return [];
  if (!Array.isArray(value)) throw new InvalidCharts([{ problem: chartsNotList(), keys: [] }]);
  const names = new Set<string>();
  return readEach(value, (item: unknown, index) => {
    const entry = entryOf(item);
    if (!isDict(entry)) throw new InvalidCharts([{ problem: chartNotDict({ index }), keys: [index] }]);
    const charts = chartsIn(new ChartEntry(host, entry, index));
    const duplicate = charts.find(({ name }) => names.has(name));
    for (const { name } of charts) names.add(name);
    if (duplicate === undefined) return charts;
    throw new InvalidCharts([{ problem: chartNameTwice({ chart: duplicate.name }), keys: [index] }]);
  }).flat();
}

function chartsIn(entry: ChartEntry): readonly Chart[] {
  const known: KnownChart | undefined = hasSource(entry) ? undefined : knownCharts.get(entry.name);
  const keys: readonly string[] = [...chartKeys, ...(known?.keys ?? [])];
  // First and alone, because a misspelt key would also be reported as missing.
  readEach(Object.keys(entry.entry), (key) => {
    if (keys.includes(key)) return;
    throw entry.error(
      `has the unknown setting ${JSON.stringify(key)}`,
      meant(key, keys, `Valid keys: ${keys.join(', ')}. Helm values belong under values.`),
      [key],
    );
  });
  const plain = plainChart(entry, known);
  return known === undefined ? [plain] : known.charts(entry, plain);
}

function hasSource(entry: ChartEntry): boolean {
  return entry.has('repository') || entry.has('chart') || entry.has('objects');
}

function plainChart(entry: ChartEntry, known: KnownChart | undefined): Chart {
  // A chart that is to be removed needs no source, and a misspelt state may mean that.
  const needsSource = (): boolean => hasSource(entry) || orElse(() => stateOf(entry), 'absent') === 'present';
  return readAll<Chart>({
    name: () => entry.name,
    source: () => (needsSource() ? sourceOf(entry, known) : { from: 'objects', objects: [] }),
    namespace: () => entry.text('namespace') ?? known?.namespace ?? 'default',
    valuesFiles: () => entry.texts('values_files'),
    values: () => entry.dict('values'),
    wait: () => entry.flag('wait') ?? known !== undefined,
    timeoutS: () => timeoutOf(entry),
    bootstrap: () => entry.flag('bootstrap') ?? false,
    state: () => stateOf(entry),
    access: () => accessOf(entry),
  });
}

function timeoutOf(entry: ChartEntry): number {
  const timeout = entry.text('timeout');
  const timeoutS = timeout === undefined ? defaultTimeoutS : secondsIn(timeout);
  if (timeoutS !== undefined && timeoutS >= 1) return timeoutS;
  throw entry.error(`has timeout: ${timeout}`, 'Write for example 300 or 10m.', ['timeout']);
}

function stateOf(entry: ChartEntry): Chart['state'] {
  const state = entry.text('state') ?? 'present';
  if (state === 'present' || state === 'absent') return state;
  throw entry.error(`has state: ${state}`, 'Write present or absent.', ['state']);
}

function sourceOf(entry: ChartEntry, known: KnownChart | undefined): ChartSource {
  const version = entry.text('version') ?? known?.version;
  if (known !== undefined) return { from: 'repository', url: known.repository, chart: entry.name, version };
  if (entry.has('objects')) {
    const objects = entry.entry.objects;
    if (Array.isArray(objects) && objects.every(isDict)) return { from: 'objects', objects };
    throw entry.error('has objects that are not a list of Kubernetes objects', undefined, ['objects']);
  }
  const repository = entry.text('repository');
  const chart = entry.text('chart');
  const address = chart ?? repository ?? '';
  if (repository?.startsWith('oci://') === true) {
    const registry = repository.slice('oci://'.length).replace(/\/+$/, '');
    // Helm needs the full reference, so `repository` and `chart` are joined.
    return { from: 'registry', name: chart === undefined ? registry : `${registry}/${chart}`, version };
  }
  if (repository !== undefined) {
    if (!/^https?:\/\/[^/]/.test(repository))
      throw entry.error(
        `has the repository ${JSON.stringify(repository)}`,
        'Write a URL that begins with https:// or oci://.',
        ['repository'],
      );
    return { from: 'repository', url: repository, chart: chart ?? entry.name, version };
  }
  if (address.startsWith('oci://'))
    return { from: 'registry', name: address.slice('oci://'.length), version };
  if (/^https?:\/\//.test(address)) return { from: 'address', url: address };
  if (/^[.~]?\/|^\.\.\/|\.tgz$/.test(address)) return { from: 'path', path: address };
  throw entry.error(
    'has no repository and is not a built-in chart',
    `Add its repository, or use a built-in chart: ${[...knownCharts.keys()].join(', ')}.`,
  );
}

function accessOf(entry: ChartEntry): ChartAccess {
  const [username, password, caFile] = ['username', 'password', 'ca_file'].map((key) => entry.text(key));
  return {
    ...(username === undefined ? {} : { username }),
    ...(password === undefined ? {} : { password: new Secret(password) }),
    ...(caFile === undefined ? {} : { caFile }),
  };
}

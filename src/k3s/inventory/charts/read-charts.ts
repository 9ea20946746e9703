import { isDict } from '../../../core/dict.ts';
import { secondsIn } from '../../../core/duration.ts';
import { meant } from '../../../core/nearest.ts';
import { Secret } from '../../../core/secret.ts';
import type { Host } from '../../../engine/fleet.ts';
import { variableProblem } from '../variable-problem.ts';
import type { Chart, ChartAccess, ChartSource } from './chart.ts';
import { ChartEntry, entryOf, type KnownChart } from './chart-entry.ts';
import { chartNameTwice, chartNotDict, chartsNotList } from './error-codes.ts';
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

/** The charts of a host's variables, in order. The entry of a built-in chart may expand to several charts. */
export function readCharts(host: Host): readonly Chart[] {
  const value = host.vars.get('charts');
  if (value === undefined || value === null || value === '') return [];
  if (!Array.isArray(value)) throw variableProblem(host, 'charts', chartsNotList());
  const charts = value.flatMap((item: unknown, index) => {
    const entry = entryOf(item);
    if (!isDict(entry)) throw variableProblem(host, 'charts', chartNotDict({ index }));
    return chartsIn(new ChartEntry(host, entry, index));
  });
  const duplicate = charts.find(({ name }, index) => charts.findIndex((one) => one.name === name) !== index);
  if (duplicate === undefined) return charts;
  throw variableProblem(host, 'charts', chartNameTwice({ chart: duplicate.name }));
}

function chartsIn(entry: ChartEntry): readonly Chart[] {
  const known: KnownChart | undefined = hasSource(entry) ? undefined : knownCharts.get(entry.name);
  const keys = [...chartKeys, ...(known?.keys ?? [])];
  const unknownKey = Object.keys(entry.entry).find((key) => !keys.includes(key));
  if (unknownKey !== undefined)
    throw entry.error(
      `has the unknown setting ${JSON.stringify(unknownKey)}`,
      meant(unknownKey, keys, `Valid keys: ${keys.join(', ')}. Helm values belong under values.`),
    );
  const plain = plainChart(entry, known);
  return known === undefined ? [plain] : known.charts(entry, plain);
}

function hasSource(entry: ChartEntry): boolean {
  return entry.has('repository') || entry.has('chart') || entry.has('objects');
}

function plainChart(entry: ChartEntry, known: KnownChart | undefined): Chart {
  const timeout = entry.text('timeout');
  const timeoutS = timeout === undefined ? defaultTimeoutS : secondsIn(timeout);
  if (timeoutS === undefined || timeoutS < 1)
    throw entry.error(`has timeout: ${timeout}`, 'Write for example 300 or 10m.');
  const state = entry.text('state') ?? 'present';
  if (state !== 'present' && state !== 'absent')
    throw entry.error(`has state: ${state}`, 'Write present or absent.');
  return {
    name: entry.name,
    source:
      state === 'absent' && !hasSource(entry) ? { from: 'objects', objects: [] } : sourceOf(entry, known),
    namespace: entry.text('namespace') ?? known?.namespace ?? 'default',
    valuesFiles: entry.texts('values_files'),
    values: entry.dict('values'),
    wait: entry.flag('wait') ?? known !== undefined,
    timeoutS,
    bootstrap: entry.flag('bootstrap') ?? false,
    state,
    access: accessOf(entry),
  };
}

function sourceOf(entry: ChartEntry, known: KnownChart | undefined): ChartSource {
  const version = entry.text('version') ?? known?.version;
  if (known !== undefined) return { from: 'repository', url: known.repository, chart: entry.name, version };
  if (entry.has('objects')) {
    const objects = entry.entry.objects;
    if (Array.isArray(objects) && objects.every(isDict)) return { from: 'objects', objects };
    throw entry.error('has objects that are not a list of Kubernetes objects');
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

import { isDict } from '../../../core/dict.ts';
import { secondsIn } from '../../../core/duration.ts';
import { meant } from '../../../core/nearest.ts';
import { Secret } from '../../../core/secret.ts';
import type { Host } from '../../../engine/fleet.ts';
import { variableProblem } from '../variable-fault.ts';
import type { Chart, ChartAccess, ChartSource } from './chart.ts';
import { ChartEntry, entryOf, type KnownChart } from './chart-entry.ts';
import { knownCharts } from './known-charts.ts';

const usualTimeoutS = 300;

/** The keys of every entry in `charts`. */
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

/** The charts of a host's variables, in order. One entry of a chart that fleet knows may stand for several. */
export function readCharts(host: Host): readonly Chart[] {
  const value = host.vars.get('charts');
  if (value === undefined || value === null || value === '') return [];
  if (!Array.isArray(value))
    throw variableProblem(host, 'charts', {
      code: 'VARIABLE_TYPE',
      message: '"charts" must be a list',
      fix: 'Begin each chart with a hyphen: - name: podinfo',
    });
  const charts = value.flatMap((item: unknown, index) => {
    const entry = entryOf(item);
    if (!isDict(entry))
      throw variableProblem(host, 'charts', {
        code: 'CHART_SETTING',
        message: `charts[${index}] is not a dict`,
        fix: 'Write for example - {name: podinfo, repository: https://charts.example.org}.',
      });
    return chartsIn(new ChartEntry(host, entry, index));
  });
  const twice = charts.find(({ name }, index) => charts.findIndex((one) => one.name === name) !== index);
  if (twice === undefined) return charts;
  throw variableProblem(host, 'charts', {
    code: 'CHART_SETTING',
    message: `two charts have the name ${twice.name}`,
    fix: 'Give one of them another name; `chart` says which chart it is.',
  });
}

function chartsIn(entry: ChartEntry): readonly Chart[] {
  const known: KnownChart | undefined = hasSource(entry) ? undefined : knownCharts.get(entry.name);
  const keys = [...chartKeys, ...(known?.keys ?? [])];
  const wrong = Object.keys(entry.entry).find((key) => !keys.includes(key));
  if (wrong !== undefined)
    throw entry.fault(
      `has the unknown setting ${JSON.stringify(wrong)}`,
      meant(wrong, keys, `It can have ${keys.join(', ')}. Settings of the chart itself belong to values.`),
    );
  const own = plainChart(entry, known);
  return known === undefined ? [own] : known.charts(entry, own);
}

function hasSource(entry: ChartEntry): boolean {
  return entry.has('repository') || entry.has('chart') || entry.has('objects');
}

function plainChart(entry: ChartEntry, known: KnownChart | undefined): Chart {
  const timeout = entry.text('timeout');
  const timeoutS = timeout === undefined ? usualTimeoutS : secondsIn(timeout);
  if (timeoutS === undefined || timeoutS < 1)
    throw entry.fault(`has timeout: ${timeout}`, 'Write for example 300 or 10m.');
  const state = entry.text('state') ?? 'present';
  if (state !== 'present' && state !== 'absent')
    throw entry.fault(`has state: ${state}`, 'Write present or absent.');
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
  if (known !== undefined)
    return { from: 'repository', url: known.repository, chart: known.chart ?? entry.name, version };
  if (entry.has('objects')) {
    const objects = entry.entry.objects;
    if (Array.isArray(objects) && objects.every(isDict)) return { from: 'objects', objects };
    throw entry.fault('has objects that are not a list of Kubernetes objects');
  }
  const repository = entry.text('repository');
  const chart = entry.text('chart');
  const address = chart ?? repository ?? '';
  if (repository?.startsWith('oci://') === true) {
    const place = repository.slice('oci://'.length).replace(/\/+$/, '');
    // Helm wants the whole name; a registry and a chart beside it mean the same.
    return { from: 'registry', name: chart === undefined ? place : `${place}/${chart}`, version };
  }
  if (repository !== undefined) {
    if (!/^https?:\/\/[^/]/.test(repository))
      throw entry.fault(
        `has the repository ${JSON.stringify(repository)}`,
        'Write an address that begins with https:// or oci://.',
      );
    return { from: 'repository', url: repository, chart: chart ?? entry.name, version };
  }
  if (address.startsWith('oci://'))
    return { from: 'registry', name: address.slice('oci://'.length), version };
  if (/^https?:\/\//.test(address)) return { from: 'address', url: address };
  if (/^[.~]?\/|^\.\.\/|\.tgz$/.test(address)) return { from: 'path', path: address };
  throw entry.fault(
    'has no repository, and fleet does not know it',
    `Add its repository, or use a chart that fleet knows: ${[...knownCharts.keys()].join(', ')}.`,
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

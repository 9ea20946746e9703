import { parse } from 'yaml';
import { isDict } from '../../../core/dict.ts';
import { secondsIn } from '../../../core/duration.ts';
import { meant } from '../../../core/nearest.ts';
import { Secret } from '../../../core/secret.ts';
import { truthOf } from '../../../core/truth.ts';
import type { Host } from '../../../engine/fleet.ts';
import { variableFault } from '../variable-fault.ts';
import type { Chart, ChartAccess, ChartSource } from './chart.ts';
import { type KnownChart, knownCharts } from './known-charts.ts';

const usualTimeoutS = 300;

/** The keys of every entry in `charts`. */
export const chartKeys = [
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

type Entry = Readonly<Record<string, unknown>>;

/** What one entry of `charts` says. A problem in it is a fault of the variable. */
export class ChartEntry {
  readonly name: string;

  constructor(
    readonly host: Host,
    readonly entry: Entry,
    readonly index: number,
  ) {
    this.name = `charts[${index}]`;
    const name = this.text('name');
    if (name === undefined)
      throw this.fault('has no name', 'Give each chart a name: it is the name of its Helm release.');
    // Helm allows 53 characters, so that the names that charts derive from it fit into 63.
    if (!/^[a-z0-9](?:[-a-z0-9]{0,51}[a-z0-9])?$/.test(name))
      throw this.fault(
        `has the name ${JSON.stringify(name)}, which Kubernetes does not accept`,
        'Use up to 53 lower-case letters, digits and hyphens.',
      );
    this.name = name;
  }

  has(key: string): boolean {
    const value = this.entry[key];
    return value !== undefined && value !== null && value !== '';
  }

  text(key: string): string | undefined {
    const value = this.entry[key];
    if (!this.has(key)) return undefined;
    const plain = value instanceof Secret ? value.plain : value;
    if (['string', 'number', 'bigint', 'boolean'].includes(typeof plain)) return String(plain).trim();
    throw this.fault(`has ${key} that is not a text`);
  }

  flag(key: string): boolean | undefined {
    const text = this.text(key);
    const truth = truthOf(text);
    if (text === undefined || truth !== undefined) return truth;
    throw this.fault(`has ${key}: ${JSON.stringify(text)}`, 'Write true or false.');
  }

  texts(key: string): readonly string[] {
    const value = this.entry[key];
    if (!this.has(key)) return [];
    if (!Array.isArray(value)) return [this.text(key) ?? ''];
    return value.map((item: unknown) => {
      if (typeof item === 'string' || typeof item === 'number') return String(item);
      throw this.fault(`has ${key} that is not a list of texts`);
    });
  }

  /** A dict, or YAML text with one. */
  dict(key: string): Readonly<Record<string, unknown>> {
    if (!this.has(key)) return {};
    const value = this.#parsed(key);
    if (isDict(value)) return value;
    throw this.fault(`has ${key} that are not a dict`, 'Write them as YAML, as in a values.yaml of Helm.');
  }

  /** Another entry of the same list. */
  sibling(name: string): ChartEntry | undefined {
    const entries = [this.host.vars.get('charts')].flat().map(entryOf);
    const index = entries.findIndex((entry) => isDict(entry) && entry.name === name);
    const entry = entries[index];
    return isDict(entry) ? new ChartEntry(this.host, entry, index) : undefined;
  }

  /** @param fix what to do; the problem is told with the name of the chart */
  fault(problem: string, fix = 'Correct it; docs/services.md says what a chart takes.'): Error {
    return variableFault(this.host, 'charts', {
      code: 'CHART_SETTING',
      message: `the chart ${this.name} ${problem}`,
      fix,
    });
  }

  #parsed(key: string): unknown {
    const value = this.entry[key];
    const text = value instanceof Secret ? value.reveal() : value;
    if (typeof text !== 'string') return value;
    try {
      const parsed: unknown = parse(text);
      // Of a text that is secret nobody knows which value is.
      return value instanceof Secret && isDict(parsed) ? allSecret(parsed) : parsed;
    } catch {
      throw this.fault(`has ${key} that are not valid YAML`);
    }
  }
}

/** The charts of a host's variables, in order. One entry of a chart that fleet knows may stand for several. */
export function readCharts(host: Host): readonly Chart[] {
  const value = host.vars.get('charts');
  if (value === undefined || value === null || value === '') return [];
  if (!Array.isArray(value))
    throw variableFault(host, 'charts', {
      code: 'VARIABLE_TYPE',
      message: '"charts" must be a list',
      fix: 'Begin each chart with a hyphen: - name: podinfo',
    });
  const charts = value.flatMap((item: unknown, index) => {
    const entry = entryOf(item);
    if (!isDict(entry))
      throw variableFault(host, 'charts', {
        code: 'CHART_SETTING',
        message: `charts[${index}] is not a dict`,
        fix: 'Write for example - {name: podinfo, repository: https://charts.example.org}.',
      });
    return chartsIn(new ChartEntry(host, entry, index));
  });
  const twice = charts.find(({ name }, index) => charts.findIndex((one) => one.name === name) !== index);
  if (twice === undefined) return charts;
  throw variableFault(host, 'charts', {
    code: 'CHART_SETTING',
    message: `two charts have the name ${twice.name}`,
    fix: 'Give one of them another name; `chart` says which chart it is.',
  });
}

/** `- metallb` is short for `- name: metallb`. */
function entryOf(item: unknown): unknown {
  return typeof item === 'string' ? { name: item } : item;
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

function allSecret(value: unknown): Readonly<Record<string, unknown>> {
  const hidden = (one: unknown): unknown => {
    if (Array.isArray(one)) return one.map(hidden);
    if (isDict(one)) return allSecret(one);
    return one === null || typeof one === 'boolean' ? one : new Secret(String(one), { plain: one });
  };
  return Object.fromEntries(Object.entries(value as object).map(([key, item]) => [key, hidden(item)]));
}

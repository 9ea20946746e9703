import { parse } from 'yaml';
import { isDict } from '../../../core/dict.ts';
import { Secret } from '../../../core/secret.ts';
import { truthOf } from '../../../core/truth.ts';
import type { Host } from '../../../engine/fleet.ts';
import { variableProblem } from '../variable-fault.ts';
import type { Chart } from './chart.ts';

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
    return variableProblem(this.host, 'charts', {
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

function allSecret(value: unknown): Readonly<Record<string, unknown>> {
  const hidden = (one: unknown): unknown => {
    if (Array.isArray(one)) return one.map(hidden);
    if (isDict(one)) return allSecret(one);
    return one === null || typeof one === 'boolean' ? one : new Secret(String(one), { plain: one });
  };
  return Object.fromEntries(Object.entries(value as object).map(([key, item]) => [key, hidden(item)]));
}

/** `- metallb` is short for `- name: metallb`. */
export function entryOf(item: unknown): unknown {
  return typeof item === 'string' ? { name: item } : item;
}

/** A chart that an inventory can name without its repository. */
export interface KnownChart {
  readonly repository: string;
  /** Its name in the repository, if that differs. */
  readonly chart?: string;
  readonly version: string;
  readonly namespace: string;
  /** Its settings in the inventory besides those of every chart. */
  readonly keys: readonly string[];
  /**
   * The charts that an entry stands for, in order: the chart itself with its default values, and what its settings need.
   * @param own the chart with what the user wrote, whose values win over the defaults
   */
  charts(entry: ChartEntry, own: Chart): readonly Chart[];
}

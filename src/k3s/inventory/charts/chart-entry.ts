import { parse } from 'yaml';
import { isSopsCiphertext } from '../../../ansible/inventory/sops-file.ts';
import { readYaml } from '../../../ansible/jinja/yaml-read.ts';
import { isDict, mapLeaves } from '../../../core/dict.ts';
import type { PathKey } from '../../../core/object-path.ts';
import { Secret, withSecretsRevealed } from '../../../core/secrets/secret.ts';
import { truthOf } from '../../../core/truth.ts';
import type { Host } from '../../../engine/fleet.ts';
import type { Chart } from './chart.ts';
import { chartSettingInvalid } from './error-codes.ts';
import { InvalidCharts, readEach } from './invalid-charts.ts';

type Entry = Readonly<Record<string, unknown>>;

/** Reads one entry of `charts`. Its errors are reported against that variable. */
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
      throw this.error('has no name', 'Give each chart a name: it is the name of its Helm release.');
    // Helm allows 53 characters, so that the names that charts derive from it fit into 63.
    if (!/^[a-z0-9](?:[-a-z0-9]{0,51}[a-z0-9])?$/.test(name))
      throw this.error(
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
    throw this.error(`has ${key} that is not a string`, undefined, [key]);
  }

  flag(key: string): boolean | undefined {
    const text = this.text(key);
    const truth = truthOf(text);
    if (text === undefined || truth !== undefined) return truth;
    throw this.error(`has ${key}: ${JSON.stringify(text)}`, 'Write true or false.', [key]);
  }

  texts(key: string): readonly string[] {
    const value = this.entry[key];
    if (!this.has(key)) return [];
    if (!Array.isArray(value)) return [this.text(key) ?? ''];
    return readEach(value, (item: unknown, index) => {
      if (typeof item === 'string' || typeof item === 'number') return String(item);
      throw this.error(`has ${key} that is not a list of strings`, undefined, [key, index]);
    });
  }

  /** Accepts a dict, or a YAML string that contains one. */
  dict(key: string): Readonly<Record<string, unknown>> {
    if (!this.has(key)) return {};
    const value = this.#parsed(key);
    if (isDict(value) && isSopsCiphertext(withSecretsRevealed(value)))
      throw this.error(
        `has ${key} that sops has encrypted`,
        'Lookups do not decrypt such files. Use values_files, or a variable from an encrypted file of variables.',
        [key],
      );
    if (isDict(value)) return value;
    throw this.error(`has ${key} that are not a dict`, 'Give them the structure of a Helm values.yaml.', [
      key,
    ]);
  }

  /** Another entry of the same list. */
  sibling(name: string): ChartEntry | undefined {
    const entries = [this.host.vars.get('charts')].flat().map(entryOf);
    const index = entries.findIndex((entry) => isDict(entry) && entry.name === name);
    const entry = entries[index];
    return isDict(entry) ? new ChartEntry(this.host, entry, index) : undefined;
  }

  /**
   * @param reason follows the chart name in the error message
   * @param keys lead from the entry to the invalid value
   */
  error(reason: string, correction?: string, keys: readonly PathKey[] = []): Error {
    const problem = chartSettingInvalid({ chart: this.name, reason, correction });
    return new InvalidCharts([{ problem, keys: [this.index, ...keys] }]);
  }

  #parsed(key: string): unknown {
    const value = this.entry[key];
    const text = value instanceof Secret ? value.reveal() : value;
    if (typeof text !== 'string') return value;
    const finding = readYaml(text).findings.find(({ fix }) => fix !== undefined);
    if (finding !== undefined) throw this.error(`has invalid ${key}: ${finding.message}`, finding.fix);
    try {
      const parsed: unknown = parse(text);
      // If the whole string is a secret, any value in it may be the sensitive one.
      return value instanceof Secret && isDict(parsed) ? mapLeaves(parsed, asSecret) : parsed;
    } catch {
      throw this.error(`has ${key} that are not valid YAML`, undefined, [key]);
    }
  }
}

function asSecret(value: unknown): unknown {
  return value === null || typeof value === 'boolean' ? value : new Secret(String(value), { plain: value });
}

/** `- metallb` is short for `- name: metallb`. */
export function entryOf(item: unknown): unknown {
  return typeof item === 'string' ? { name: item } : item;
}

/** A chart that an inventory can name without its repository. */
export interface KnownChart {
  readonly repository: string;

  readonly version: string;
  readonly namespace: string;
  /** Chart-specific keys, in addition to those that every entry accepts. */
  readonly keys: readonly string[];
  /**
   * Expands an entry to charts, in order: the chart itself with its default values, then the objects that its settings need.
   * @param chart as the user wrote it; its values override the defaults
   */
  charts(entry: ChartEntry, chart: Chart): readonly Chart[];
}

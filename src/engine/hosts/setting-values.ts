import { stringify } from 'yaml';
import { mapLeaves } from '../../core/dict.ts';
import { usageError } from '../../core/errors.ts';
import { Secret, withSecretsRevealed } from '../../core/secrets/secret.ts';
import { truthOf } from '../../core/truth.ts';
import { commaParts } from '../../core/words.ts';
import type { Host } from '../fleet.ts';
import { variableType } from './error-codes.ts';

/** Reads variables of a host as typed values. @throws FleetError VARIABLE_TYPE, from every method */
export class SettingValues {
  constructor(readonly host: Host) {}

  /** With secrets revealed; `undefined` if not set, empty or None. */
  text(name: string): string | undefined {
    const value = this.host.vars.get(name);
    if (value === undefined || value === null) return undefined;
    const plain = value instanceof Secret ? value.reveal() : value;
    if (typeof plain === 'string') return plain === '' ? undefined : plain;
    if (['number', 'bigint', 'boolean'].includes(typeof plain)) return String(plain);
    throw this.#typeError(name, 'text', value);
  }

  secret(name: string): Secret | undefined {
    const text = this.text(name);
    return text === undefined ? undefined : new Secret(text);
  }

  /** Text, or a dict as YAML. */
  yaml(name: string): string | undefined {
    const value = this.host.vars.get(name);
    if (value === null || typeof value !== 'object' || value instanceof Secret) return this.text(name);
    const data = withSecretsRevealed(value);
    let hasPlainText = false;
    mapLeaves(data, (leaf) => {
      hasPlainText ||= this.host.vars.isPlainText?.(leaf) === true;
    });
    // k3s reads YAML 1.1, where `no` and `1_000` are strings only in quotes.
    return stringify(data, hasPlainText ? { compat: 'yaml-1.1' } : {});
  }

  /** Arguments of a command line, as text or a list. An item may be a flag with its value. */
  args(name: string): string | undefined {
    const value = this.host.vars.get(name);
    return Array.isArray(value) ? this.#strings(name, value)?.join(' ') : this.text(name);
  }

  number(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    if (!/^\s*\d+\s*$/.test(text)) throw this.#typeError(name, 'a whole number');
    return Number(text);
  }

  flag(name: string): boolean | undefined {
    const text = this.text(name);
    const truth = truthOf(text);
    if (text === undefined || truth !== undefined) return truth;
    throw this.#typeError(name, 'yes or no');
  }

  /** One of `words`, or else the value as a boolean. */
  wordOrFlag<Word extends string>(name: string, words: readonly Word[]): Word | boolean | undefined {
    const text = this.text(name)?.trim();
    return words.find((word) => word === text) ?? this.flag(name);
  }

  /** A list, or a comma-separated string. */
  list(name: string): readonly string[] | undefined {
    return this.#strings(name, this.host.vars.get(name));
  }

  #strings(name: string, value: unknown): readonly string[] | undefined {
    if (value === undefined || value === null || value === '') return undefined;
    if (!Array.isArray(value)) return commaParts(this.#itemText(name, value));
    return value.map((item: unknown) => this.#itemText(name, item));
  }

  dict(name: string): Readonly<Record<string, string>> | undefined {
    const value = this.host.vars.get(name);
    if (value === undefined || value === null || value === '') return undefined;
    if (typeof value !== 'object' || Array.isArray(value) || value instanceof Secret) {
      throw this.#typeError(name, 'a dict', value);
    }
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, this.#itemText(name, item)]));
  }

  choice<T extends string>(name: string, choices: readonly T[]): T | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const found = choices.find((choice) => choice === text);
    if (found === undefined) throw this.#typeError(name, `one of ${choices.join(', ')}`);
    return found;
  }

  #itemText(name: string, item: unknown): string {
    if (item instanceof Secret) return item.reveal();
    if (item === null) return '';
    if (typeof item === 'object' || item === undefined)
      throw this.#typeError(name, 'made of single values', item);
    return String(item);
  }

  #typeError(name: string, expected: string, value = this.host.vars.get(name)): Error {
    const where = this.host.vars.where(name);
    return usageError({ ...variableType({ name, expected, value }), host: this.host.name, where });
  }
}

import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { parseJson, secondsOf } from '../../kubernetes/api-object.ts';
import { kubectl } from '../rules/paths.ts';

/**
 * Reads Kubernetes objects on a node. kubectl prints only the named fields, as one line for each object, because whole objects are large
 * (a thousand Nodes have 50 MB) and may contain secrets.
 */

/** `kubectl get` with a deadline. Further arguments may follow. */
export function kubectlGet(resources: string | readonly string[] | ShellScript, timeoutS = 10): ShellScript {
  return sh`${kubectl} get ${resources} --request-timeout=${scaled(timeoutS)}s`;
}

/** A field of an object. kubectl prints a missing one as an empty string. */
export interface Field<Value> {
  /** JSONPath without braces. The values of several paths are separated by spaces, like several matches of one path. */
  readonly paths: readonly string[];
  parse(printed: string): Value;
}

/** A string that may contain a tab or newline must be the last column, and is truncated at that character. */
export function stringAt(...paths: readonly string[]): Field<string> {
  return { paths, parse: (printed) => printed.trim() };
}

/** A number, boolean, list or mapping, which kubectl prints as JSON. */
export function jsonAt<Value>(path: string, otherwise: Value): Field<Value> {
  return { paths: [path], parse: (printed) => parseJson(printed, otherwise) };
}

/** A timestamp in seconds since 1970. */
export function timeAt(path: string): Field<number | undefined> {
  return { paths: [path], parse: secondsOf };
}

export function annotation(key: string): Field<string> {
  return stringAt(`.metadata.annotations.${key.replaceAll('.', '\\.')}`);
}

export function label(key: string): Field<string> {
  return stringAt(`.metadata.labels.${key.replaceAll('.', '\\.')}`);
}

export function condition(type: string, part: 'status' | 'reason' | 'message'): Field<string> {
  return stringAt(`.status.conditions[?(@.type=="${type}")].${part}`);
}

export const identity = {
  kind: stringAt('.kind'),
  namespace: stringAt('.metadata.namespace'),
  name: stringAt('.metadata.name'),
};

/** The flag with which `kubectl get` prints one field of a single object. */
export function onlyField(field: Field<unknown>): ShellScript {
  return sh`-o ${`jsonpath=${templateOf(field)}`}`;
}

/** The same fields of each object in a list. */
export class ObjectTable<Row> {
  readonly #columns: readonly (readonly [name: string, field: Field<unknown>])[];

  /** @param tag the first word of each line, if the script prints other lines too */
  constructor(
    columns: { readonly [Name in keyof Row]: Field<Row[Name]> },
    private readonly tag?: string,
  ) {
    this.#columns = Object.entries(columns);
  }

  /** The flag for `kubectl get`. */
  get output(): ShellScript {
    const line = this.#columns.map(([, field]) => templateOf(field)).join('{"\\t"}');
    return sh`-o ${`jsonpath={range .items[*]}${this.tag === undefined ? '' : `${this.tag} `}${line}{"\\n"}{end}`}`;
  }

  /** A column in a program for `awk -F '\t'`, which filters on the node. */
  awk(name: keyof Row & string): ShellScript {
    const index = this.#columns.findIndex(([column]) => column === name);
    return raw(
      index === 0 && this.tag !== undefined ? `substr($1, ${this.tag.length + 2})` : `$${index + 1}`,
    );
  }

  rows(stdout: string): readonly Row[] {
    const lines = this.tag === undefined ? stdout.split('\n') : linesOf(stdout, this.tag);
    return lines.filter((line) => line !== '').map((line) => this.row(line));
  }

  /** @param line without its tag */
  row(line: string): Row {
    const cells = line.split('\t');
    return this.#parse((_, index) => cells[index] ?? '');
  }

  /** The row of a whole object, if all paths are plain names. */
  rowOfObject(object: unknown): Row {
    return this.#parse(({ paths: [path = ''] }) => {
      const keys = path.split('.').slice(1);
      const value = keys.reduce(
        (parent, key) => (parent as Record<string, unknown> | undefined)?.[key],
        object,
      );
      return typeof value === 'string' ? value : (JSON.stringify(value) ?? '');
    });
  }

  #parse(cell: (field: Field<unknown>, index: number) => string): Row {
    return Object.fromEntries(
      this.#columns.map(([name, field], index) => [name, field.parse(cell(field, index))]),
    ) as Row;
  }
}

export type RowOf<Table> = Table extends ObjectTable<infer Row> ? Row : never;

function templateOf({ paths }: Field<unknown>): string {
  return paths.map((path) => `{${path}}`).join('{" "}');
}

export { parseJson, secondsOf };

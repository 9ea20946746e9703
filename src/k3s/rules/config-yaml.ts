import { isAlias, isMap, isScalar, isSeq, type LineCounter, type Node, Scalar } from 'yaml';
import type { SyntaxFinding } from '../../ansible/jinja/yaml-finding.ts';
import { type LookAlikes, readYaml } from '../../ansible/jinja/yaml-read.ts';
import { cacheByString } from '../../core/once-per.ts';
import { spellings } from '../../core/truth.ts';

/** One `name: value` of a config file of k3s. */
export interface ConfigEntry {
  /** Without the `+` that adds to the values of earlier files. */
  readonly key: string;
  readonly isAdded: boolean;
  readonly value: unknown;
  /** Zero-based character offsets of the key and the value. */
  readonly at: number;
  readonly valueAt: number;
}

export interface ConfigReading {
  /** In their order, with repeated keys; `undefined` if the text is not a mapping. */
  readonly entries: readonly ConfigEntry[] | undefined;
  readonly findings: readonly SyntaxFinding[];
  readonly lines: LineCounter;
}

/**
 * Reads YAML as k3s does, with Go's yaml.v2. That is YAML 1.1: `yes` and `on` are true, and 0644 is 420. Unlike in YAML 1.1, `12:30`
 * is a string. Cached, because many steps read the same few files.
 */
export const readConfig = cacheByString((text): ConfigReading => {
  // The text may come from a node. Validation reports look-alike characters in the inventory.
  const { root, findings, lines } = readYaml(text, 'ignored');
  const isEmpty = root === null || (isScalar(root) && plainValue(root) === null);
  const reading: Reading = { anchors: new Map(), findings: [] };
  const entries = isMap(root)
    ? root.items.map(({ key, value }): ConfigEntry => {
        const name = isScalar(key) ? textOf(plainValue(key)) : '';
        const at = (key as Node | null)?.range?.[0] ?? 0;
        return {
          key: name.replace(/\+$/, ''),
          isAdded: name.endsWith('+'),
          value: readValue(value as Node | null, reading),
          at,
          valueAt: (value as Node | null)?.range?.[0] ?? at,
        };
      })
    : undefined;
  return { entries: isEmpty ? [] : entries, findings, lines };
});

/** Parses a YAML document as Go programs do, such as Helm for chart values. The value is `undefined` for an empty document. */
export function readGoYaml(
  text: string,
  lookAlikes?: LookAlikes,
): { readonly value: unknown } & Omit<ConfigReading, 'entries'> {
  const { root, findings, lines } = readYaml(text, lookAlikes);
  const reading: Reading = { anchors: new Map(), findings: [...findings] };
  return { value: root === null ? undefined : readValue(root, reading), findings: reading.findings, lines };
}

/** The string that k3s converts a config value to for its arguments. */
export function textOf(value: unknown): string {
  return value === null || value === undefined ? '' : String(value).trim();
}

interface Reading {
  /** Aliases share the value of their anchor, so that they take no time or memory. */
  readonly anchors: Map<string, unknown>;
  readonly findings: SyntaxFinding[];
}

function readValue(node: Node | null, reading: Reading): unknown {
  if (node === null) return null;
  const { anchors, findings } = reading;
  const offset = node.range?.[0] ?? 0;
  if (isAlias(node)) {
    if (!anchors.has(node.source))
      findings.push({ kind: 'syntax', message: 'this alias has no anchor that ends before it', offset });
    return anchors.get(node.source) ?? null;
  }
  if (node.tag === '!vault') {
    const message = 'a !vault value is not decrypted in this kind of file';
    findings.push({ kind: 'syntax', message, fix: 'Encrypt the whole file with ansible-vault.', offset });
  }
  const value = contentOf(node, reading);
  if (node.anchor !== undefined) anchors.set(node.anchor, value);
  return value;
}

function contentOf(node: Node, reading: Reading): unknown {
  if (isSeq(node)) return node.items.map((item) => readValue(item as Node | null, reading));
  if (isMap(node)) {
    const entries = node.items.map(({ key, value }): [string, unknown] => [
      isScalar(key) || isAlias(key) ? textOf(readValue(key, reading)) : String(key),
      readValue(value as Node | null, reading),
    ]);
    const merged = entries.flatMap(([key, value]) => (key === '<<' ? [value].flat().reverse() : []));
    if (merged.length === 0) return Object.fromEntries(entries);
    return Object.assign({}, ...merged, Object.fromEntries(entries.filter(([key]) => key !== '<<')));
  }
  return isScalar(node) ? plainValue(node) : null;
}

const words: ReadonlyMap<string, boolean | null> = new Map([
  ...['y', 'yes', 'true', 'on'].flatMap((word) => spellings(word).map((one) => [one, true] as const)),
  ...['n', 'no', 'false', 'off'].flatMap((word) => spellings(word).map((one) => [one, false] as const)),
  ...['', '~', ...spellings('null')].map((one) => [one, null] as const),
]);

/** k3s keeps only 17 digits of larger integers. */
const maxExactInteger = 2n ** 64n - 1n;

/** The value of a scalar. Integers that JavaScript cannot represent are returned as strings. */
function plainValue({ value, type, tag }: Scalar): unknown {
  const text = typeof value === 'string' ? value : value === null ? '' : String(value);
  if ((type !== undefined && type !== Scalar.PLAIN) || tag === 'tag:yaml.org,2002:str') return text;
  const word = words.get(text);
  if (word !== undefined) return word;
  const [, sign = '', digits = ''] =
    /^([-+]?)(0[xX][\da-fA-F_]+|0[bB][01_]+|0[oO]?[0-7_]+|\d[\d_]*)$/.exec(text) ?? [];
  if (digits !== '') {
    const whole = BigInt(digits.replaceAll('_', '').replace(/^0(?=[0-7]+$)/, '0o'));
    const number = sign === '-' ? -whole : whole;
    if (whole > maxExactInteger) return Number(number).toExponential();
    return Number.isSafeInteger(Number(number)) ? Number(number) : String(number);
  }
  return /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/.test(text) ? Number(text) : text;
}

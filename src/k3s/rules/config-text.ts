import { isDeepStrictEqual } from 'node:util';
import { type Document, isAlias, isMap, parseDocument, visit } from 'yaml';
import { readConfig, readGoYaml } from './config-yaml.ts';

/** Settings with secret values, in config.yaml and as flags. @see https://docs.k3s.io/cli/server */
export const secretKeys: ReadonlySet<string> = new Set([
  'token',
  'agent-token',
  'datastore-endpoint',
  'etcd-s3-access-key',
  'etcd-s3-secret-key',
  'etcd-s3-session-token',
  'vpn-auth',
]);

/**
 * Replaces secret values in a config, also in commented lines, so that a diff can show it. Hides the whole text if it is not a YAML
 * mapping, or refers to a secret in another place (`token: *anchor`).
 */
export function withoutSecrets(text: string): string {
  const masked = maskedConfig(text);
  return typeof masked === 'string' ? masked : `(hidden: ${masked.hiddenBecause})\n`;
}

/** Like `withoutSecrets`, but returns the reason instead of a placeholder for a hidden text. */
export function maskedConfig(text: string): string | { readonly hiddenBecause: string } {
  const document = parseDocument(text);
  if (document.errors.length > 0 || (document.contents !== null && !isMap(document.contents)))
    return { hiddenBecause: 'not a YAML mapping' };
  const pairs = (document.contents?.items ?? []).filter(({ key }) => isSecretKey(String(key)));
  if (pairs.some(({ value }) => isAlias(value)))
    return { hiddenBecause: 'it refers to a secret by a YAML alias' };
  const ranges = pairs.flatMap(({ value }) => {
    const { range } = (value ?? {}) as { range?: [number, number, number] };
    return range === undefined ? [] : [range];
  });
  return ranges
    .sort(([a], [b]) => b - a)
    .reduce(
      (shown, [start, end]) =>
        `${shown.slice(0, start)}[secret]${shown.slice(end).startsWith('\n') || shown.slice(end) === '' ? '' : '\n'}${shown.slice(end)}`,
      text,
    )
    .replace(
      /^([ \t]*#[#\s]*["']?([\w-]+)\+?["']?[ \t]*:[ \t]*)\S.*$/gm,
      (line, start: string, key: string) => (isSecretKey(key) ? `${start}[secret]` : line),
    );
}

function isSecretKey(key: string): boolean {
  return secretKeys.has(key.replace(/\+$/, ''));
}

/**
 * The mapping in a config text, as k3s reads it: the last duplicate key wins. Empty if the text is not a valid mapping, which inventory
 * validation reports.
 */
export function configOf(text: string | undefined): Readonly<Record<string, unknown>> {
  if (text === undefined || text.trim() === '') return {};
  const { entries, findings } = readConfig(text);
  if (entries === undefined || findings.length > 0) return {};
  return Object.fromEntries(entries.map(({ key, isAdded, value }) => [`${key}${isAdded ? '+' : ''}`, value]));
}

/** Whether two YAML files of k3s differ only in comments, quoting, layout or the order of keys. */
export function meansTheSame(one: string, other: string): boolean {
  const [first, second] = [one, other].map((text) => {
    // A string field of registries.yaml gets a scalar as it is written: 010 is not 8.
    const written = parseDocument(text, { schema: 'failsafe' });
    const { value, findings } = readGoYaml(text);
    if (written.errors.length > 0 || findings.length > 0 || hasAlias(written)) return undefined;
    const keys = Object.keys(value ?? {});
    // The order of `key` and `key+` matters.
    return { value, written: written.toJS(), order: keys.some((key) => keys.includes(`${key}+`)) && keys };
  });
  return first !== undefined && isDeepStrictEqual(first, second);
}

/** `toJS` throws for an alias without an anchor. */
function hasAlias(document: Document): boolean {
  let found = false;
  visit(document, {
    Alias: () => {
      found = true;
    },
  });
  return found;
}

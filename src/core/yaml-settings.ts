import { parseDocument, visit } from 'yaml';
import { isDict } from './dict.ts';
import { orElse } from './or-else.ts';
import { MASK } from './secrets/secret-places.ts';

/** The values of a YAML mapping by their path: a scalar, or a list of scalars. */
type Settings = ReadonlyMap<string, string | string[]>;

/** In characters. Parsing YAML takes a second for each megabyte. */
const LARGEST_YAML = 256 * 1024;
/** Replaces the mask while a text is parsed, because YAML reads `[secret]` as a list. A character for private use. */
const MASK_PLACEHOLDER = '\uE000';

/** Without quotes, these are booleans, null or numbers. For Helm, `"false"` is true. */
const readsAsNoString = /^(?:true|false|null|~|[-+]?\d[\d.]*)$/i;

/** `undefined` for a text that is not a YAML mapping. Its secrets may be masked. */
export function settingsIn(text = ''): Settings | undefined {
  if (text.length > LARGEST_YAML) return undefined;
  const source = text.replaceAll(MASK, MASK_PLACEHOLDER);
  // `toJS` throws for too many aliases.
  const value = orElse((): unknown => {
    const document = parseDocument(source, { schema: 'failsafe', uniqueKeys: false, logLevel: 'error' });
    visit(document, {
      Scalar: (role, scalar) => {
        const isAmbiguous =
          role === 'key'
            ? /[.[]/.test(String(scalar.value))
            : scalar.type !== 'PLAIN' && readsAsNoString.test(String(scalar.value));
        if (isAmbiguous) scalar.value = `"${scalar.value}"`;
      },
    });
    return document.errors.length === 0 ? (document.toJS() ?? {}) : undefined;
  }, undefined);
  return isDict(value) ? orElse(() => new Map(settingsBelow('', value)), undefined) : undefined;
}

/** @throws RangeError for an alias that contains itself */
function settingsBelow(path: string, value: unknown): readonly (readonly [string, string | string[]])[] {
  const textOf = (scalar: unknown): string => String(scalar ?? '').replaceAll(MASK_PLACEHOLDER, MASK);
  const isScalar = (one: unknown): boolean => !isDict(one) && !Array.isArray(one);
  if (Array.isArray(value)) {
    if (value.length === 0) return [[path, '[]']];
    if (value.every(isScalar)) return [[path, value.map(textOf)]];
    return value.flatMap((item, index) => settingsBelow(`${path}[${index}]`, item));
  }
  if (!isDict(value)) return [[path, textOf(value)]];
  if (path !== '' && Object.keys(value).length === 0) return [[path, '{}']];
  return Object.entries(value).flatMap(([key, inner]) =>
    settingsBelow(path === '' ? textOf(key) : `${path}.${textOf(key)}`, inner),
  );
}

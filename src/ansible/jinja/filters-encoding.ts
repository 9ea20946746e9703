import { createHash } from 'node:crypto';
import { orElse } from '../../core/or-else.ts';
import { SourceText } from '../../core/source-text.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { readJson } from '../../core/whole-number.ts';
import { type FilterArguments, onValue } from './arguments.ts';
import { decodeBytes, encodeText } from './encodings.ts';
import { TemplateError } from './error.ts';
import type { Filter } from './evaluator.ts';
import { dumpJson, type JsonStyle } from './json.ts';
import { text } from './methods.ts';
import { passwordHash } from './password-hash.ts';
import { toText } from './python-text.ts';
import { dictEntries, isMapping, isTrue, iterate } from './value.ts';
import { dumpYaml, type YamlStyle } from './yaml.ts';
import { readYamlDocument } from './yaml-document.ts';
import { splitDocuments } from './yaml-read.ts';

function hashText(value: unknown, algorithm: string): string {
  try {
    return createHash(algorithm).update(toText(value)).digest('hex');
  } catch {
    throw new TemplateError('failed', `unknown hash algorithm "${algorithm}"`);
  }
}

function uuidOf(value: string, args: FilterArguments): string {
  const given = args.text(0, 'namespace', '361E6D51-FAEC-444A-9079-341386DA8E2E');
  const namespace = Buffer.from(given.replace(/^urn:uuid:|[-{}]/g, ''), 'hex');
  if (namespace.length !== 16) throw new TemplateError('failed', `the namespace "${given}" is not a UUID`);
  const digest = createHash('sha1').update(namespace).update(value).digest().subarray(0, 16);
  digest[6] = ((digest[6] ?? 0) & 0x0f) | 0x50;
  digest[8] = ((digest[8] ?? 0) & 0x3f) | 0x80;
  return digest.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}

function urlParts(value: string): Readonly<Record<string, unknown>> {
  const [, scheme = '', netloc = '', path = '', query = '', fragment = ''] =
    /^(?:([a-zA-Z][\w+.-]*):)?(?:\/\/([^/?#]*))?([^?#]*)(?:\?([^#]*))?(?:#(.*))?$/.exec(value) ?? [];
  const [, username = null, password = null, host = '', port] =
    /^(?:([^:@]*)(?::([^@]*))?@)?(\[[^\]]*\]|[^:]*)(?::(\d+))?$/.exec(netloc) ?? [];
  const hostname = host === '' ? null : host.replace(/^\[|\]$/g, '').toLowerCase();
  const places = { hostname, netloc, password, path, port: port === undefined ? null : Number(port) };
  return { fragment, ...places, query, scheme, username };
}

function urlEncode(value: unknown): string {
  const encode = (text: unknown): string =>
    encodeURIComponent(toText(text)).replace(
      /[!'()*]/g,
      (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`,
    );
  if (!isMapping(value) && !Array.isArray(value)) return encode(value).replaceAll('%2F', '/');
  const pairs = (isMapping(value) ? dictEntries(value) : value.map(iterate)).map((pair) =>
    pair.map(encode).join('=').replaceAll('%20', '+'),
  );
  return pairs.join('&');
}

function fromYaml(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  const { root, errors } = readYamlDocument(new SourceText('', value), { lookAlikes: 'ignored' });
  const [error] = errors;
  if (error !== undefined) throw new TemplateError('failed', error.message);
  return root?.value;
}

function jsonStyle(args: FilterArguments): JsonStyle {
  if (!args.flag(99, 'vault_to_text', true) || args.flag(99, 'preprocess_unsafe', false))
    throw new TemplateError(
      'failed',
      'JSON always has plain text in fleet: remove vault_to_text and preprocess_unsafe',
    );
  const given = args.get(99, 'separators');
  return {
    ensureAscii: args.flag(99, 'ensure_ascii', true),
    separators: Array.isArray(given) && given.length === 2 ? [toText(given[0]), toText(given[1])] : undefined,
  };
}

function toYaml(
  value: unknown,
  args: FilterArguments,
  indent: number,
  defaultFlow: YamlStyle['flow'],
): string {
  const flow = args.get(99, 'default_flow_style');
  const width = args.maybeNumber(99, 'width') ?? 80;
  // libyaml replaces an indent or a width that is out of its range.
  const step = indent >= 2 && indent <= 9 ? indent : 2;
  const text = dumpYaml(value, {
    indent: step,
    width: width < 0 ? Infinity : width > step * 2 ? width : 80,
    flow: flow === undefined ? defaultFlow : flow === null ? 'auto' : isTrue(flow) ? 'flow' : 'block',
    sortKeys: args.flag(99, 'sort_keys', true),
    hasStart: args.flag(99, 'explicit_start', false),
  });
  return args.flag(99, 'explicit_end', false) ? `${text}...\n` : text;
}

/** Filters of encodings, hashes and data formats. A key lists all names of a filter. */
export const ENCODING_FILTERS: Readonly<Record<string, Filter>> = {
  urlencode: onValue(urlEncode),
  urldecode: onValue((value) => {
    return orElse(() => decodeURIComponent(toText(value).replaceAll('+', ' ')), toText(value));
  }),
  urlsplit: onValue((value, args) => {
    const parts = urlParts(toText(value));
    const component = args.maybeText(0, 'query') ?? '';
    if (component === '') return parts;
    if (Object.hasOwn(parts, component)) return parts[component];
    throw new TemplateError('failed', `urlsplit has no "${component}"`);
  }),

  b64encode: onValue((value, args) => {
    const encoded = encodeText(toText(value), args.text(0, 'encoding', 'utf-8')).toString('base64');
    return args.flag(1, 'urlsafe', false) ? encoded.replaceAll('+', '-').replaceAll('/', '_') : encoded;
  }),
  // Node reads both alphabets, so `urlsafe` makes no difference.
  b64decode: onValue((value, args) =>
    decodeBytes(Buffer.from(toText(value), 'base64'), args.text(0, 'encoding', 'utf-8')),
  ),
  hash: onValue((value, args) => hashText(value, args.text(0, 'hashtype', 'sha1'))),
  md5: onValue((value) => hashText(value, 'md5')),
  'sha1 checksum': onValue((value) => hashText(value, 'sha1')),
  to_uuid: onValue((value, args) => uuidOf(toText(value), args)),
  password_hash: onValue((value, args, { context }) => passwordHash(toText(value), args, context.budget)),

  to_json: onValue((value, args) =>
    dumpJson(value, {
      indent: args.maybeNumber(99, 'indent'),
      sortKeys: args.flag(99, 'sort_keys', false),
      ...jsonStyle(args),
    }),
  ),
  to_nice_json: onValue((value, args) =>
    dumpJson(value, {
      indent: args.number(0, 'indent', 4),
      sortKeys: args.flag(1, 'sort_keys', true),
      ...jsonStyle(args),
    }),
  ),
  tojson: onValue((value, args) =>
    dumpJson(value, { sortKeys: true, indent: args.maybeNumber(0, 'indent') }).replace(
      /[<>&']/g,
      (one) => `\\u00${one.charCodeAt(0).toString(16)}`,
    ),
  ),
  from_json: onValue((value) => {
    // A variable or a lookup whose text looks like JSON has been converted already.
    if (Array.isArray(value) || isMapping(value)) return value;
    const json = text(value);
    try {
      return readJson(json);
    } catch (error) {
      throw new TemplateError('failed', `not JSON: ${whyFailed(error)}`);
    }
  }),
  to_yaml: onValue((value, args) => toYaml(value, args, args.number(99, 'indent', 2), 'auto')),
  to_nice_yaml: onValue((value, args) => toYaml(value, args, args.number(0, 'indent', 4), 'block')),
  from_yaml: onValue(fromYaml),
  from_yaml_all: onValue((value) =>
    typeof value === 'string' ? splitDocuments(value).map(fromYaml) : value,
  ),
};

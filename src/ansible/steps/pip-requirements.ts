import { orElse } from '../../core/or-else.ts';
import { comparePep440 } from '../jinja/tests.ts';

/** A requirement of PEP 508 without a URL or a marker: `requests[socks]>=2,<3`. */
interface NamedRequirement {
  readonly name: string;
  readonly extras: string;
  readonly specifiers: readonly string[];
}

/** Joins what a list of names has split at its commas: `a>1`, `<2` and `b[c`, `d]`. */
export function joinedRequirements(names: readonly string[]): readonly string[] {
  const joined: string[] = [];
  for (const part of names.flatMap((name) => name.split(',')).map((name) => name.trim())) {
    const last = joined.at(-1);
    if (last !== undefined && (/^[<>=!~]/.test(part) || /\[[^\]]*$/.test(last)))
      joined[joined.length - 1] = `${last},${part}`;
    else if (part !== '') joined.push(part);
  }
  return joined;
}

/** `undefined` for a path, a URL or a requirement with a marker. */
export function parseRequirement(written: string): NamedRequirement | undefined {
  const [, name, extras = '', specifiers = ''] =
    /^([a-z\d][\w.-]*)(\[[^\]]*\])?([<>=!~][^;@]*)?$/i.exec(written.replace(/\s/g, '')) ?? [];
  if (name === undefined) return undefined;
  return { name, extras, specifiers: specifiers === '' ? [] : specifiers.split(',') };
}

/** The name as PEP 503 compares it. */
export function canonicalProject(name: string): string {
  return name.replace(/[-_.]+/g, '-').toLowerCase();
}

/**
 * Whether an installed package fulfils a requirement. False if only pip can find out.
 * @param installed versions by canonical name
 */
export function isSatisfied(written: string, installed: ReadonlyMap<string, string>): boolean {
  const { name = '', specifiers = [] } = parseRequirement(written) ?? {};
  const version = installed.get(canonicalProject(name));
  return version !== undefined && specifiers.every((one) => orElse(() => matches(version, one), false));
}

/** @see https://packaging.python.org/en/latest/specifications/version-specifiers/ */
function matches(version: string, specifier: string): boolean {
  const [, operator, desired = ''] = /^([<>=!~]+)(.*)/.exec(specifier) ?? [];
  const begins = (prefix: string): boolean =>
    `${/^[\d.!]*\d/.exec(version)?.[0]}.0.0.0.`.startsWith(`${prefix}.`);
  if (operator === '===') return version === desired;
  if (desired.endsWith('.*')) return begins(desired.slice(0, -2)) === (operator === '==');
  const order = comparePep440(desired.includes('+') ? version : version.replace(/\+.*/, ''), desired);
  if (operator === '~=') return order >= 0 && begins(/^[\d.!]*(?=\.\d)/.exec(desired)?.[0] ?? '');
  if (operator === '!=') return order !== 0;
  return operator?.includes(order < 0 ? '<' : order > 0 ? '>' : '=') === true;
}

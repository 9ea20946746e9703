import { parseNetwork } from '../../core/ip.ts';
import { truthOf } from '../../core/truth.ts';
import { type FilterArguments, onValue } from './arguments.ts';
import { compare } from './compare.ts';
import { TemplateError } from './error.ts';
import type { Test } from './evaluator.ts';
import { contains, holds } from './operators.ts';
import { toText } from './python-text.ts';
import { compileRegex, firstMatch, regexFlags } from './regex.ts';
import type { CompareOperator } from './syntax.ts';
import {
  dictGet,
  isCallable,
  isFloat,
  isMapping,
  isNumber,
  isTrue,
  iterate,
  needNumber,
  numberOf,
  typeName,
  Undefined,
} from './value.ts';

/** Without a kind, the test takes it as `match_type`. */
function regexTest(kind?: 'search' | 'match'): Test {
  return onValue((value, args) => {
    const type = kind ?? args.text(3, 'match_type', 'search');
    if (!['search', 'match', 'fullmatch'].includes(type))
      throw new TemplateError('failed', `regex has no match_type "${type}"`);
    const regex = compileRegex(args.text(0, 'pattern'), regexFlags(args, 1, 2));
    const whole = type === 'fullmatch' ? new RegExp(`(?:${regex.source})(?![\\s\\S])`, regex.flags) : regex;
    return firstMatch(whole, toText(value), type !== 'search') !== null;
  });
}

/** The comparisons, with all names that tests have for them. */
const COMPARISONS: Readonly<Record<Exclude<CompareOperator, 'in' | 'not in'>, string>> = {
  '==': '== eq equalto',
  '!=': '!= ne',
  '<': '< lt lessthan',
  '<=': '<= le',
  '>': '> gt greaterthan',
  '>=': '>= ge',
};
const OPERATORS = Object.entries(COMPARISONS) as readonly (readonly [CompareOperator, string])[];

/** Loose version order: numbers by value, words by letter, as Python's LooseVersion. */
function compareVersions(a: string, b: string): number {
  const parts = (text: string): (string | number)[] =>
    (text.match(/\d+|[a-z]+/gi) ?? []).map((part) => (/^\d/.test(part) ? Number(part) : part));
  try {
    return compare(parts(a), parts(b));
  } catch {
    throw new TemplateError('failed', `cannot compare the versions "${a}" and "${b}"`);
  }
}

/** Semantic versions: a pre-release comes before its release, and in it numbers before words; build metadata is ignored. */
function compareSemantic(a: string, b: string): number {
  const [left, right] = [a, b].map((text) => {
    const [, core, pre] = /^(\d+\.\d+\.\d+)(?:-([\w.-]+))?(?:\+[\w.-]+)?$/.exec(text) ?? [];
    if (core === undefined) throw new TemplateError('failed', `"${text}" is not a semantic version`);
    const ids = pre?.split('.').map((id) => (/^\d+$/.test(id) ? [0, Number(id)] : [1, id]));
    return [core.split('.').map(Number), ids === undefined ? 1 : 0, ids ?? []];
  });
  return compare(left, right);
}

/** Python's StrictVersion: `1.2`, `1.2.3`, `1.2b1`. */
function compareStrict(a: string, b: string): number {
  const wrong = [a, b].find((text) => !/^\d+\.\d+(?:\.\d+)?(?:[ab]\d+)?$/.test(text));
  if (wrong !== undefined) throw new TemplateError('failed', `"${wrong}" is not a strict version`);
  return comparePep440(a, b);
}

const PEP_440 =
  /^v?(?:(\d+)!)?(\d+(?:\.\d+)*)(?:[-_.]?(a|b|c|rc|alpha|beta|pre|preview)[-_.]?(\d*))?(?:-(\d+)|[-_.]?(?:post|rev|r)[-_.]?(\d*))?(?:[-_.]?dev[-_.]?(\d*))?(?:\+([a-z\d._-]+))?$/;

/** @see https://peps.python.org/pep-0440/#summary-of-permitted-suffixes-and-relative-ordering */
export function comparePep440(a: string, b: string): number {
  const [left, right] = [a, b].map((text) => {
    const match = PEP_440.exec(text.trim().toLowerCase());
    if (match === null) throw new TemplateError('failed', `"${text}" is not a version of PEP 440`);
    const [, epoch = 0, release = '', phase, pre = 0, bare, named, dev, local] = match;
    const post = bare ?? named;
    const isOnlyDev = post === undefined && dev !== undefined;
    const rank = phase === undefined ? (isOnlyDev ? 0 : 4) : ({ a: 1, b: 2 }[phase.charAt(0)] ?? 3);
    return [
      Number(epoch),
      release
        .replace(/(?:\.0+)+$/, '')
        .split('.')
        .map(Number),
      ...[rank, pre, post ?? -1, dev ?? Number.MAX_SAFE_INTEGER].map(Number),
      local?.split(/[._-]/).map((id) => (/^\d+$/.test(id) ? [1, Number(id)] : [0, id])) ?? [],
    ];
  });
  return compare(left, right);
}

const VERSION_ORDERS: Readonly<Record<string, (a: string, b: string) => number>> = {
  loose: compareVersions,
  strict: compareStrict,
  semver: compareSemantic,
  semantic: compareSemantic,
  pep440: comparePep440,
};

const version: Test = onValue((value, args) => {
  const other = toText(args.get(0, 'version') ?? '');
  const requested = args.text(1, 'operator', 'eq');
  const kind = args.maybeText(3, 'version_type') ?? (args.flag(2, 'strict', false) ? 'strict' : 'loose');
  const order = Object.hasOwn(VERSION_ORDERS, kind) ? VERSION_ORDERS[kind] : undefined;
  if (order === undefined) throw new TemplateError('failed', `version has no version_type "${kind}"`);
  const name = { '=': '==', '<>': '!=' }[requested] ?? requested;
  const operator = OPERATORS.find(([, names]) => names.split(' ').includes(name))?.[0];
  if (operator === undefined) throw new TemplateError('failed', `version has no operator "${requested}"`);
  const text = toText(value);
  if (text === '' || other === '') throw new TemplateError('failed', 'a version to compare is empty');
  return holds(operator, order(text, other), 0);
});

/** Tests of a step's registered result: `result is failed`. */
function outcome(key: string, expected = true): Test {
  return onValue((value) => {
    if (isMapping(value)) return isTrue(dictGet(value, key)) === expected;
    throw new TemplateError('failed', `this test needs a registered result, not ${typeName(value)}`);
  });
}

/** Whether a task was skipped, or all items of its loop. */
const skipped: Test = onValue((value) => {
  const isSkipped = (one: unknown): boolean => isMapping(one) && dictGet(one, 'skipped') === true;
  const results = isMapping(value) ? dictGet(value, 'results') : undefined;
  return isSkipped(value) || (Array.isArray(results) && results.length > 0 && results.every(isSkipped));
});

function ipTest(ipVersion?: 4 | 6): Test {
  return onValue((value) => {
    const network = typeof value === 'string' ? parseNetwork(value) : undefined;
    return network !== undefined && (ipVersion === undefined || network.version === ipVersion);
  });
}

function isTruthy(expected: boolean): Test {
  return onValue((value, args) => {
    const converts = args.flag(0, 'convert_bool', false) && typeof value === 'string';
    return isTrue(converts ? (truthOf(value) ?? value) : value) === expected;
  });
}

function textTest(holds: (text: string) => boolean): Test {
  return onValue((value) => holds(toText(value)));
}

/** @param form its first group is the scheme */
function uriTest(form: RegExp): Test {
  return onValue((value, args) => {
    const scheme = form.exec(toText(value))?.[1]?.toLowerCase();
    const schemes = args.get(0, 'schemes') ?? null;
    return scheme !== undefined && (schemes === null || contains(schemes, scheme));
  });
}

/** A test of identity or type. In Ansible 2.18 it is false for an undefined value, not an error. */
function onAnything(is: (value: unknown, args: FilterArguments) => boolean): Test {
  return {
    ...onValue((value, args) => !(value instanceof Undefined) && is(value, args)),
    seesUndefined: true,
  };
}

function isSequence(value: unknown): boolean {
  return Array.isArray(value) || typeof value === 'string' || isMapping(value);
}

/** Jinja's and Ansible's tests of values. A key lists all names of a test. */
export const VALUE_TESTS: Readonly<Record<string, Test>> = {
  defined: { seesUndefined: true, apply: (value) => !(value instanceof Undefined) },
  undefined: { seesUndefined: true, apply: (value) => value instanceof Undefined },
  none: onAnything((value) => value === null),
  true: onAnything((value) => value === true),
  false: onAnything((value) => value === false),
  boolean: onAnything((value) => typeof value === 'boolean'),
  string: onAnything((value) => typeof value === 'string'),
  number: onAnything((value) => isNumber(value) || typeof value === 'boolean'),
  integer: onAnything((value) => isNumber(value) && !isFloat(value)),
  float: onAnything(isFloat),
  mapping: onAnything(isMapping),
  sequence: onAnything(isSequence),
  iterable: onValue(isSequence),
  callable: onValue(isCallable),
  sameas: onAnything((value, args) => value === args.get(0, 'other')),
  escaped: onValue(() => false),
  odd: onValue((value) => isMultiple(value, 2, 1)),
  even: onValue((value) => isMultiple(value, 2)),
  divisibleby: onValue((value, args) => isMultiple(value, args.number(0, 'num'))),
  upper: textTest((text) => text === text.toUpperCase() && /\p{Lu}/u.test(text)),
  lower: textTest((text) => text === text.toLowerCase() && /\p{Ll}/u.test(text)),
  in: onValue((value, args) => contains(args.get(0, 'seq'), value)),
  contains: onValue((value, args) => contains(value, args.get(0, 'item'))),
  ...Object.fromEntries(
    OPERATORS.map(([operator, names]) => [
      names,
      onValue((value, args) => holds(operator, value, args.get(0, 'other') ?? null)),
    ]),
  ),
  search: regexTest('search'),
  match: regexTest('match'),
  regex: regexTest(),
  'version version_compare': version,
  truthy: isTruthy(true),
  falsy: isTruthy(false),
  any: onValue((value) => iterate(value).some(isTrue)),
  all: onValue((value) => iterate(value).every(isTrue)),
  'subset issubset': onValue((value, args) => includesAll(args.get(0, 'b'), value)),
  'superset issuperset': onValue((value, args) => includesAll(value, args.get(0, 'b'))),
  'failed failure': outcome('failed'),
  'succeeded success successful': outcome('failed', false),
  'changed change': outcome('changed'),
  'skipped skip': skipped,
  unreachable: outcome('unreachable'),
  reachable: outcome('unreachable', false),
  finished: outcome('finished'),
  started: outcome('started'),
  'nan isnan': onValue((value) => isNumber(value) && Number.isNaN(numberOf(value))),
  filter: onValue((value, _args, { context }) => context.vocabulary.filter.has(toText(value))),
  test: onValue((value, _args, { context }) => context.vocabulary.test.has(toText(value))),
  'abs is_abs': textTest((text) => text.startsWith('/')),
  'ip ip_address': ipTest(),
  'ipv4 ipv4_address': ipTest(4),
  'ipv6 ipv6_address': ipTest(6),
  vault_encrypted: textTest((text) => text.startsWith('$ANSIBLE_VAULT;')),
  uri: uriTest(/^([a-z][a-z0-9+.-]*):\S+$/i),
  url: uriTest(/^(?=file:|[^:]*:\/\/[^/\s])([a-z][a-z0-9+.-]*):\S+$/i),
  urn: textTest((text) => /^urn:[\w-]+:\S+$/i.test(text)),
};

function isMultiple(value: unknown, of: number, rest = 0): boolean {
  if (typeof value === 'bigint' && Number.isInteger(of)) return Number(value % BigInt(of)) ** 2 === rest;
  return Math.abs(needNumber(value) % of) === rest;
}

function includesAll(whole: unknown, part: unknown): boolean {
  const items = iterate(whole);
  return iterate(part).every((item) => contains(items, item));
}

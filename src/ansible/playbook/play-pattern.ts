import { dirname } from 'node:path';
import type { Place } from '../../core/errors.ts';
import type { Fleet } from '../../engine/fleet.ts';
import { type Operator, type PatternTerm, termsOf } from '../inventory/host-selection.ts';
import { isBundledFolder } from './bundled.ts';
import { type Context, report } from './context.ts';
import { playHostsEmpty } from './error-codes.ts';
import { templateNow, type Words } from './settings.ts';

/** The `hosts` of a play. */
export interface PlayPattern {
  /** For listings only: a name in it may contain a separator. */
  readonly text: string;
  readonly terms: readonly PatternTerm[];
}

/** `undefined` after an error, which is reported. */
export function patternOf(context: Context, words: Words, fleet: Fleet): PlayPattern | undefined {
  const node = words.get('hosts')?.node;
  if (node === undefined) return undefined;
  const value = templateNow(context, node.value, node.place);
  if (value === undefined) return undefined;
  const items = itemsOf(value);
  // A template may find no hosts.
  const isEmptyList = items.length === 0 && typeof node.value !== 'string';
  if (isEmptyList || items.some((item) => item.trim() === '')) {
    return report(context, { ...playHostsEmpty(), where: node.place });
  }
  const terms =
    templatedParts(node.value)?.flatMap((part) => termsOfPart(context, part, node.place, fleet)) ??
    termsOf(fleet, items);
  return { text: items.map((item) => item.trim()).join(','), terms };
}

function itemsOf(value: unknown): readonly string[] {
  return [value].flat(2).map((item) => String(item ?? ''));
}

interface Part {
  readonly operator: Operator;
  readonly template: string;
}

const PART = String.raw`([!&]?)(\{\{(?:(?!\}\}).)*\}\}|[\w.-]+)`;
const ONLY_PARTS = new RegExp(String.raw`^${PART}(?:\s*[:,]\s*${PART})*$`);

/** Splits `{{ a }}:!{{ b }}` before it is templated, so that a separator in a host's name stays part of the name. */
function templatedParts(written: unknown): readonly Part[] | undefined {
  if (typeof written !== 'string' || !written.includes('{{') || !ONLY_PARTS.test(written)) return undefined;
  return [...written.matchAll(new RegExp(PART, 'g'))].map(([, operator, template = '']) => ({
    operator: operator as Operator,
    template,
  }));
}

/** In fleet's own playbooks these variables mean a group, also if a host has the same name. */
const ROLE_GROUP = /^\{\{ lookup\('setting', '(?:server|agent)_group'\)/;

function termsOfPart(
  context: Context,
  { operator, template }: Part,
  where: Place,
  fleet: Fleet,
): readonly PatternTerm[] {
  const isGroup = ROLE_GROUP.test(template) && isBundledFolder(dirname(where.file));
  const names = itemsOf(templateNow(context, template, where));
  // An empty list stays a term, which matches nothing: `!b` alone would mean all other hosts.
  if (names.length === 0) return [{ operator, name: '', kind: 'host' }];
  return names.flatMap((name): readonly PatternTerm[] => {
    if (isGroup) return [{ operator, name, kind: 'group' }];
    return fleet.hosts.has(name) ? [{ operator, name, kind: 'host' }] : termsOf(fleet, [operator + name]);
  });
}

import { firstOf, formatAddress, parseNetwork } from '../../core/ip.ts';
import { onValue } from './arguments.ts';
import { TemplateError } from './error.ts';
import type { Filter } from './evaluator.ts';
import { toText } from './python-text.ts';

/** The 12 digits of a MAC address in any usual form. */
function macDigits(text: string): string | undefined {
  const isMac =
    /^(?:[\da-f]{1,2}([:-]))(?:[\da-f]{1,2}\1){4}[\da-f]{1,2}$/i.test(text) ||
    /^(?:[\da-f]{4}\.){2}[\da-f]{4}$/i.test(text) ||
    /^[\da-f]{6}[:-]?[\da-f]{6}$/i.test(text);
  if (!isMac) return undefined;
  const parts = text.split(/[:.-]/);
  return (parts.length === 6 ? parts.map((part) => part.padStart(2, '0')) : parts).join('').toLowerCase();
}

const dashed = (digits: string): string => digits.toUpperCase().replace(/(..)(?=.)/g, '$1-');
const halves = (digits: string): string => digits.replace(/(.{6})(?=.)/, '$1:');

const FORMS: Readonly<Record<string, (digits: string) => unknown>> = {
  bare: (digits) => digits.toUpperCase(),
  bool: () => true,
  int: (digits) => Number.parseInt(digits, 16),
  cisco: (digits) => digits.replace(/(.{4})(?=.)/g, '$1.'),
  eui48: dashed,
  win: dashed,
  linux: (digits) => digits.replace(/(..)(?=.)/g, '$1:'),
  unix: (digits) => digits.replace(/(..)(?=.)/g, '$1:').replace(/\b0(?=.)/g, ''),
  pgsql: halves,
  postgresql: halves,
  psql: halves,
};

/** The filters of ansible.utils for hardware addresses. */
export const MAC_FILTERS: Readonly<Record<string, Filter>> = {
  'hwaddr macaddr': onValue((value, args) => {
    const query = args.text(0, 'query', '');
    const text = toText(value);
    const digits = macDigits(text);
    if (query !== '' && !Object.hasOwn(FORMS, query))
      throw new TemplateError('failed', `hwaddr has no query "${query}"`);
    if (digits !== undefined) return query === '' ? text : FORMS[query]?.(digits);
    if (query === '' || query === 'bool') return null;
    throw new TemplateError('failed', `"${text}" is not a hardware address`);
  }),
  /** The address that a host derives from its MAC address in an IPv6 network. */
  slaac: onValue((value, args) => {
    const network = parseNetwork(toText(value));
    const digits = macDigits(toText(args.get(0, 'query')));
    if (network?.version !== 6 || digits === undefined) return false;
    const flipped = BigInt(`0x${digits.slice(0, 6)}fffe${digits.slice(6)}`) ^ (2n << 56n);
    return formatAddress(6, firstOf(network) | flipped);
  }),
};

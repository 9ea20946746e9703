import { FleetError, type Place } from '../../core/errors.ts';
import type { Fleet, Host, Variables } from '../../engine/fleet.ts';
import type { Play } from '../../engine/play.ts';
import { hostsOfTerms, type PatternTerm, withLocalhost } from '../inventory/host-selection.ts';
import type { Context } from './context.ts';
import type { PlayPattern } from './play-pattern.ts';
import { keywordValue, templateNow, type Words } from './settings.ts';

/** The only host of a syntax check without an inventory. */
export const STAND_IN_HOST = 'HOST';

export interface HostChoice {
  readonly fleet: Fleet;
  readonly isSyntaxCheck?: boolean;
  /** `--limit`: the only hosts that may be selected. */
  readonly limit?: ReadonlySet<string>;
}

/** The hosts that match the pattern and the limit. */
export function hostsOf(
  context: Context,
  pattern: PlayPattern,
  words: Words,
  choice: HostChoice,
): Pick<Play, 'hosts' | 'matched'> {
  const { limit } = choice;
  const where = words.get('hosts')?.node.place ?? { file: context.file };
  let hosts = selected(context, pattern, where, choice);
  if (limit !== undefined) hosts = hosts.filter((host) => limit.has(host.name));
  const order = String(templateNow(context, keywordValue(words, 'order'), where) ?? 'inventory');
  if (order === 'inventory') return { hosts };
  return { hosts: ordered(hosts, order), matched: hosts.map(({ name }) => name) };
}

function ordered(hosts: readonly Host[], order: string): readonly Host[] {
  if (order === 'shuffle') return shuffled(hosts);
  const sorted = order.endsWith('sorted') ? hosts.toSorted((a, b) => (a.name < b.name ? -1 : 1)) : hosts;
  return order.startsWith('reverse') ? sorted.toReversed() : sorted;
}

/** The variables of the inventory with which a play is checked. In a syntax check, a play without hosts has those of `all` or none. */
export function hostVariablesOf(
  hosts: readonly Host[],
  { fleet, isSyntaxCheck }: HostChoice,
): readonly Variables[] {
  if (hosts.length > 0 || isSyntaxCheck !== true) return hosts.map((host) => host.vars);
  return [fleet.hosts.get(STAND_IN_HOST)?.vars ?? fleet.vars];
}

/** Selects hosts. As in Ansible, an unknown name is a warning, and `localhost` always exists. */
function selected(
  context: Context,
  { terms }: PlayPattern,
  where: Place,
  { fleet }: HostChoice,
): readonly Host[] {
  const known = terms.filter((term) => isKnown(context, term, where, fleet));
  const matchesNothing =
    terms.length === 0 ||
    terms.some((term) => term.operator === '&' && !known.includes(term)) ||
    (terms.some(addsHosts) && !known.some(addsHosts));
  return matchesNothing ? [] : hostsOfTerms(withLocalhost(fleet), known);
}

/** Whether a term names a host or group. Warns if not. */
function isKnown(context: Context, term: PatternTerm, where: Place, fleet: Fleet): boolean {
  try {
    hostsOfTerms(withLocalhost(fleet), [{ ...term, operator: '' }]);
    return true;
  } catch (error) {
    if (!(error instanceof FleetError)) throw error;
    // Selecting the implicit localhost raises the errors of its host_vars.
    if (error.code === 'YAML_SYNTAX') {
      context.compilation.errors.push(error.within({ where }));
    } else {
      context.compilation.warn({ ...error.toFault(), where });
    }
    return false;
  }
}

/** Whether a term adds hosts instead of removing some. */
function addsHosts({ operator }: PatternTerm): boolean {
  return operator === '';
}

function shuffled(hosts: readonly Host[]): readonly Host[] {
  const left = [...hosts];
  return hosts.flatMap(() => left.splice(Math.floor(Math.random() * left.length), 1));
}

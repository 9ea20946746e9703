import { hostsOfTerms, type PatternTerm, selectHosts, termsOf } from '../ansible/inventory/host-selection.ts';
import { FleetError, usageError } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import { clusterOrLabelUnknown } from './error-codes.ts';
import type { Member } from './member.ts';

/**
 * The clusters that `--cluster` selects with `--all`, in their original order: the exact name, or else the matches of a `--limit`-style
 * pattern of names, groups and labels (`site=north`). An unreadable inventory might match, so it is selected too.
 * @throws FleetError CLUSTER_UNKNOWN
 */
export function chooseClusters(members: readonly Member[], pattern: string): readonly Member[] {
  const exact = members.find(({ name }) => name === pattern);
  if (exact !== undefined) return [exact];
  const groups = groupsOf(members);
  const hosts = new Map(members.map((member) => [member.name, member]));
  const unknown = (name: string): FleetError => {
    const labels = [...groups.keys()].filter((group) => group.includes('='));
    return usageError(clusterOrLabelUnknown({ name, clusters: [...hosts.keys()], labels }));
  };
  // Try an exact label first: its value may contain spaces and colons, which separate patterns.
  const whole = groups.get(pattern)?.hosts;
  const chosen = new Set(
    whole ?? selectHosts({ hosts, groups, unknown }, pattern).map((member) => member.name),
  );
  return members.filter(({ name, isUnread }) => chosen.has(name) || isUnread === true);
}

/**
 * Matches patterns as `chooseClusters` does, but an unknown name or label matches nothing: a worker outlives the clusters that it names.
 * The function throws FleetError HOSTS_PATTERN.
 */
export function clusterMatcher(members: readonly Member[]): (pattern: string) => readonly Member[] {
  const nothing = { name: '', hosts: [] };
  const known = {
    hosts: new Map(members.map((member) => [member.name, member])),
    groups: new Map([...groupsOf(members), [nothing.name, nothing]]),
  };
  const orNothing = (term: PatternTerm): PatternTerm => {
    try {
      hostsOfTerms(known, [{ ...term, operator: '' }]);
      return term;
    } catch (error) {
      if (!(error instanceof FleetError) || error.code !== 'HOSTS_UNKNOWN') throw error;
      return { operator: term.operator, name: nothing.name, kind: 'group' };
    }
  };
  return (pattern) => hostsOfTerms(known, termsOf(known, [pattern]).map(orNothing));
}

/** The clusters of each label and alias. */
function groupsOf(
  members: readonly Member[],
): ReadonlyMap<string, { readonly name: string; readonly hosts: readonly string[] }> {
  const groups = new Map<string, { readonly name: string; readonly hosts: string[] }>();
  for (const { name, labels, otherNames } of members) {
    const aliases = [...Object.entries(labels).map(([label, value]) => `${label}=${value}`), ...otherNames];
    for (const group of new Set(aliases))
      kept(groups, group, () => ({ name: group, hosts: [] })).hosts.push(name);
  }
  return groups;
}

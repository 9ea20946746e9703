import { groupBy } from '../core/grouping.ts';
import { count, nameList, oneLine } from '../core/wording.ts';
import type { ClusterDrift, DriftItem } from '../gitops/drift/cluster-drift.ts';

/** How many differences, hosts or clusters are named: a message in a chat should stay short. */
const NAMED = 4;

/** One cluster on one line: `lab: 2 new (Forwarding: agent-1, agent-2), 1 known`. Known drift is only counted. */
export function driftLine(drift: ClusterDrift): string {
  return `${oneLine(drift.cluster)}: ${countsOf(drift, (changes) => ` (${namesOf(changes)})`).join(', ')}`;
}

/** `2 new`, `1 known`, `1 gone`, or `no drift`. @param named the suffix after the counts of new and gone drift */
export function countsOf(
  drift: ClusterDrift,
  named: (changes: readonly DriftItem[]) => string = () => '',
): readonly string[] {
  const counts = (['new', 'known', 'gone'] as const).flatMap((kind) => {
    const items = drift[kind];
    return items.length === 0 ? [] : `${items.length} ${kind}${kind === 'known' ? '' : named(items)}`;
  });
  const behind = isCheckoutBehind(drift) ? ['checkout is behind'] : [];
  if (drift.errors.length > 0) return [...counts, failedOf(drift), ...behind];
  return [...(counts.length === 0 ? ['no drift'] : counts), ...behind];
}

export function isCheckoutBehind({ warnings = [] }: ClusterDrift): boolean {
  return warnings.some(({ code }) => code === 'CHECKOUT_BEHIND');
}

/** `agent-2 failed (CONNECT_TIMEOUT)` */
function failedOf({ errors }: ClusterDrift): string {
  const hosts = new Set(errors.flatMap(({ host }) => (host === undefined ? [] : oneLine(host))));
  const codes = new Set(errors.map(({ code }) => code));
  return `${hosts.size === 0 ? 'the check' : nameList([...hosts], NAMED)} failed (${nameList([...codes], NAMED)})`;
}

function namesOf(changes: readonly DriftItem[]): string {
  const names = groupBy(changes, ({ play, task }) => JSON.stringify([play, task])).map((group) => {
    const hosts = new Set(group.flatMap(({ host }) => (host === undefined ? [] : oneLine(host))));
    return `${oneLine(group[0].task)}${hosts.size === 0 ? '' : `: ${nameList([...hosts], NAMED)}`}`;
  });
  const more = names.length - NAMED + 1;
  return more <= 1 ? names.join('; ') : [...names.slice(0, NAMED - 1), `${more} more`].join('; ');
}

/**
 * Several clusters on one line: `20 clusters: 3 new (lab, shop-2), 5 known, 1 failed (shop-9)`.
 * @param left clusters of the last report that no longer exist
 */
export function driftLineOfAll(all: readonly ClusterDrift[], left: readonly string[]): string {
  const parts = (['new', 'known', 'gone'] as const).flatMap((kind) => {
    const having = all.filter((drift) => drift[kind].length > 0);
    const amount = having.reduce((sum, drift) => sum + drift[kind].length, 0);
    return amount === 0 ? [] : `${amount} ${kind}${kind === 'known' ? '' : ` (${clustersIn(having)})`}`;
  });
  const failed = all.filter(({ errors }) => errors.length > 0);
  const behind = all.filter(isCheckoutBehind);
  const summary = [
    ...parts,
    ...(failed.length === 0 ? [] : [`${failed.length} failed (${clustersIn(failed)})`]),
    ...(behind.length === 0 ? [] : [`checkout is behind (${clustersIn(behind)})`]),
    ...(left.length === 0 ? [] : [`no longer present: ${nameList(left.map(oneLine), NAMED)}`]),
  ];
  return `${count(all.length, 'cluster')}: ${summary.length === 0 ? 'no drift' : summary.join(', ')}`;
}

function clustersIn(some: readonly ClusterDrift[]): string {
  return nameList(
    some.map(({ cluster }) => oneLine(cluster)),
    NAMED,
  );
}

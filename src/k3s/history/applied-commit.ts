import { oneLine } from '../../core/wording.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import type { Checkout, Order, Revision } from '../checkout/checkout.ts';
import { commitText, timeText } from './history.ts';
import type { StoredEntry } from './history-file.ts';

type AppliedEntry = StoredEntry & { readonly git: Revision };

/** A checkout that does not descend from the applied commit. */
export interface Divergence extends Order {
  readonly applied: AppliedEntry;
  readonly own: Revision;
  readonly filesDiffer: boolean;
  readonly isDetached: boolean;
}

/**
 * Compares a checkout with the last commit that was applied from its repository.
 * @returns `undefined` if there is none, or the checkout contains it
 * @throws FleetError if git fails
 */
export async function divergenceOf(
  checkout: Checkout,
  entries: readonly StoredEntry[],
): Promise<Divergence | undefined> {
  const candidates = entries.filter((one): one is AppliedEntry => one.setsCommit && one.git !== undefined);
  for (const applied of candidates.toReversed()) {
    if (await checkout.surelyContains(applied.git.commit)) return undefined;
    const [own, order] = await Promise.all([checkout.revision(), checkout.orderTo(applied.git)]);
    if (own === undefined || order === undefined) continue;
    if (!order.isBehind && order.decidedBy === 'ancestry') return undefined;
    const [filesDiffer, isDetached] = await Promise.all([
      checkout.differsFrom(applied.git),
      checkout.isDetached(),
    ]);
    return { ...order, applied, own, filesDiffer, isDetached };
  }
  return undefined;
}

type DatedCommit = Pick<Revision, 'commit' | 'modified' | 'committedAt'>;

/** The part of a divergence that messages show. */
export interface ComparedCommits {
  readonly own: DatedCommit;
  readonly applied: Pick<StoredEntry, 'user' | 'startedAt' | 'outcome'> & { readonly git: DatedCommit };
}

export function goingBack({ applied }: Divergence): KnownDanger {
  const { git, user, startedAt, outcome } = applied;
  return {
    kind: 'downgrades',
    subject: dangerSubject(
      'applied-commit',
      git.commit,
      git.modified ? 'modified' : 'clean',
      user,
      startedAt,
      outcome === 'succeeded' ? 'succeeded' : 'begun',
    ),
    what: `go back to an inventory older than ${appliedText(applied)}`,
    cluster: true,
  };
}

export function newerByTimeText(divergence: Divergence): string {
  return `This checkout counts as newer than ${appliedText(divergence.applied)}: ${timesText(divergence)}.`;
}

export function appliedText({ git, user, startedAt, outcome }: ComparedCommits['applied']): string {
  const verb = outcome === 'succeeded' ? 'applied' : 'began to apply';
  return `commit ${commitText(git)}, which ${oneLine(user)} ${verb} at ${timeText(startedAt)}`;
}

export function timesText({ own, applied }: ComparedCommits): string {
  return `git cannot decide by ancestry, so the commit times were compared (${timeText(own.committedAt)} here, ${timeText(applied.git.committedAt)} there)`;
}

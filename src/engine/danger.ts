/**
 * The dangers that are shown before a change is approved. `removes`: files, packages, nodes or objects are gone afterwards. `interrupts`:
 * something that runs is stopped or moved. `downgrades`: an older version replaces a newer one. `creates`: a new, empty cluster begins.
 * `opens`: a firewall lets more traffic in.
 */
export const dangerKinds = ['removes', 'interrupts', 'downgrades', 'creates', 'opens'] as const;
export type DangerKind = (typeof dangerKinds)[number];

/** What a danger affects. Saved plans and jobs store it: changing a type or the order of its values makes them stale. */
export interface DangerSubject {
  readonly type: string;
  /** Every name, path and version that makes it another danger. No sizes or times, which change between plan and apply. */
  readonly values: string[];
}

export function dangerSubject(type: string, ...values: readonly string[]): DangerSubject {
  return { type, values: [...values] };
}

/** An approval covers the dangers with the same kind and subject. */
export interface Danger {
  readonly kind: DangerKind;
  /** Without it, as in custom steps, `what` identifies the danger. */
  readonly subject?: DangerSubject;
  /** As a plan shows it: `remove /srv/data and all below it`. */
  readonly what: string;
  /** Replaces `what` if several hosts share its line. Their names take the place of this host's name. */
  readonly plural?: string;
  /** The danger affects the cluster, not only the host of the task. */
  readonly cluster?: true;
  /** The plan cannot decide the task yet. The danger stands for all of this kind that the task turns out to have. */
  readonly undecided?: true;
}

/** A danger of a built-in step or wave. */
export type KnownDanger = Danger & { readonly subject: DangerSubject };

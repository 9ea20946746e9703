/**
 * The dangers that are shown before a change is approved. `removes`: files, packages, nodes or objects are gone afterwards. `interrupts`:
 * something that runs is stopped or moved. `downgrades`: an older version replaces a newer one. `creates`: a new, empty cluster begins.
 */
export const dangerKinds = ['removes', 'interrupts', 'downgrades', 'creates'] as const;
export type DangerKind = (typeof dangerKinds)[number];

export interface Danger {
  readonly kind: DangerKind;
  /** As a plan shows it, in the words of its actions: `remove /srv/data and all below it`. */
  readonly what: string;
  /** The danger affects the cluster, not only the host of the task. */
  readonly cluster?: true;
}

export const undecidedRemoval = ': this may remove something, which is decided only after an earlier change';

/** Whether a danger says only that its task may remove something. */
export function isUndecided({ what }: Danger): boolean {
  return what.endsWith(undecidedRemoval);
}

/**
 * What a person must know of before agreeing to a change. `removes`: files, packages, nodes or objects are gone afterwards. `interrupts`:
 * something that runs is stopped or moved. `downgrades`: an older release replaces a newer one. `creates`: a new, empty cluster begins.
 */
export const dangerKinds = ['removes', 'interrupts', 'downgrades', 'creates'] as const;
export type DangerKind = (typeof dangerKinds)[number];

export interface Danger {
  readonly kind: DangerKind;
  /** As a plan shows it, in the words of its actions: `remove /srv/data and all below it`. */
  readonly what: string;
  /** It happens to the cluster, not only to the host of the task. */
  readonly cluster?: true;
}

export const undecidedRemoval = ': this may remove something, which is decided only after an earlier change';

/** Whether a danger says only that its task may remove something. */
export function isUndecided({ what }: Danger): boolean {
  return what.endsWith(undecidedRemoval);
}

/** A difference to show. A side is `undefined` if there is nothing. Must not contain secrets. */
export interface Diff {
  /** A path, or `sysctl net.ipv4.ip_forward`. */
  readonly subject: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** A difference as the short plan shows it, below the sentence of its change. */
export interface ShortDiff extends Diff {
  /**
   * `yaml` shows the keys that differ, and `list` the lines. `item` is one line, which is added, removed or, with both sides, changed.
   * Default: the value or the lines, with the subject.
   */
  readonly syntax?: 'yaml' | 'list' | 'item';
}

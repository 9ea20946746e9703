/** What a built-in step does, for plans and logs. */
export interface Phrase {
  /** Each clause begins with a verb in the imperative, and leaves out the host, so that hosts can share a line. */
  readonly does: string | readonly string[];
  /** Bookkeeping, which only `--verbose` shows. */
  readonly minor?: true;
  /** The change is to the cluster or the control node. */
  readonly hostless?: true;
  readonly aroundHosts?: { readonly verb: string; readonly rest: string };
}

export function hostless(does: Phrase['does']): Phrase {
  return { does, hostless: true };
}

/** `remove the node from the cluster`, which a plan writes as `remove a and b from the cluster`. */
export function toTheNode(verb: string, rest = ''): Phrase {
  return { does: `${verb} the node ${rest}`.trimEnd(), aroundHosts: { verb, rest } };
}

import { type Digests, KeyedDigests } from '../core/secrets/keyed-digest.ts';
import type { ClusterRun } from '../k3s/operation/cluster-run.ts';

/**
 * The digests of a cluster's plan. Their key is the inventory's token, or else the one that the servers report at the start of the plan.
 * Without either they cover no secret, because anybody could test guesses against them.
 */
export class ClusterDigests implements Digests {
  /** With only the inventory's token, as earlier versions stored them even if there was none. */
  readonly ofInventory: KeyedDigests;

  constructor(
    salt: string,
    private readonly run: Pick<ClusterRun, 'digestKey' | 'serverToken' | 'redactor'>,
  ) {
    this.ofInventory = new KeyedDigests(salt, run.digestKey);
  }

  get mask(): Digests['mask'] {
    const { digestKey, serverToken, redactor } = this.run;
    return digestKey === '' && serverToken() === undefined ? (text) => redactor.mask(text) : undefined;
  }

  of(text: string, secrets: readonly string[]): string {
    return this.withServerToken(this.ofInventory.of(text, secrets));
  }

  /** The second step of `of`. It also converts a digest that an earlier version has stored. */
  withServerToken(digest: string): string {
    const token = this.run.digestKey === '' ? this.run.serverToken() : undefined;
    return token === undefined ? digest : this.ofInventory.of(digest, [token]);
  }
}

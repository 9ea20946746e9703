import type { Place } from '../../core/errors.ts';
import type { InventoryLimit } from './error-codes.ts';
import { inventoryTooLarge } from './error-codes.ts';
import type { Findings } from './findings.ts';

/**
 * Limits for all sources of an inventory together. They are far above what a cluster needs (Kubernetes supports 5,000 nodes), and keep a
 * few lines of an unreviewed inventory from taking gigabytes.
 */
export const inventoryLimits: Readonly<Record<InventoryLimit, number>> = {
  hosts: 100_000,
  groups: 10_000,
  depth: 60,
  memberships: 2_000_000,
  variables: 2_000_000,
};

/** Tracks the expanded size of an inventory, and reports the first limit that it exceeds. */
export class InventorySize {
  readonly #counts = new Map<InventoryLimit, number>();
  #isExceeded = false;

  constructor(private readonly findings: Findings) {}

  get isExceeded(): boolean {
    return this.#isExceeded;
  }

  /** @returns whether all limits still hold */
  add(limit: InventoryLimit, amount: number, where: Place | undefined): boolean {
    const count = (this.#counts.get(limit) ?? 0) + amount;
    this.#counts.set(limit, count);
    return this.allows(limit, count, where);
  }

  /** Like `add`, for a total that the caller tracks. */
  allows(limit: InventoryLimit, count: number, where: Place | undefined): boolean {
    const most = inventoryLimits[limit];
    if (count > most && !this.#isExceeded) {
      this.#isExceeded = true;
      this.findings.error({ ...inventoryTooLarge({ limit, most }), where });
    }
    return !this.#isExceeded;
  }
}

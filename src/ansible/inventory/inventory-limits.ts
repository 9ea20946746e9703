import type { Place } from '../../core/errors.ts';
import type { Findings } from './findings.ts';

/**
 * Limits for all sources of an inventory together. They are far above what a cluster needs (Kubernetes supports 5,000 nodes), and keep a
 * few lines of an unreviewed inventory from taking gigabytes.
 */
export const inventoryLimits = {
  hosts: {
    most: 100_000,
    noun: 'hosts',
    fix: 'Correct the ranges, or split the inventory into one for each cluster.',
  },
  groups: {
    most: 10_000,
    noun: 'groups',
    fix: 'Use fewer groups, or split the inventory into one for each cluster.',
  },
  depth: { most: 60, noun: 'levels of nested groups', fix: 'Flatten the inventory.' },
  memberships: {
    most: 2_000_000,
    noun: 'group memberships, including inherited ones',
    fix: 'Put large ranges into fewer groups, or flatten the inventory.',
  },
  variables: {
    most: 2_000_000,
    noun: 'host variables',
    fix: 'Set the variables of a range in the vars of its group.',
  },
} as const;

type Limit = keyof typeof inventoryLimits;

/** Tracks the expanded size of an inventory, and reports the first limit that it exceeds. */
export class InventorySize {
  readonly #counts = new Map<Limit, number>();
  #isExceeded = false;

  constructor(private readonly findings: Findings) {}

  get isExceeded(): boolean {
    return this.#isExceeded;
  }

  /** @returns whether all limits still hold */
  add(limit: Limit, amount: number, where: Place | undefined): boolean {
    const count = (this.#counts.get(limit) ?? 0) + amount;
    this.#counts.set(limit, count);
    return this.allows(limit, count, where);
  }

  /** Like `add`, for a total that the caller tracks. */
  allows(limit: Limit, count: number, where: Place | undefined): boolean {
    const { most, noun, fix } = inventoryLimits[limit];
    if (count > most && !this.#isExceeded) {
      this.#isExceeded = true;
      const message = `the inventory has more than ${most.toLocaleString('en')} ${noun}`;
      this.findings.error({ code: 'INVENTORY_TOO_LARGE', message, fix, where });
    }
    return !this.#isExceeded;
  }
}

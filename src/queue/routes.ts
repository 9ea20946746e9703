import { clusterMatcher } from '../clusters/choose.ts';
import type { Member } from '../clusters/member.ts';
import { kept } from '../core/once-per.ts';
import { ifReadable } from '../core/or-else.ts';
import type { Pool } from './pools.ts';
import type { Route } from './wave.ts';

/** Which pools take which clusters. Each pool is matched once, because both may be thousands. */
export class Routes {
  readonly #byCluster = new Map<Member, (Route & { readonly pool: Pool })[]>();
  readonly #match: (pattern: string) => readonly Member[];
  #matchedPools = 0;

  /** @param pools by queue; it may grow @param pathOf the inventory of a cluster, from the root of the repository */
  constructor(
    members: readonly Member[],
    private readonly pools: ReadonlyMap<string, Pool>,
    private readonly pathOf: (member: Member) => string,
  ) {
    this.#match = clusterMatcher(members);
  }

  of(member: Member, operation: string): readonly Route[] {
    if (this.#matchedPools < this.pools.size)
      for (const [queue, pool] of [...this.pools].slice(this.#matchedPools)) this.#add(queue, pool);
    this.#matchedPools = this.pools.size;
    return (this.#byCluster.get(member) ?? []).flatMap(({ pool, ...route }) =>
      pool.operations.includes(operation) ? route : [],
    );
  }

  #add(queue: string, pool: Pool): void {
    const isInside = (path: string): boolean =>
      pool.inventories.some((source) => source === '.' || `${path}/`.startsWith(`${source}/`));
    const matched = ifReadable(() => this.#match(pool.clusters)) ?? [];
    const members = matched.filter((member) => isInside(this.pathOf(member)));
    const route = { queue, size: members.length, pool };
    for (const member of members) kept(this.#byCluster, member, () => []).push(route);
  }
}

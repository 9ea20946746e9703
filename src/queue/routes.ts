import { clusterMatcher } from '../clusters/choose.ts';
import type { Member } from '../clusters/member.ts';
import { kept } from '../core/once-per.ts';
import { ifReadable } from '../core/or-else.ts';
import type { Pool } from './pools.ts';
import type { Roster } from './roster.ts';
import { sourcesMatch } from './source.ts';
import type { Route } from './wave.ts';

/** Which pools take which clusters. Each pool is matched once, because both may be thousands. */
export class Routes {
  readonly #byCluster = new Map<Member, (Route & { readonly pool: Pool })[]>();
  readonly #match: (pattern: string) => readonly Member[];
  #matchedPools = 0;

  /** @param pathOf the inventory of a cluster, from the root of the repository */
  constructor(
    members: readonly Member[],
    private readonly roster: Pick<Roster, 'pools' | 'source'>,
    private readonly pathOf: (member: Member) => string,
  ) {
    this.#match = clusterMatcher(members);
  }

  of(member: Member, operation: string): readonly Route[] {
    const { pools } = this.roster;
    if (this.#matchedPools < pools.size)
      for (const [queue, pool] of [...pools].slice(this.#matchedPools)) this.#add(queue, pool);
    this.#matchedPools = pools.size;
    return (this.#byCluster.get(member) ?? []).flatMap(({ pool, ...route }) =>
      pool.operations.includes(operation) ? route : [],
    );
  }

  #add(queue: string, pool: Pool): void {
    if (!sourcesMatch(pool.source, this.roster.source)) return;
    const isInside = (path: string): boolean =>
      pool.inventories.some((source) => source === '.' || `${path}/`.startsWith(`${source}/`));
    const matched = ifReadable(() => this.#match(pool.clusters)) ?? [];
    const members = matched.filter((member) => isInside(this.pathOf(member)));
    const route = { queue, size: members.length, pool };
    for (const member of members) kept(this.#byCluster, member, () => []).push(route);
  }
}

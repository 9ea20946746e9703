import type { FleetError } from '../../core/errors.ts';
import type { CheckQueries } from './check-query.ts';
import type { CheckedHost } from './checked-host.ts';
import type { Finding, Problem } from './finding.ts';

/** The documentation of one check, for `fleet explain` and the reference page. */
export interface Explanation {
  /** The condition that the check detects, and its severity. */
  readonly seen: string;
  readonly why: string;
  readonly fix: string;
}

export interface UnreachableHost {
  readonly host: string;
  readonly error: FleetError;
}

type Hosts<Queries> = readonly CheckedHost<Queries>[];

/** Both kinds of judgement are pure. `judge` is called for each host, `judgeAll` once for the cluster. */
type Judgement<Queries> = {
  /**
   * The severity of this check's errors on a node where k3s runs. `warning` if such a node proves that it can run in spite of the problem,
   * which then must not stop the run for all. `error` if `fleet up` would fail or do harm there too.
   */
  readonly onRunningNode: Finding['severity'];
  /** Their results appear in the host under the same names, which must differ from those of the common view. */
  readonly queries?: Queries & CheckQueries & { readonly [Name in keyof CheckedHost]?: never };
} & (
  | { judge(host: CheckedHost<Queries>, hosts: Hosts<Queries>): readonly Problem[] }
  | { judgeAll(hosts: Hosts<Queries>, unreachable: readonly UnreachableHost[]): readonly Problem[] }
);

/** A preflight check. `fleet check`, the step `k3s_preflight`, `fleet explain` and the reference page come from it. */
export interface Check {
  readonly name: string;
  readonly explanation: Explanation;
  readonly onRunningNode: Finding['severity'];
  readonly queries: CheckQueries;
  /** @param hosts with the results of `queries` */
  judgeAll(hosts: readonly CheckedHost[], unreachable: readonly UnreachableHost[]): readonly Problem[];
  /** Another situation with the same name and explanation, which has its own queries, severity and place in the list. */
  situation<Queries extends CheckQueries = Record<never, never>>(judgement: Judgement<Queries>): Check;
}

export function defineCheck<Queries extends CheckQueries = Record<never, never>>(
  declaration: { readonly name: string } & Explanation & Judgement<Queries>,
): Check {
  const { name, seen, why, fix } = declaration;
  const explanation = { seen, why, fix };
  const situation = <Own>(judgement: Judgement<Own>): Check => ({
    name,
    explanation,
    onRunningNode: judgement.onRunningNode,
    queries: judgement.queries ?? {},
    judgeAll(checked, unreachable) {
      const hosts = checked as Hosts<Own>;
      return 'judge' in judgement
        ? hosts.flatMap((host) => judgement.judge(host, hosts))
        : judgement.judgeAll(hosts, unreachable);
    },
    situation,
  });
  return situation<Queries>(declaration);
}

/** Checks in the order of their findings. */
export type CheckList =
  | Check
  | readonly CheckList[]
  | { readonly sortedBy: 'host' | 'rank'; readonly checks: readonly CheckList[] };

/** Reports all findings of these checks for one host before those for the next. */
export function byHost(...checks: readonly CheckList[]): CheckList {
  return { sortedBy: 'host', checks };
}

/** For checks that share one list of subjects: reports their findings in the order of that list. */
export function byRank(...checks: readonly CheckList[]): CheckList {
  return { sortedBy: 'rank', checks };
}

export function checksIn(list: CheckList): readonly Check[] {
  if ('name' in list) return [list];
  return ('checks' in list ? list.checks : list).flatMap(checksIn);
}

import type { CheckQuery } from './check-query.ts';
import { type CheckedHost, commonQueries, runs } from './checked-host.ts';
import { type CheckList, checksIn, type UnreachableHost } from './define-check.ts';
import type { Finding, Problem } from './finding.ts';

/** The common queries and those of the checks, each once. */
export function queriesOf(list: CheckList): ReadonlyMap<string, CheckQuery> {
  const all = new Map<string, CheckQuery>(Object.entries(commonQueries));
  for (const check of checksIn(list))
    for (const [name, query] of Object.entries(check.queries)) {
      if ((all.get(name) ?? query) !== query)
        throw new Error(`the check ${check.name} reuses the name ${name} for another query`);
      all.set(name, query);
    }
  return all;
}

/** Judges all nodes of a cluster together. */
export function runChecks(
  list: CheckList,
  hosts: readonly CheckedHost[],
  unreachable: readonly UnreachableHost[] = [],
): readonly Finding[] {
  const running = new Set(hosts.filter(runs).map(({ host }) => host));
  const positions = new Map(hosts.map(({ host }, index) => [host, index]));
  const problemsOf = (part: CheckList): readonly (Problem & Pick<Finding, 'check'>)[] => {
    if ('name' in part)
      return part.judgeAll(hosts, unreachable).map(({ severity, ...problem }) => ({
        severity: severity === 'error' && running.has(problem.host) ? part.onRunningNode : severity,
        check: part.name,
        ...problem,
      }));
    if (!('sortedBy' in part)) return part.flatMap(problemsOf);
    const keyOf = ({ host, rank }: Problem): number =>
      (part.sortedBy === 'host' ? positions.get(host) : rank) ?? 0;
    return problemsOf(part.checks).toSorted((one, other) => keyOf(one) - keyOf(other));
  };
  return problemsOf(list).map(({ rank: _, ...found }) => ({
    ...found,
    fix: `${found.fix} More: fleet explain ${found.check}.`,
    docs: `docs/reference/preflight.md#${found.check}`,
  }));
}

import type { Impact, ImpactCheck } from '../../src/engine/impact.ts';

/** The texts of the dangers, warnings and refusals of impact checks. @param results by the name of the query */
export function assessed(
  checks: readonly ImpactCheck[] | undefined,
  results: Readonly<Record<string, unknown>>,
): readonly string[] {
  return (checks ?? []).flatMap(({ queries, assess }) => {
    const observed = Object.entries(queries).map(([name, query]) => [
      name,
      query.of === 'each' ? new Map(query.hosts.map((host) => [host, results[name]])) : results[name],
    ]);
    const { dangers = [], warnings = [], refusals = [], next }: Impact = assess(Object.fromEntries(observed));
    return [
      ...dangers.map(({ kind, what }) => `${kind}: ${what}`),
      ...warnings.map(({ code, message }) => `${code}: ${message}`),
      ...refusals.map(({ code, message }) => `refused, ${code}: ${message}`),
      ...assessed(next, results),
    ];
  });
}

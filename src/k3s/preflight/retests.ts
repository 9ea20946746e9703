import type { AnyFact } from '../../engine/fact.ts';
import type { CheckedHost } from './checked-host.ts';
import { agentRetests } from './other-cluster-findings.ts';
import { portRetests } from './port-findings.ts';
import { retestsOf } from './reach-targets.ts';

/** By the name of the query whose result it replaces. */
export type Retests = Readonly<Record<string, AnyFact<unknown>>>;

/** By host: the queries that depend on the first results, for a second round trip. */
export function allRetestsOf(hosts: readonly CheckedHost[]): ReadonlyMap<string, Retests> {
  const all = new Map<string, Retests>();
  for (const [host, facts] of [...retestsOf(hosts), ...agentRetests(hosts), ...portRetests(hosts)])
    all.set(host, { ...all.get(host), ...facts });
  return all;
}

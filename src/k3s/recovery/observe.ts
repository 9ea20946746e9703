import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeadline } from '../../core/duration-text.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Host } from '../../engine/fleet.ts';
import { note, type OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { type QueryResult, withHostQueries } from '../operation/query-hosts.ts';
import type { RecoverRequest } from '../rules/recovery-advice.ts';
import { type Cure, findCure } from './decide.ts';
import { goneHostsAnswer, membersUnreachable } from './error-codes.ts';
import { settingsFacts } from './needed-settings.ts';
import { type ObservedNodes, observedNodes, recoveryFacts } from './observed-nodes.ts';

/** k3s needs about 15 s to start etcd and fail, and an election up to 10 s. */
const patienceMs = scaled(60_000);
const pollIntervalMs = 2_000;

export interface Diagnosis {
  readonly cure: Cure;
  readonly observed: ObservedNodes;
  readonly results: ReadonlyMap<string, QueryResult>;
}

/** Queries the nodes until their state has settled. @throws FleetError unless exactly the unreachable servers are declared gone */
export function diagnose(
  loaded: LoadedCluster,
  { gone = [], from }: RecoverRequest,
  context: OperationContext,
): Promise<Diagnosis> {
  return withHostQueries(loaded, context, { asRoot: true }, async (queries) => {
    const results = new Map<string, QueryResult>();
    const query = async (host: Host): Promise<void> => {
      const node = nodeViewOf(loaded, host);
      if (results.get(host.name)?.failed !== undefined) return;
      results.set(host.name, await queries.host(host.name, [...recoveryFacts(node), ...settingsFacts(node)]));
    };
    let deadline: number | undefined;
    let reported: string | undefined;
    for (;;) {
      await Promise.all(loaded.cluster().nodes.map(query));
      const observed = observedNodes(loaded, results);
      requireDeclared(observed, results, { gone, from });
      const cure = findCure(observed, { gone, from });
      deadline ??= Date.now() + patienceMs;
      if (cure.awaits === undefined || Date.now() > deadline) return { cure, observed, results };
      if (cure.awaits !== reported)
        note(context, `Waiting up to ${formatDeadline(patienceMs)} for ${cure.awaits}.`);
      reported = cure.awaits;
      await sleep(pollIntervalMs, undefined, { signal: context.signal });
      queries.refresh();
    }
  });
}

/** For a rotation. @throws FleetError if etcd is full, or a server must join it again before the rotation can resume */
export function requireIntactMembers(loaded: LoadedCluster, context: OperationContext): Promise<void> {
  return withHostQueries(loaded, context, { asRoot: true }, async (queries) => {
    const results = loaded
      .cluster()
      .servers.map(
        async (host) =>
          [host.name, await queries.host(host.name, recoveryFacts(nodeViewOf(loaded, host)))] as const,
      );
    const observed = observedNodes(loaded, new Map(await Promise.all(results)));
    const cure = findCure(observed);
    if (cure.next === 'nothing') return;
    const isResumed = observed.identity.shared.operation.rotation !== undefined;
    const mustJoin = cure.next === 'recover' && cure.plan.joining.length > 0;
    if (cure.problem.code === 'ETCD_FULL' || (isResumed && mustJoin)) throw new FleetError(cure.problem);
  });
}

function requireDeclared(
  { silent }: ObservedNodes,
  results: Diagnosis['results'],
  { gone = [], from }: RecoverRequest,
): void {
  const hosts = gone.filter((host) => results.has(host) && results.get(host)?.failed === undefined);
  if (hosts.length > 0)
    throw usageError(goneHostsAnswer({ hosts, gone: gone.filter((host) => !hosts.includes(host)) }));
  const servers = silent.flatMap(({ host, isServer }) => (isServer && !gone.includes(host) ? host : []));
  const reason = results.get(servers[0] ?? '')?.failed?.message ?? 'a query has failed';
  if (servers.length > 0) throw new FleetError(membersUnreachable({ servers, reason, gone, from }));
}

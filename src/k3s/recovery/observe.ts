import { setTimeout as sleep } from 'node:timers/promises';
import { formatDeadline } from '../../core/duration-text.ts';
import { FleetError } from '../../core/errors.ts';
import { kept } from '../../core/once-per.ts';
import { requireServer } from '../inventory/cluster.ts';
import { note, type OperationContext } from '../operation/context.ts';
import { type LoadedCluster, refuseLimit } from '../operation/loaded-cluster.ts';
import { type HostQueries, type QueryResult, withHostQueries } from '../operation/query-hosts.ts';
import {
  allFacts,
  basicFacts,
  type Observation,
  observationOf,
  queryMachines,
} from '../restore/observation.ts';
import { decide, type Wish } from './decide.ts';
import { settingsFacts } from './needed-settings.ts';
import { stagesOf, type Way } from './stages.ts';

const pollIntervalMs = 2_000;

export interface Diagnosis<Wished extends Wish = Wish> {
  readonly observation: Observation;
  readonly wish: Wished;
  readonly way: Way;
  /** With `allFacts` and `settingsFacts`, by host. */
  readonly results: ReadonlyMap<string, QueryResult>;
}

type Wishing<Wished> = (
  observation: Observation,
  query: HostQueries,
) => Promise<Pick<Diagnosis, 'observation'> & { readonly wish: Wished }>;

/**
 * Observes the machines, and decides, until the decision awaits nothing. Changes nothing.
 * @param wishing a function if the wish depends on the machines
 * @throws FleetError that names the command that helps, if this one does not
 */
export function diagnose<Wished extends Wish>(
  loaded: LoadedCluster,
  wishing: Wished | Wishing<Wished>,
  context: OperationContext,
): Promise<Diagnosis<Wished>> {
  requireServer(loaded.cluster(), 'this command');
  refuseLimit(loaded, { operation: 'restore' });
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const results = new Map<string, QueryResult>();
    const deadlines = new Map<number, number>();
    for (let reported: string | undefined; ; query.refresh()) {
      // Each attempt to reach a host that is down may take the whole timeout.
      const hosts = loaded.cluster().nodes.filter(({ name }) => results.get(name)?.failed === undefined);
      const found = await queryMachines(
        loaded,
        query,
        (node) => [...allFacts(node), ...settingsFacts(node)],
        hosts,
      );
      for (const [host, result] of found) results.set(host, result);
      const machines = await observationOf(loaded, results, query);
      const { observation, wish }: Awaited<ReturnType<Wishing<Wished>>> =
        typeof wishing === 'function'
          ? await wishing(machines, query)
          : { observation: machines, wish: wishing };
      const way = decide(observation, wish);
      const { what, forMs = 0 } = way.awaits ?? {};
      if (what === undefined || performance.now() > kept(deadlines, forMs, () => performance.now() + forMs)) {
        if (way.stages.length === 0 && way.diagnosis !== undefined) throw new FleetError(way.diagnosis);
        return { observation, wish, way, results };
      }
      if (what !== reported) note(context, `Waiting up to ${formatDeadline(forMs)} for ${what}.`);
      reported = what;
      await sleep(pollIntervalMs, undefined, { signal: context.signal });
    }
  });
}

/** For a rotation. @throws FleetError if etcd is full, or a server must join it again before the rotation can resume */
export function requireIntactMembers(loaded: LoadedCluster, context: OperationContext): Promise<void> {
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const results = await queryMachines(loaded, query, basicFacts, loaded.cluster().servers);
    const observation = await observationOf(loaded, results, query);
    const way = decide(observation, { command: 'advice' });
    const isResumed = observation.identity.shared.operation.rotation !== undefined;
    const mustJoin = stagesOf(way, 'reset').some(
      (reset) => reset.data === 'member' && reset.plan.joining.length > 0,
    );
    if (way.diagnosis && (way.diagnosis.code === 'ETCD_FULL' || (isResumed && mustJoin)))
      throw new FleetError(way.diagnosis);
  });
}

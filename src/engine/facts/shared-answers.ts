import { kept } from '../../core/once-per.ts';
import { type EachQuery, factAsked } from '../fact.ts';
import type { ActionClock } from '../hosts/action-clock.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { TaskBecome } from '../play.ts';
import type { Predictions } from './predicted-facts.ts';

/** The known and the predicted facts of all hosts of a run. */
interface RunFacts {
  readonly clock: ActionClock;
  readonly sessionOf: (host: string, become: TaskBecome | undefined) => HostSession;
  readonly predictions: Predictions;
  readonly oneByOne?: true;
}

type Values = ReadonlyMap<string, unknown>;

interface Entry {
  readonly revision: number;
  readonly become: TaskBecome | undefined;
  readonly values: Values | undefined;
}

const entries = new WeakMap<ActionClock, WeakMap<EachQuery<unknown>, Entry>>();

/**
 * The result of a query on several hosts, if it is the same for the tasks of all hosts: every fact is current, none is predicted, and no
 * action has ended since the last barrier. A step that gives all hosts the same query object then costs each host one lookup, instead of
 * one for every other host.
 */
export function sharedAnswer(
  context: RunFacts,
  query: EachQuery<unknown>,
  become: TaskBecome | undefined,
): Values | undefined {
  const { clock } = context;
  if (query.hosts.length < 2 || !clock.isAtBarrier || context.oneByOne === true) return undefined;
  const ofRun = kept(entries, clock, () => new WeakMap());
  const known = ofRun.get(query);
  if (known?.revision === clock.revision && known.become === become) return known.values;
  const values = currentValues(context, query, become);
  ofRun.set(query, { revision: clock.revision, become, values });
  return values;
}

function currentValues(
  context: RunFacts,
  query: EachQuery<unknown>,
  become: TaskBecome | undefined,
): Values | undefined {
  const values = new Map<string, unknown>();
  for (const host of query.hosts) {
    const { key, volatile } = factAsked(query, host);
    // Facts about the cluster expire by time.
    if (volatile === 'cluster' || context.predictions.on(host)?.isEmpty === false) return undefined;
    const known = context.sessionOf(host, become).facts.get(key);
    if (known === undefined) return undefined;
    values.set(host, 'value' in known ? known.value : undefined);
  }
  return values;
}

import { setImmediate as nextTurn } from 'node:timers/promises';
import { isTurnDue, turnEventLoop } from '../../core/event-loop.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import { orElse } from '../../core/or-else.ts';
import { type AnyFact, type ControlFact, type EachQuery, factAsked, hostsAsked } from '../fact.ts';
import type { Host, Variables } from '../fleet.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { asRoot } from '../hosts/sessions.ts';
import type { DynamicInclude, Entry, Play, Task, TaskBecome } from '../play.ts';
import type { WaveSource } from '../waves.ts';
import { passesOf } from './loop.ts';
import { prepare, type ReadyTask } from './prepare.ts';
import { isRecursive } from './recursion.ts';
import type { RunContext } from './run-context.ts';
import { currentScope, playVariables, taskScope } from './scope.ts';
import { firstUnmet, provisionalTask } from './task-keywords.ts';

export type ScopeOf = (entry: Task | DynamicInclude) => Variables;

/** Queries to run before the first task. */
export type QueryGroup =
  | {
      readonly of: 'host';
      readonly session: HostSession;
      readonly facts: readonly AnyFact<unknown>[];
      /** The host may be down: the first task that needs the host waits for it. */
      readonly isAwaited: boolean;
    }
  | { readonly of: 'control'; readonly facts: readonly ControlFact<unknown>[] };

/**
 * Collects the queries of all tasks in all plays, as far as variables alone determine them. Tasks that fail or need an earlier result are
 * skipped, and query when their turn comes. Each host's queries are yielded as soon as they are complete, so that the first hosts respond
 * while the queries for the last are still being collected.
 * @param leaders hosts that the tasks of other hosts query. They come last, so that one round trip carries all their queries
 */
export async function* lookAhead(
  plays: readonly Play[],
  context: RunContext,
  waves?: WaveSource,
  leaders: readonly string[] = [],
): AsyncGenerator<QueryGroup> {
  const known = new Map<HostSession, Set<string>>();
  const waiting = new Map<HostSession, AnyFact<unknown>[]>();
  const control = new Map<string, ControlFact<unknown>>();
  /** Whether the first task that needs a host waits for it. */
  const awaited = new Map<string, boolean>();
  /** The users as which a query on several hosts was added already. A step may give all hosts the same one. */
  const added = oncePer((_query: EachQuery<unknown>) => new Set<TaskBecome | undefined>());
  const add = (session: HostSession, fact: AnyFact<unknown>): void => {
    const keys = kept(known, session, () => new Set());
    if (keys.has(fact.key)) return;
    keys.add(fact.key);
    kept(waiting, session, () => []).push(fact);
  };
  const noteIfAwaited = ({ task, stepQueries }: ReadyTask, host: Host): void => {
    const aboutHost = Object.values(stepQueries).filter(
      (asked) => asked.of !== 'control' && hostsAsked(asked, host.name).includes(host.name),
    );
    if (aboutHost.length > 0 || task.step.readsOnly !== true)
      awaited.set(
        host.name,
        aboutHost.some(({ of }) => of === 'attempt'),
      );
  };
  const want = (ready: ReadyTask, host: Host): void => {
    const { task, stepQueries } = ready;
    if (!awaited.has(host.name)) noteIfAwaited(ready, host);
    // Unlike `Decider`, this allocates no object per query and host: some steps query all hosts from every host.
    for (const asked of Object.values(stepQueries)) {
      if (asked.of === 'control') {
        control.set(asked.fact.key, asked.fact);
        continue;
      }
      if (asked.of === 'each' && added(asked).has(task.become)) continue;
      for (const name of hostsAsked(asked, host.name))
        add(context.sessionOf(name, task.become), factAsked(asked, name));
      if (asked.of === 'each') added(asked).add(task.become);
    }
  };
  const ofPlays = plays.map((play) => ({
    play,
    names: new Set(play.hosts.map(({ name }) => name)),
    variables: playVariables(context, play, play.hosts),
  }));
  for (const play of plays) {
    if (play.strategy !== 'rolling') continue;
    for (const [host, facts] of waves?.look(play) ?? [])
      for (const fact of facts) add(context.sessionOf(host, asRoot), fact);
  }
  const hosts = [...new Map(plays.flatMap((play) => play.hosts.map((host) => [host.name, host]))).values()];
  const isLeader = ({ name }: Host): boolean => leaders.includes(name);
  for (const host of [...hosts.filter((each) => !isLeader(each)), ...hosts.filter(isLeader)]) {
    for (const { play, names, variables } of ofPlays) {
      if (!names.has(host.name)) continue;
      const scopeOf: ScopeOf = (task) => currentScope(context, play, host, task, variables);
      for (const entry of play.tasks)
        for (const ready of foreseenTasks(entry, play, host, context, scopeOf)) {
          if (ready !== undefined) unlessFailing(() => want(ready, host));
          if (isTurnDue()) await turnEventLoop();
        }
    }
    if (!isLeader(host)) {
      for (const [session, facts] of waiting) {
        if (session.host !== host.name) continue;
        waiting.delete(session);
        yield { of: 'host', session, facts, isAwaited: awaited.get(host.name) === true };
      }
    }
    await nextTurn();
  }
  yield { of: 'control', facts: [...control.values()] };
  for (const [session, facts] of waiting)
    yield { of: 'host', session, facts, isAwaited: awaited.get(session.host) === true };
}

/** The tasks and includes of an entry that run if nothing fails. */
export function* expectedEntries(entry: Entry): Iterable<Task | DynamicInclude> {
  if (entry.kind !== 'block') yield entry;
  else for (const inner of [...entry.tasks, ...entry.always]) yield* expectedEntries(inner);
}

/** Loops in includes in loops multiply. The tasks beyond this number of passes query when their turn comes. */
const MAX_INCLUDED_PASSES = 10_000;

/**
 * Prepares the tasks of an entry with the present variables: each item of a loop, and the tasks of includes. `undefined` stands for one
 * that fails or needs an earlier result, for a delegated one, and for the rounds of a recursion.
 * @param around the includes that have led to the entry
 */
export function* foreseenTasks(
  entry: Entry,
  play: Play,
  host: Host,
  context: RunContext,
  scopeOf: ScopeOf,
  around: readonly DynamicInclude[] = [],
  budget = { left: MAX_INCLUDED_PASSES },
): Iterable<ReadyTask | undefined> {
  for (const one of expectedEntries(entry)) {
    if (budget.left <= 0) return yield undefined;
    // The first host runs it for all; if that one fails, the next host queries when its turn comes.
    if (one.runOnce && play.hosts[0]?.name !== host.name) continue;
    const passes = unlessFailing(() => passesOf(one, scopeOf(one)));
    if (passes === undefined) yield undefined;
    if (around.length > 0) budget.left -= passes?.length ?? 0;
    for (const pass of passes ?? []) {
      if (context.signal.aborted) return yield undefined;
      if (one.kind === 'include' && budget.left <= 0) return yield undefined;
      const isSkipped = unlessFailing(() => firstUnmet(one.when, pass) !== undefined);
      if (isSkipped === true) continue;
      if (isSkipped === undefined || (one.kind === 'task' && one.delegateTo !== undefined)) yield undefined;
      else if (one.kind === 'task') {
        yield unlessFailing(() => {
          const task = provisionalTask(one, pass, host);
          return prepare({ task, name: task.name }, host, context, pass);
        });
      } else {
        const entries = isRecursive(one, around) ? undefined : unlessFailing(() => one.load(pass));
        if (entries === undefined) yield undefined;
        const inside: ScopeOf = (inner) => taskScope(context, pass, play.defaults, host, inner);
        for (const inner of entries ?? [])
          yield* foreseenTasks(inner, play, host, context, inside, [...around, one], budget);
      }
    }
  }
}

/** The error is reported when the task's turn comes. */
function unlessFailing<Result>(attempt: () => Result): Result | undefined {
  return orElse(attempt, undefined);
}

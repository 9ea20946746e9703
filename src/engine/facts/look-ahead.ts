import { setImmediate as nextTurn } from 'node:timers/promises';
import { kept } from '../../core/once-per.ts';
import { type ControlFact, type Fact, factAsked, hostsAsked } from '../fact.ts';
import type { Host, Variables } from '../fleet.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { Entry, Play, Task } from '../play.ts';
import type { WaveSource } from '../rolling/waves.ts';
import type { RunContext } from '../run-context.ts';
import { withVars } from '../tasks/entries.ts';
import { passesOf } from '../tasks/loop.ts';
import { prepare } from '../tasks/prepare.ts';
import { playScope, playVariables, taskScope } from '../tasks/scope.ts';
import { firstUnmet, provisionalTask } from '../tasks/task-keywords.ts';

/** Queries to run before the first task. */
export type QueryGroup =
  | {
      readonly of: 'host';
      readonly session: HostSession;
      readonly facts: readonly Fact<unknown>[];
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
  const waiting = new Map<HostSession, Fact<unknown>[]>();
  const control = new Map<string, ControlFact<unknown>>();
  /** Whether the first task that needs a host waits for it. */
  const awaited = new Map<string, boolean>();
  const add = (session: HostSession, fact: Fact<unknown>): void => {
    const keys = kept(known, session, () => new Set());
    if (keys.has(fact.key)) return;
    keys.add(fact.key);
    kept(waiting, session, () => []).push(fact);
  };
  const want = (written: Task, host: Host, scope: Variables): void => {
    if (written.delegateTo !== undefined || firstUnmet(written.when, scope) !== undefined) return;
    const task = provisionalTask(written, scope, host);
    const { stepQueries } = prepare({ task, name: task.name }, host, context, scope);
    const aboutHost = Object.values(stepQueries).filter(
      (asked) => asked.of !== 'control' && hostsAsked(asked, host.name).includes(host.name),
    );
    if (!awaited.has(host.name) && (aboutHost.length > 0 || task.step.readsOnly !== true))
      awaited.set(
        host.name,
        aboutHost.some(({ of }) => of === 'attempt'),
      );
    // Unlike `Decider`, this allocates no object per query and host: some steps query all hosts from every host.
    for (const asked of Object.values(stepQueries)) {
      if (asked.of === 'control') control.set(asked.fact.key, asked.fact);
      else
        for (const name of hostsAsked(asked, host.name))
          add(context.sessionOf(name, task.become), factAsked(asked, name));
    }
  };
  const walk = (entry: Entry, play: Play, host: Host, base: Variables): void => {
    if (entry.kind === 'block') {
      for (const inner of [...entry.tasks, ...entry.always]) walk(inner, play, host, base);
      return;
    }
    ignoringErrors(() => {
      const scope = taskScope(context, base, play.defaults, host, entry);
      for (const pass of passesOf(entry, scope)) {
        ignoringErrors(() => {
          if (entry.kind === 'task') {
            // The first host runs it for all; if that one fails, the next host queries when its turn comes.
            if (!entry.runOnce || play.hosts[0]?.name === host.name) want(entry, host, pass);
          } else if (firstUnmet(entry.when, pass) === undefined) {
            for (const inner of entry.load(pass)) walk(withVars(inner, entry.vars), play, host, pass);
          }
        });
      }
    });
  };
  const ofPlays = plays.map((play) => ({
    play,
    names: new Set(play.hosts.map(({ name }) => name)),
    variables: playVariables(context, play, play.hosts),
  }));
  for (const play of plays) {
    if (play.strategy !== 'rolling') continue;
    for (const [host, facts] of waves?.look(play) ?? [])
      for (const fact of facts) add(context.sessionOf(host, { enabled: true }), fact);
  }
  const hosts = [...new Map(plays.flatMap((play) => play.hosts.map((host) => [host.name, host]))).values()];
  const isLeader = ({ name }: Host): boolean => leaders.includes(name);
  for (const host of [...hosts.filter((each) => !isLeader(each)), ...hosts.filter(isLeader)]) {
    for (const { play, names, variables } of ofPlays) {
      if (!names.has(host.name)) continue;
      ignoringErrors(() => {
        const base = playScope(context, play, host, variables);
        for (const entry of play.tasks) walk(entry, play, host, base);
      });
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

function ignoringErrors(attempt: () => void): void {
  try {
    attempt();
  } catch {
    // Reported when the task's turn comes.
  }
}

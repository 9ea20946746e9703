import { FleetError } from '../../core/errors.ts';
import { kept } from '../../core/once-per.ts';
import {
  type ControlFact,
  correctedAnswers,
  type Fact,
  factAsked,
  hostsAsked,
  type Queries,
} from '../fact.ts';
import type { Known } from '../facts/fact-store.ts';
import type { FactNames, Foresight } from '../facts/foresight.ts';
import { type Guard, guardOf } from '../facts/guard.ts';
import type { Host } from '../fleet.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { Task } from '../play.ts';
import type { RunContext } from '../run-context.ts';
import type { AnyChange, AnyPlan } from '../step.ts';
import type { ReadyTask } from './prepare.ts';

/** The verdict of a step, with guards for the facts that it rests on. */
export interface Decision<Verdict extends AnyPlan = AnyPlan> {
  readonly plan: Verdict;
  /** `isWhole` is false if a fact has no guard: those of other hosts, and volatile ones, have none. */
  readonly guards: () => { readonly guards: readonly Guard[]; readonly isWhole: boolean };
}

/** One fact that a step asks a host for. */
interface AskedFact {
  /** The step's own name for the answer. */
  readonly question: string;
  readonly fact: Fact<unknown>;
  readonly session: HostSession;
  /** Asked by `askEach`: a host that does not answer is `undefined`, not an error. */
  readonly optional: boolean;
  /** Whether the step's change can alter it. */
  readonly isAlterable: boolean;
  /** What check mode expects of the host. Absent for a task that really runs. */
  readonly foresight: Foresight | undefined;
}

/** Lets steps decide for one host: asks for the facts they need, on whichever host has them, and hands over the answers. */
export class Decider {
  readonly #asked = new WeakMap<ReadyTask, readonly AskedFact[]>();

  constructor(
    private readonly context: RunContext,
    private readonly host: Host,
  ) {}

  /** The session that a task acts through: the host's own, or that of the host in `delegate_to`. */
  sessionFor({ task, scope }: ReadyTask): HostSession {
    const host =
      task.delegateTo === undefined ? this.host.name : String(scope.template(task.delegateTo, task.where));
    return this.context.sessionOf(host, task.become);
  }

  #askedBy(ready: ReadyTask): readonly AskedFact[] {
    return kept(this.#asked, ready, () => {
      const own = this.sessionFor(ready).host;
      const isPlanned = isOnlyPlanned(this.context, ready.task);
      return Object.entries(ready.questions).flatMap(([question, asked]) => {
        if (asked.of === 'control') return [];
        return hostsAsked(asked, own).map((host) => ({
          question,
          fact: factAsked(asked, host),
          session: this.context.sessionOf(host, ready.task.become),
          optional: asked.of === 'each',
          isAlterable: !('isContext' in asked) && ready.task.step.alters?.includes(question) !== false,
          foresight: isPlanned ? this.context.foresightOf(host) : undefined,
        }));
      });
    });
  }

  /** The facts that a step asks of the host that it acts on. */
  ownFacts(ready: ReadyTask): readonly Fact<unknown>[] {
    const own = this.sessionFor(ready);
    return this.#askedBy(ready).flatMap(({ session, fact }) => (session === own ? [fact] : []));
  }

  /** The keys of the facts that a change says it alters: those in `after` (without it, all that the step asks), and in `touches`. */
  keysAlteredBy(ready: ReadyTask, { after, touches, imperative }: AnyChange): readonly string[] {
    const own = this.#askedBy(ready).filter(({ question, isAlterable }) =>
      after === undefined ? imperative !== true && isAlterable : question in after,
    );
    return [...own.map(({ fact }) => fact.key), ...(Array.isArray(touches) ? touches : [])];
  }

  /** Whether the step can decide without a round trip. */
  hasCurrentFacts(ready: ReadyTask): boolean {
    return this.#askedBy(ready).every((asked) => this.#current(asked) !== undefined);
  }

  #current({ foresight, session, fact }: AskedFact): Known | undefined {
    return foresight?.get(fact.key) ?? session.facts.get(fact.key, this.host.name);
  }

  /**
   * Queries the facts that are not current, in one round trip per host, and lets the step decide.
   * @param seen facts that were queried right after the step's change, which later changes may have outdated
   * @param queries facts of later tasks, to query in the same round trip
   */
  async decide(
    ready: ReadyTask,
    { seen, queries = [] }: { seen?: ReadonlyMap<string, Known>; queries?: readonly Fact<unknown>[] } = {},
  ): Promise<Decision> {
    const own = this.sessionFor(ready);
    const known = new Map<string, Map<string, Known>>();
    const knownOf = ({ host }: HostSession): Map<string, Known> => kept(known, host, () => new Map());
    const desired = new Map<HostSession, Fact<unknown>[]>(queries.length > 0 ? [[own, [...queries]]] : []);
    for (const asked of this.#askedBy(ready)) {
      const { session, fact } = asked;
      const given = (session === own ? seen?.get(fact.key) : undefined) ?? this.#current(asked);
      if (given === undefined) kept(desired, session, () => []).push(fact);
      else knownOf(session).set(fact.key, given);
    }
    const [control] = await Promise.all([
      this.context.control.ask(controlFactsOf(ready.questions), this.host.name),
      ...[...desired].map(async ([session, facts]) => {
        for (const [key, answer] of await session.ask(facts, this.host.name))
          knownOf(session).set(key, answer);
      }),
    ]);
    return this.#decision(ready, control, (host, key) => known.get(host)?.get(key));
  }

  /** What the step decides if no fact has changed since it was last queried; `undefined` if one never was, or the step fails on them. */
  async predict(ready: ReadyTask): Promise<Decision | undefined> {
    const control = await this.context.control.ask(controlFactsOf(ready.questions), this.host.name);
    const last = new Map<string, Map<string, Known>>();
    for (const { session, fact } of this.#askedBy(ready)) {
      const known = session.facts.last(fact.key);
      if (known === undefined) return undefined;
      kept(last, session.host, () => new Map()).set(fact.key, known);
    }
    try {
      return this.#decision(ready, control, (host, key) => last.get(host)?.get(key));
    } catch {
      // An error counts only when the task's turn has come, on current facts.
      return undefined;
    }
  }

  #decision(
    ready: ReadyTask,
    control: ReadonlyMap<string, Known>,
    knownOf: (host: string, key: string) => Known | undefined,
  ): Decision {
    const own = this.sessionFor(ready);
    const { questions, task, args, view } = ready;
    const answers = correctedAnswers(questions, answersTo(questions, control, own.host, knownOf));
    return {
      plan: task.step.plan(answers, args, view),
      guards: () => {
        const asked = this.#askedBy(ready);
        const guards = asked.flatMap(({ session, fact }) =>
          session === own ? (guardOf(fact, knownOf(own.host, fact.key)) ?? []) : [],
        );
        // A custom step may decide on parts of a fact that its guard does not compare, such as the time of a directory.
        return { guards, isWhole: guards.length === asked.length && task.step.takesWritten !== true };
      },
    };
  }

  /** After a batch has stopped before these guards: nothing more is predicted from their facts. */
  distrust(ready: ReadyTask, guards: readonly Guard[]): void {
    const { facts } = this.sessionFor(ready);
    facts.forget(guards.flatMap(({ fact, known }) => (facts.last(fact.key) === known ? [fact.key] : [])));
  }

  /** After a wait: the hosts may have changed by themselves, so everything is asked again. */
  forgetSeen(ready: ReadyTask): void {
    this.context.control.forget(
      controlFactsOf(ready.questions).flatMap(({ key, lasts }) => (lasts === 'run' ? [] : [key])),
    );
    this.sessionFor(ready).facts.forget('everything');
    for (const { session } of this.#askedBy(ready)) session.facts.forget('everything');
  }

  /** In check mode: whether one of the answers is only known once an earlier change has been made. */
  isUnforeseeable(ready: ReadyTask): boolean {
    return this.#askedBy(ready).some((asked) => this.#isUnforeseeable(asked));
  }

  #isUnforeseeable(asked: AskedFact): boolean {
    return asked.foresight?.isEmpty === false && asked.foresight.isUnknown(this.#namesOf(asked));
  }

  #namesOf({ session, fact }: AskedFact): FactNames {
    const foresight = this.context.foresightOf(session.host);
    const valuesOf = (key: string): readonly unknown[] =>
      [foresight.get(key), session.facts.last(key)].flatMap((known) =>
        known !== undefined && 'value' in known ? [known.value] : [],
      );
    const { key } = fact;
    const answer = session.facts.last(key)?.answer;
    const physicalKey = (answer && fact.physicalKey?.(answer)) ?? key;
    return { key, physicalKey, subjects: fact.subjects?.(valuesOf) ?? [], user: session };
  }

  /**
   * In check mode: lets later steps see what a change would leave. If the step could not decide (`change` is `undefined`), all
   * that it can alter is unknown from then on, except what its `outcome` gives.
   */
  foresee(ready: ReadyTask, change: AnyChange | undefined): void {
    const own = this.sessionFor(ready);
    const after = change === undefined ? this.#outcomeOf(ready) : change.after;
    const all = this.#askedBy(ready).map((asked) => ({ ...asked, names: this.#namesOf(asked) }));
    const touches = change === undefined ? ready.task.step.mayTouch?.(ready.args) : change.touches;
    if (Array.isArray(touches))
      this.context.foresightOf(own.host).touch(
        touches,
        all.map(({ names }) => names),
      );
    for (const { session, question, optional, isAlterable, names } of all) {
      const foresight = this.context.foresightOf(session.host);
      if (after !== undefined && question in after) {
        const value = after[question];
        foresight.set(names, optional && value instanceof Map ? value.get(session.host) : value);
        continue;
      }
      // With `after`, an answer that it does not name stays as it was seen, unless `touches` names it.
      const isAltered =
        change === undefined || (change.after === undefined && change.imperative !== true && !optional);
      if (!isAltered || !isAlterable || session !== own) continue;
      foresight.setUnknown(names);
    }
  }

  /** What a step that cannot decide yet says its questions will answer in any case. */
  #outcomeOf(ready: ReadyTask): Record<string, unknown> {
    const { questions, task, args, view } = ready;
    if (task.step.outcome === undefined) return {};
    const known = new Map<string, Known>();
    const unknown = new Set<string>();
    for (const asked of this.#askedBy(ready)) {
      const answer = this.#isUnforeseeable(asked) ? undefined : this.#current(asked);
      if (answer === undefined || !(asked.optional || 'value' in answer)) unknown.add(asked.question);
      else known.set(`${asked.session.host}\0${asked.fact.key}`, answer);
    }
    const answered = Object.entries(questions).filter(
      ([name, { of }]) => of !== 'control' && !unknown.has(name),
    );
    const answers = answersTo(
      Object.fromEntries(answered),
      new Map(),
      this.sessionFor(ready).host,
      (host, key) => known.get(`${host}\0${key}`),
    );
    return task.step.outcome(answers, args, view);
  }
}

/** Whether check mode or a preview only plans the task. With `check_mode: false` it runs in check mode too. */
export function isOnlyPlanned({ mode, onIntent }: RunContext, { checkMode }: Task): boolean {
  return mode === 'plan' && (checkMode !== false || onIntent !== undefined);
}

function controlFactsOf(queries: Queries<Record<string, unknown>>): ControlFact<unknown>[] {
  return Object.values(queries).flatMap((asked) => (asked.of === 'control' ? [asked.fact] : []));
}

/** The answers as a step's `plan` takes them. @throws the FleetError of a fact that could not be read */
function answersTo(
  queries: Queries<Record<string, unknown>>,
  control: ReadonlyMap<string, Known>,
  own: string,
  answerOf: (host: string, key: string) => Known | undefined,
): Record<string, unknown> {
  const valueIn = (known: Known | undefined, key: string): unknown => {
    if (known === undefined)
      throw new FleetError({ code: 'INTERNAL', message: `${key} was never asked`, blame: 'fleet' });
    if ('error' in known) throw known.error;
    return known.value;
  };
  const answers = Object.entries(queries).map(([name, asked]): [string, unknown] => {
    const { key } = asked.fact;
    if (asked.of === 'control') return [name, valueIn(control.get(key), key)];
    if (asked.of === 'host') return [name, valueIn(answerOf(asked.host ?? own, key), key)];
    if (asked.of === 'attempt') {
      const known = answerOf(own, key);
      return [name, known !== undefined && 'error' in known ? known.error : valueIn(known, key)];
    }
    const byHost = asked.hosts.map((host): [string, unknown] => {
      const known = answerOf(host, factAsked(asked, host).key);
      return [host, known !== undefined && 'value' in known ? known.value : undefined];
    });
    return [name, new Map(byHost)];
  });
  return Object.fromEntries(answers);
}

import { FleetError } from '../../core/errors.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import {
  type AnyFact,
  type ControlFact,
  correctedAnswers,
  factAsked,
  hostsAsked,
  isShellFact,
  type Queries,
  withCorrections,
} from '../fact.ts';
import { type Guard, guardOf } from '../facts/guard.ts';
import type { FactNames, PredictedFacts } from '../facts/predicted-facts.ts';
import { sharedAnswer } from '../facts/shared-answers.ts';
import type { Host } from '../fleet.ts';
import type { Known } from '../hosts/fact-store.ts';
import type { HostSession } from '../hosts/host-session.ts';
import type { Task } from '../play.ts';
import type { AnyChange, AnyPlan } from '../step.ts';
import { factNeverQueried } from './error-codes.ts';
import type { ReadyTask } from './prepare.ts';
import type { RunContext } from './run-context.ts';

/** The verdict of a step, with guards for the facts that it rests on. */
export interface Decision<Verdict extends AnyPlan = AnyPlan> {
  readonly plan: Verdict;
  /** `isWhole` is false if a fact has no guard: those of other hosts, and volatile ones, have none. */
  readonly guards: () => { readonly guards: readonly Guard[]; readonly isWhole: boolean };
}

/** One fact that a step queries on one host. */
interface QueriedFact {
  /** The key of the query in the result of the step's `look`. */
  readonly queryName: string;
  readonly fact: AnyFact<unknown>;
  readonly session: HostSession;
  /** From `askEach`: an unreachable host yields `undefined`, not an error. */
  readonly optional: boolean;
  /** Whether the step's change can alter it. */
  readonly isAlterable: boolean;
  /** From `askStable`. */
  readonly isStable: boolean;
  /** The predicted facts of the host in check mode. Absent if it has none, and for a task that really runs. */
  readonly predictions: PredictedFacts | undefined;
}

/** The results of `sharedAnswer`, by the name of the query. */
type SharedAnswers = ReadonlyMap<string, ReadonlyMap<string, unknown>>;

interface QueryOptions {
  /** Facts that were queried right after the step's change, which later changes may have outdated. */
  readonly observed?: ReadonlyMap<string, Known>;
  /** Facts of later tasks, to query in the same round trip. */
  readonly queries?: readonly AnyFact<unknown>[];
}

interface TaskFacts {
  readonly control: ReadonlyMap<string, Known>;
  readonly knownOf: (host: string, key: string) => Known | undefined;
  readonly shared?: SharedAnswers;
}

const noneShared: SharedAnswers = new Map();
const noFacts: ReadonlyMap<string, Known> = new Map();

/** Plans the steps of one host: queries the facts that they need, on any host, and passes the results to `plan`. */
export class Decider {
  constructor(
    private readonly context: RunContext,
    private readonly host: Host,
  ) {}

  /** The session that a task acts through: to the task's host, or to the host in `delegate_to`. */
  sessionFor({ task, scope }: ReadyTask): HostSession {
    const host =
      task.delegateTo === undefined ? this.host.name : String(scope.template(task.delegateTo, task.where));
    return this.context.sessionOf(host, task.become);
  }

  /** @param shared of these queries only the facts of the task's own host are listed */
  #factsOf(ready: ReadyTask, shared = noneShared): readonly QueriedFact[] {
    const { task, stepQueries } = ready;
    const own = this.sessionFor(ready).host;
    const isPlanned = isOnlyPlanned(this.context, task);
    const facts: QueriedFact[] = [];
    for (const [queryName, asked] of Object.entries(stepQueries)) {
      if (asked.of === 'control') continue;
      const values = shared.get(queryName);
      const hosts = values === undefined ? hostsAsked(asked, own) : values.has(own) ? [own] : [];
      for (const host of hosts)
        facts.push({
          queryName,
          fact: factAsked(asked, host),
          session: this.context.sessionOf(host, task.become),
          optional: asked.of === 'each',
          isAlterable: !('isContext' in asked) && task.step.alters?.includes(queryName) !== false,
          isStable: 'isStable' in asked,
          predictions: isPlanned ? this.context.predictions.on(host) : undefined,
        });
    }
    return facts;
  }

  #sharedAnswers({ task, stepQueries }: ReadyTask): SharedAnswers {
    let shared: Map<string, ReadonlyMap<string, unknown>> | undefined;
    for (const name in stepQueries) {
      const asked = stepQueries[name];
      const values = asked?.of === 'each' ? sharedAnswer(this.context, asked, task.become) : undefined;
      if (values !== undefined) shared = (shared ?? new Map()).set(name, values);
    }
    return shared ?? noneShared;
  }

  /** Without the facts of other hosts that `sharedAnswer` has found to be current and not predicted. */
  #unsharedFactsOf(ready: ReadyTask): readonly QueriedFact[] {
    return this.#factsOf(ready, this.#sharedAnswers(ready));
  }

  /** The facts that a step queries on the host that it acts on. */
  ownFacts(ready: ReadyTask): readonly AnyFact<unknown>[] {
    const own = this.sessionFor(ready);
    return this.#unsharedFactsOf(ready).flatMap(({ session, fact }) => (session === own ? [fact] : []));
  }

  /** The keys of the facts that a change declares as altered: those in `after` (without it, all of the step's facts), and in `touches`. */
  keysAlteredBy(ready: ReadyTask, { after, touches, imperative }: AnyChange): readonly string[] {
    const own = this.#factsOf(ready).filter(({ queryName, isAlterable }) =>
      after === undefined ? imperative !== true && isAlterable : queryName in after,
    );
    return [...own.map(({ fact }) => fact.key), ...(Array.isArray(touches) ? touches : [])];
  }

  /** Whether the step can decide without a round trip. */
  hasCurrentFacts(ready: ReadyTask): boolean {
    return this.#unsharedFactsOf(ready).every((asked) => this.#current(asked) !== undefined);
  }

  #current({ predictions, session, fact }: QueriedFact): Known | undefined {
    return predictions?.get(fact.key) ?? session.facts.get(fact.key, this.host.name);
  }

  /** Lets the step decide on current facts. */
  decide(ready: ReadyTask, options: QueryOptions = {}): Promise<Decision> {
    return this.#withFacts(ready, options, (facts) => {
      const further = this.#withFollowUp(ready, facts);
      if (further === undefined) return this.#decision(ready, facts);
      return this.#withFacts(further, {}, (all) => this.#decision(further, all));
    });
  }

  /** The task with the queries of its step's `followUp`, if there are any. */
  #withFollowUp(ready: ReadyTask, facts: TaskFacts): ReadyTask | undefined {
    const { task, args, view, stepQueries } = ready;
    const more = task.step.followUp?.(this.#answers(ready, facts), args, view);
    return more && { ...ready, stepQueries: { ...stepQueries, ...more } as ReadyTask['stepQueries'] };
  }

  /** Queries the facts of a task, so that check mode can read them as the last known ones. */
  query(ready: ReadyTask): Promise<void> {
    return this.#withFacts(ready, {}, () => {});
  }

  /** The current results of further queries of a task. */
  observe(ready: ReadyTask, queries: Queries<Record<string, unknown>>): Promise<Record<string, unknown>> {
    const asking = { ...ready, stepQueries: withCorrections(queries) };
    return this.#withFacts(asking, {}, (facts) => this.#answers(asking, facts));
  }

  /** Queries the facts that are not current, in one round trip per host. */
  async #withFacts<Result>(
    ready: ReadyTask,
    { observed, queries = [] }: QueryOptions,
    use: (facts: TaskFacts) => Result | Promise<Result>,
  ): Promise<Result> {
    const own = this.sessionFor(ready);
    const known = new Map<string, Map<string, Known>>();
    const knownOf = ({ host }: HostSession): Map<string, Known> => kept(known, host, () => new Map());
    const missing = new Map<HostSession, AnyFact<unknown>[]>(queries.length > 0 ? [[own, [...queries]]] : []);
    const shared = observed === undefined ? this.#sharedAnswers(ready) : noneShared;
    for (const asked of this.#factsOf(ready, shared)) {
      const { session, fact } = asked;
      const given = (session === own ? observed?.get(fact.key) : undefined) ?? this.#current(asked);
      if (given === undefined) kept(missing, session, () => []).push(fact);
      else knownOf(session).set(fact.key, given);
    }
    const controlFacts = controlFactsOf(ready.stepQueries);
    const result = (control: ReadonlyMap<string, Known>): Result | Promise<Result> =>
      use({ control, knownOf: (host, key) => known.get(host)?.get(key), shared });
    if (missing.size === 0 && controlFacts.length === 0) return result(noFacts);
    const [control] = await Promise.all([
      this.context.control.ask(controlFacts, this.host.name),
      ...[...missing].map(async ([session, facts]) => {
        for (const [key, answer] of await session.ask(facts, this.host.name))
          knownOf(session).set(key, answer);
      }),
    ]);
    return result(control);
  }

  /** The step's decision on the last known facts; `undefined` if a fact was never queried, or if the step throws or has a follow-up. */
  async predict(ready: ReadyTask): Promise<Decision | undefined> {
    const control = await this.context.control.ask(controlFactsOf(ready.stepQueries), this.host.name);
    const last = new Map<string, Map<string, Known>>();
    for (const { session, fact } of this.#factsOf(ready)) {
      const known = session.facts.last(fact.key);
      if (known === undefined) return undefined;
      kept(last, session.host, () => new Map()).set(fact.key, known);
    }
    try {
      const facts: TaskFacts = { control, knownOf: (host, key) => last.get(host)?.get(key) };
      return this.#withFollowUp(ready, facts) === undefined ? this.#decision(ready, facts) : undefined;
    } catch {
      // An error counts only when the task's turn has come, on current facts.
      return undefined;
    }
  }

  #answers(ready: ReadyTask, { control, knownOf, shared }: TaskFacts): Record<string, unknown> {
    const { stepQueries } = ready;
    const { host } = this.sessionFor(ready);
    return correctedAnswers(stepQueries, answersTo(stepQueries, control, host, knownOf, shared));
  }

  #decision(ready: ReadyTask, facts: TaskFacts): Decision {
    const own = this.sessionFor(ready);
    const { task, args, view } = ready;
    return {
      plan: task.step.plan(this.#answers(ready, facts), args, view),
      guards: () => {
        const asked = this.#factsOf(ready);
        const guards = asked.flatMap(({ session, fact }) =>
          session === own ? (guardOf(fact, facts.knownOf(own.host, fact.key)) ?? []) : [],
        );
        // A custom step may decide on parts of a fact that its guard does not compare, such as the time of a directory.
        return { guards, isWhole: guards.length === asked.length && task.step.takesWritten !== true };
      },
    };
  }

  /** Forgets the facts of these guards after a batch has stopped before them, so that no more predictions use them. */
  distrust(ready: ReadyTask, guards: readonly Guard[]): void {
    const { facts } = this.sessionFor(ready);
    facts.forget(guards.flatMap(({ fact, known }) => (facts.last(fact.key) === known ? [fact.key] : [])));
  }

  /** After a wait: the hosts may have changed by themselves, so all facts are queried again. */
  forgetFacts(ready: ReadyTask): void {
    this.context.control.forget(
      controlFactsOf(ready.stepQueries).flatMap(({ key, lasts }) => (lasts === 'run' ? [] : [key])),
    );
    this.sessionFor(ready).facts.forget('everything');
    for (const { session } of this.#factsOf(ready)) session.facts.forget('everything');
  }

  /** In check mode: whether one of the step's facts is only known once an earlier change has been made. */
  isUnpredictable(ready: ReadyTask): boolean {
    if (this.context.predictions.isEmpty) return false;
    return this.#unsharedFactsOf(ready).some((asked) => this.#isUnpredictable(asked));
  }

  /** In check mode: whether one of the step's facts is the predicted result of an earlier change. */
  restsOnPredictions(ready: ReadyTask): boolean {
    if (this.context.predictions.isEmpty) return false;
    return this.#unsharedFactsOf(ready).some(({ predictions, fact }) => predictions?.get(fact.key));
  }

  #isUnpredictable(asked: QueriedFact): boolean {
    if (asked.isStable) return false;
    return asked.predictions?.isEmpty === false && asked.predictions.isUnknown(this.#namesOf(asked));
  }

  #namesOf({ session, fact }: QueriedFact): FactNames {
    const predictions = this.context.predictions.on(session.host);
    const valuesOf = (key: string): readonly unknown[] =>
      [predictions?.get(key), session.facts.last(key)].flatMap((known) =>
        known !== undefined && 'value' in known ? [known.value] : [],
      );
    const { key } = fact;
    if (!isShellFact(fact)) return { key, physicalKey: key, subjects: [], user: session };
    const answer = session.facts.last(key)?.answer;
    const physicalKey = (answer && fact.physicalKey?.(answer)) ?? key;
    return { key, physicalKey, subjects: fact.subjects?.(valuesOf) ?? [], user: session };
  }

  /**
   * In check mode: records the predicted facts after a change, for later steps. If the step could not decide (`change` is `undefined`),
   * all facts that it can alter become unknown, except those in its `outcome`.
   */
  foresee(ready: ReadyTask, change: AnyChange | undefined): void {
    const own = this.sessionFor(ready);
    const after = change === undefined ? this.#outcomeOf(ready) : change.after;
    this.context.clock.revision += 1;
    const all = this.#factsOf(ready).map((asked) => ({ ...asked, names: this.#namesOf(asked) }));
    const touches = change === undefined ? ready.task.step.mayTouch?.(ready.args) : change.touches;
    if (Array.isArray(touches))
      this.context.predictions.of(own.host).touch(
        touches,
        all.map(({ names }) => names),
      );
    for (const { session, queryName, optional, isAlterable, names } of all) {
      const { predictions } = this.context;
      if (after !== undefined && queryName in after) {
        const value = after[queryName];
        predictions
          .of(session.host)
          .set(names, optional && value instanceof Map ? value.get(session.host) : value);
        continue;
      }
      // With `after`, a fact that is not listed keeps its observed value, unless `touches` lists it.
      const isAltered =
        change === undefined || (change.after === undefined && change.imperative !== true && !optional);
      if (!isAltered || !isAlterable || session !== own) continue;
      predictions.of(session.host).setUnknown(names);
    }
  }

  /** The facts that a step guarantees even though it cannot be planned yet. */
  #outcomeOf(ready: ReadyTask): Record<string, unknown> {
    const { stepQueries, task, args, view } = ready;
    if (task.step.outcome === undefined) return {};
    const known = new Map<string, Known>();
    const unknown = new Set<string>();
    for (const asked of this.#factsOf(ready)) {
      const queried = this.context.oneByOne ? asked.session.facts.last(asked.fact.key) : undefined;
      const answer = this.#isUnpredictable(asked) ? undefined : (this.#current(asked) ?? queried);
      if (answer === undefined || !(asked.optional || 'value' in answer)) unknown.add(asked.queryName);
      else known.set(`${asked.session.host}\0${asked.fact.key}`, answer);
    }
    const answered = Object.entries(stepQueries).filter(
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
function isOnlyPlanned({ mode, onIntent, checked }: RunContext, { checkMode }: Task): boolean {
  return mode === 'plan' && (checkMode !== false || onIntent !== undefined || checked.isPresumed);
}

/** Whether the actions of a task must not be performed. With `check_mode: true` that holds in a run too. */
export function isOnlyShown(context: RunContext, task: Task): boolean {
  return task.checkMode === true || isOnlyPlanned(context, task);
}

/** Most tasks have the same queries on all hosts. */
const controlFactsOf = oncePer((queries: Queries<Record<string, unknown>>): readonly ControlFact<unknown>[] =>
  Object.values(queries).flatMap((asked) => (asked.of === 'control' ? [asked.fact] : [])),
);

/** The query results in the form that a step's `plan` takes. @throws the FleetError of a fact that could not be read */
function answersTo(
  queries: Queries<Record<string, unknown>>,
  control: ReadonlyMap<string, Known>,
  own: string,
  answerOf: (host: string, key: string) => Known | undefined,
  shared = noneShared,
): Record<string, unknown> {
  const valueIn = (known: Known | undefined, key: string): unknown => {
    if (known === undefined) throw new FleetError({ ...factNeverQueried({ key }), blame: 'fleet' });
    if ('error' in known) throw known.error;
    return known.value;
  };
  const answerTo = (name: string, asked: (typeof queries)[string]): unknown => {
    const { key } = asked.fact;
    if (asked.of === 'control') return valueIn(control.get(key), key);
    if (asked.of === 'host') return valueIn(answerOf(asked.host ?? own, key), key);
    if (asked.of === 'attempt') {
      const known = answerOf(own, key);
      return known !== undefined && 'error' in known ? known.error : valueIn(known, key);
    }
    if (shared.has(name)) return shared.get(name);
    const byHost = asked.hosts.map((host): [string, unknown] => {
      const known = answerOf(host, factAsked(asked, host).key);
      return [host, known !== undefined && 'value' in known ? known.value : undefined];
    });
    return new Map(byHost);
  };
  const answers: Record<string, unknown> = {};
  for (const [name, asked] of Object.entries(queries)) answers[name] = answerTo(name, asked);
  return answers;
}

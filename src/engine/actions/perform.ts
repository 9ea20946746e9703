import { createHash } from 'node:crypto';
import type { FleetError } from '../../core/errors.ts';
import type { Answer, Item } from '../../ssh/connection.ts';
import { type Action, isDescribed, type Run } from '../action.ts';
import { type Fact, isShellFact } from '../fact.ts';
import { type Guard, guardScript } from '../facts/guard.ts';
import type { Stamp } from '../hosts/action-clock.ts';
import type { Known } from '../hosts/fact-store.ts';
import { withShortage } from '../hosts/failed-write.ts';
import { asHostError } from '../hosts/host-error.ts';
import { type HostSession, isConnectionLost, sortedByKind } from '../hosts/host-session.ts';
import { type Fence, type Handover, handoverOf, noFence } from '../locks/fence.ts';
import type { AnyChange } from '../step.ts';
import { isScripted, type ScriptedAction, scriptOf } from './action-script.ts';
import { commandFailed } from './action-text.ts';
import { performAlone, reportIfSlow, withoutShortcuts } from './perform-alone.ts';
import type { ActingTask, PerformContext } from './perform-context.ts';

/** A change that a step has decided, from then until it is made. */
export interface PendingChange {
  readonly task: ActingTask;
  readonly change: AnyChange;
  /** Unique within a run, and stable when the change is sent again after a lost connection. */
  readonly identity: string;
  /** The change is made only if these facts are unchanged. */
  readonly guards: readonly Guard[];
}

export interface Outcome {
  readonly answers: readonly (Answer | undefined)[];
  /** The step's facts right after its actions, by key. */
  readonly observed: ReadonlyMap<string, Known>;
  readonly error?: FleetError;
  /** When its last action ended, in ms since the epoch. */
  readonly endedAt?: number;
}

const queryDeadlineMs = 30_000;

/** A change that is being made, with the script results so far. */
interface ChangeInProgress {
  readonly pending: PendingChange;
  readonly answers: (Answer | undefined)[];
  readonly observed: Map<string, Known>;
  isStarted: boolean;
  endedAt?: number;
}

/** A script of the next round trip. */
type Script = { readonly of: ChangeInProgress } & (
  | { readonly kind: 'guard'; readonly onPassed: () => void }
  | { readonly kind: 'query'; readonly fact: Fact<unknown>; readonly isLast: boolean }
  | ActionScript
);

interface ActionScript {
  readonly kind: 'action';
  readonly item: Item;
  readonly handover: Handover;
  /** Whether it is the first action of its change. */
  readonly isFirst: boolean;
  readonly deadlineMs: number;
  readonly onAnswer: (answer: Answer) => void;
  readonly run?: Run | undefined;
}

/**
 * Performs changes in order, in as few round trips as possible: neighbouring scripts share one, with the guard before each change and the
 * queries that verify it.
 * @param queries facts for later tasks, queried after the last change
 * @returns the outcomes up to the first failure. A change whose guard fails is not started: neither it nor a later one has an outcome
 */
export async function perform(
  changes: readonly PendingChange[],
  queries: readonly Fact<unknown>[],
  performContext: PerformContext,
): Promise<readonly Outcome[]> {
  return new BatchExecution(performContext).run(changes, queries);
}

class BatchExecution {
  #nextScripts: Script[] = [];
  /** Without an error, the change was not started. */
  #stop: { readonly of: ChangeInProgress; readonly error?: FleetError } | undefined;

  constructor(private readonly performContext: PerformContext) {}

  async run(
    changes: readonly PendingChange[],
    queries: readonly Fact<unknown>[],
  ): Promise<readonly Outcome[]> {
    const all = changes.map((pending): ChangeInProgress => {
      const answers = pending.change.actions.map(() => undefined);
      return { pending, answers, observed: new Map(), isStarted: false };
    });
    let last: ChangeInProgress | undefined;
    for (const one of all) {
      if (this.#stop !== undefined) break;
      this.#addChecksBetween(last, one);
      await this.#change(one);
      last = one;
    }
    if (last !== undefined) {
      const facts = new Map([...this.#unverified(last), ...queries].map((fact) => [fact.key, fact]));
      for (const fact of sortedByKind([...facts.values()], (each) => each))
        if (!last.observed.has(fact.key))
          this.#nextScripts.push({ kind: 'query', of: last, fact, isLast: true });
    }
    await this.#send();
    const stop = this.#stop;
    const ended = stop === undefined ? all : all.slice(0, all.indexOf(stop.of) + (stop.error ? 1 : 0));
    // An action on another host says nothing about the disks of this one.
    const isLocal = stop?.of.pending.change.actions.every(
      (action) => !isDescribed(action) || isScripted(action),
    );
    const error =
      stop?.error && isLocal ? await withShortage(stop.error, this.performContext.session) : stop?.error;
    return ended.map((one) => ({
      answers: one.answers,
      observed: one.observed,
      endedAt: one.endedAt,
      error: one === stop?.of ? error : undefined,
    }));
  }

  /** The facts that must be queried after a change, to see that it has converged. Those of the API are read afterwards. */
  #unverified({ pending: { task, change }, observed }: ChangeInProgress): readonly Fact<unknown>[] {
    if (change.imperative === true) return [];
    return task
      .ownFacts()
      .filter(isShellFact)
      .filter(({ key }) => !observed.has(key));
  }

  /** Adds the queries after one change and the guard before the next. A fact that both need runs once, in the guard. */
  #addChecksBetween(last: ChangeInProgress | undefined, next: ChangeInProgress): void {
    const { guards } = next.pending;
    if (last !== undefined) {
      for (const fact of this.#unverified(last))
        if (!guards.some((guard) => guard.fact.key === fact.key))
          this.#nextScripts.push({ kind: 'query', of: last, fact, isLast: false });
    }
    const onPassed = (): void => {
      for (const { fact, known } of guards) last?.observed.set(fact.key, known);
    };
    if (guards.length > 0) this.#nextScripts.push({ kind: 'guard', of: next, onPassed });
  }

  async #change(one: ChangeInProgress): Promise<void> {
    const { task, change } = one.pending;
    let actions: readonly Action[];
    let environment: Readonly<Record<string, string>>;
    try {
      actions = await Promise.all(change.actions.map((action) => this.#withContent(action)));
      environment = task.environment();
    } catch (thrown) {
      await this.#send();
      this.#fail(one, thrown);
      return;
    }
    for (const [index, action] of actions.entries()) {
      if (isScripted(action)) {
        this.#nextScripts.push({ of: one, ...this.#actionScript(one, action, index, environment) });
        // The host would not stop after the fence has refused such an action.
        if (action.kind === 'run' && action.anyExit === true && index < actions.length - 1)
          await this.#send();
        continue;
      }
      await this.#send();
      if (this.#stop !== undefined) return;
      this.#start(one);
      const alone = this.performContext.oneByOne ? withoutShortcuts(action) : action;
      await performAlone(alone, task, this.performContext, one.observed, (answer) => {
        one.answers[index] = answer;
      }).catch((thrown) => this.#fail(one, thrown));
      one.endedAt = Date.now();
      if (this.#stop !== undefined) return;
    }
  }

  /** Resolves file content that comes from a fact of the control node. */
  async #withContent(action: Action): Promise<Action> {
    if (action.kind !== 'write' || typeof action.content !== 'object' || !('fact' in action.content))
      return action;
    const { fact } = action.content;
    const known = (await this.performContext.control.ask([fact], this.performContext.hosts[0])).get(fact.key);
    if (known !== undefined && 'error' in known) throw known.error;
    return { ...action, content: String(known?.value) };
  }

  #actionScript(
    one: ChangeInProgress,
    action: ScriptedAction,
    index: number,
    environment: Readonly<Record<string, string>>,
  ): ActionScript {
    const { task, identity } = one.pending;
    const job = createHash('sha256').update(`${identity}\0${index}`).digest('hex').slice(0, 24);
    const run = action.kind === 'run' ? action : undefined;
    const mustSucceed = run?.anyExit !== true;
    const deadlineMs = run?.deadlineMs ?? task.deadlineMs;
    return {
      kind: 'action',
      item: { script: scriptOf(action, environment, job), mustSucceed, needsSuccess: true },
      handover: handoverOf(action, this.performContext.session.host, deadlineMs),
      isFirst: index === 0,
      deadlineMs,
      run,
      onAnswer: (answer) => {
        one.answers[index] = answer;
        one.endedAt = Date.now();
        if (answer.code !== 0 && mustSucceed) this.#fail(one, commandFailed(action, answer));
      },
    };
  }

  /** Sends the scripts that were gathered, unless the batch has stopped. */
  async #send(): Promise<void> {
    const scripts = this.#nextScripts;
    this.#nextScripts = [];
    if (scripts.length === 0 || this.#stop !== undefined) return;
    await this.performContext.session.closeShellsOfOtherUsers();
    await this.performContext.session.inTurn(() => this.#sendFenced(scripts));
  }

  /** If the host refuses an action and the run still has its locks, a begun change is completed, and any other is decided again. */
  async #sendFenced(scripts: readonly Script[]): Promise<void> {
    const { locks, session } = this.performContext;
    const action = scripts.find(({ kind }) => kind === 'action');
    let fence = noFence;
    if (action !== undefined) {
      try {
        fence = await locks.fenceOn(session);
      } catch (thrown) {
        return this.#fail((scripts.find(({ kind }) => kind !== 'query') ?? action).of, thrown);
      }
    }
    const refused = await this.#roundTrip(this.#withoutNeedlessGuard(scripts), fence);
    if (refused === undefined) return;
    if (refused.isFirst) this.#stop ??= { of: refused.of };
    else if (this.#stop === undefined) await this.#sendFenced(scripts.slice(scripts.indexOf(refused)));
  }

  /** A guard that comes first need not run if no action has outdated its facts. */
  #withoutNeedlessGuard(scripts: readonly Script[]): readonly Script[] {
    const [first, ...rest] = scripts;
    if (first?.kind !== 'guard') return scripts;
    const { session, hosts } = this.performContext;
    if (first.of.pending.guards.some(({ fact, known }) => session.facts.get(fact.key, hosts[0]) !== known))
      return scripts;
    first.onPassed();
    return rest;
  }

  /** @returns the action that the fence has refused */
  async #roundTrip(scripts: readonly Script[], fence: Fence): Promise<(Script & ActionScript) | undefined> {
    const [first] = scripts;
    if (first === undefined) return undefined;
    const { locks, session } = this.performContext;
    let refused: (Script & ActionScript) | undefined;
    const sent = session.clock.stamp();
    const acted: ChangeInProgress[] = [];
    /** The facts that were queried after the last action. */
    let latest: [Fact<unknown>, Known][] = [];
    let answered = 0;
    const begin = (script: Script | undefined): (() => void) | undefined => {
      if (script?.kind !== 'action' || this.#stop !== undefined) return undefined;
      acted.push(script.of);
      latest = [];
      this.#start(script.of);
      const { report } = script.of.pending.task;
      return script.run && reportIfSlow(report, script.run, script.deadlineMs);
    };
    let ended = begin(first);
    const onAnswer = (index: number, answer: Answer): void => {
      const script = scripts[index] as Script;
      ended?.();
      if (script.kind === 'action' && locks.wasRefused(session, answer)) refused = script;
      if (refused !== undefined) return;
      answered = index + 1;
      if (script.kind === 'action') script.onAnswer(answer);
      else if (script.kind === 'query') {
        const known = session.learn(script.fact, answer, sent);
        latest.push([script.fact, known]);
        if (this.#stop === undefined) script.of.observed.set(script.fact.key, known);
      } else if (answer.code === 0) script.onPassed();
      else this.#stop ??= { of: script.of };
      ended = begin(scripts[index + 1]);
    };
    try {
      const deadlineMs = scripts.reduce((sum, script) => sum + deadlineOfScript(script), 0);
      await session.batch(
        scripts.map((script) => itemOf(script, fence, session)),
        { deadlineMs, onAnswer },
      );
    } catch (thrown) {
      // Actions whose start was not reported may have run too.
      acted.push(...scripts.slice(answered).map(({ of }) => of));
      latest = [];
      this.#onRoundTripError(scripts.slice(answered), scripts.at(-1) ?? first, thrown);
    } finally {
      ended?.();
      if (acted.length > 0) {
        const stamp = this.#recordActions(acted, sent);
        for (const [fact, known] of latest) session.facts.set(fact, known, stamp);
      }
    }
    return refused;
  }

  /** Advances the clock. @returns the stamp for facts that were queried after these actions, in the same round trip */
  #recordActions(acted: readonly ChangeInProgress[], sent: Stamp): Stamp {
    const { session, hosts } = this.performContext;
    const { clock } = session;
    const wasAloneOnHost = clock.lastActionOn(session.host) <= sent.ownHost;
    const wasAlone = clock.now === sent.allHosts;
    clock.acted(
      hosts,
      acted.every(({ pending }) => pending.task.onlyFiles),
    );
    return {
      ownHost: wasAloneOnHost ? clock.now : sent.ownHost,
      allHosts: wasAlone ? clock.now : sent.allHosts,
    };
  }

  /** Finds the change that a broken round trip belongs to. */
  #onRoundTripError(unanswered: readonly Script[], last: Script, thrown: unknown): void {
    const script = unanswered.find(({ kind }) => kind !== 'query') ?? last;
    const { of } = script;
    // Fresh facts will show whether the change was made. A command has no such facts, and must not run twice.
    if (script.kind === 'guard' && isConnectionLost(thrown) && of.pending.change.imperative !== true)
      this.#stop ??= { of };
    else this.#fail(of, thrown);
  }

  #start(one: ChangeInProgress): void {
    if (one.isStarted) return;
    one.isStarted = true;
    one.pending.task.report.started();
  }

  #fail(of: ChangeInProgress, thrown: unknown): void {
    of.endedAt = Date.now();
    this.#stop ??= { of, error: asHostError(thrown, this.performContext.session.host) };
  }
}

function itemOf(script: Script, fence: Fence, session: HostSession): Item {
  if (script.kind === 'action')
    return { ...script.item, script: fence.around(script.item.script, script.handover) };
  if (script.kind === 'guard') return { script: guardScript(script.of.pending.guards), mustSucceed: true };
  // After a failure the last queries still run: no action follows them, so that their results are current.
  return script.isLast ? session.queryItem(script.fact) : { script: script.fact.sh, needsSuccess: true };
}

function deadlineOfScript(script: Script): number {
  if (script.kind === 'action') return script.deadlineMs;
  return queryDeadlineMs * (script.kind === 'guard' ? script.of.pending.guards.length : 1);
}

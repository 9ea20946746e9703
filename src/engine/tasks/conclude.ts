import type { ErrorCode } from '../../core/declare-error.ts';
import { FleetError } from '../../core/errors.ts';
import { orElse } from '../../core/or-else.ts';
import { withSecretArgumentsMasked } from '../../core/secrets/given-secrets.ts';
import { isSecretName, MASK } from '../../core/secrets/secret-places.ts';
import type { Outcome } from '../actions/perform.ts';
import type { TaskStatus } from '../event.ts';
import type { Variables } from '../fleet.ts';
import { asHostError } from '../hosts/host-error.ts';
import { isLocked } from '../locks/lock-errors.ts';
import type { Play, Task } from '../play.ts';
import type { AnyChange, Notice } from '../step.ts';
import { effectsOf } from '../step.ts';
import type { TaskChange } from './apply.ts';
import { asData } from './as-data.ts';
import { failedWhen, untilInVain } from './error-codes.ts';
import { isOutOfReach, isRescuable, TaskFailed } from './failed-task.ts';
import type { NamedTask, ReadyTask } from './prepare.ts';
import type { Registered } from './register.ts';
import { type Ending, hiddenText, type Presumption, type TaskReport } from './report.ts';
import { withShownDiff } from './result-diff.ts';
import type { RunContext, TaskResult } from './run-context.ts';
import { firstUnmet } from './task-keywords.ts';

/** Returned instead of a result when `until` requires another attempt. */
export const again = Symbol('again');

/** Callbacks from the tasks of a host into its run of the play. */
export interface PlayCallbacks {
  /** The variables of a task at this point of the play. */
  readonly scopeOf: (task: Task) => Variables;
  /** Whether a `rescue` follows if a task fails now. */
  readonly isGuarded: () => boolean;
  /** Called for every task or loop item whose conditions are true, before it runs. @throws FleetError to fail it */
  readonly onRun: (task: Task, scope: Variables) => void;
  /** Called for every task that changed something, or would, to notify its handlers. */
  readonly onChanged: (task: Task, scope: Variables) => void;
}

/** Errors that `failed_when` cannot override: the step did not run, or did not finish. */
const notOverridable: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'INTERRUPTED',
  'INTERNAL',
  'LOCKED',
  'LOCK_FAILED',
  'COMMAND_TIMED_OUT',
  'COMMAND_ABORTED',
  'BECOME_FAILED',
  'BECOME_PASSWORD_MISSING',
  'BECOME_PASSWORD_WRONG',
  'SHELL_ENDED',
  'SHELL_UNUSABLE',
]);

/** Finishes tasks: evaluates `until`, `changed_when` and `failed_when` on a result, and reports it. */
export class Conclusions {
  constructor(
    private readonly context: RunContext,
    private readonly play: Pick<Play, 'explain' | 'onResult'>,
    private readonly host: string,
    private readonly report: TaskReport,
    private readonly registered: Registered,
    private readonly callbacks: PlayCallbacks,
  ) {}

  /** In check mode: the task cannot be predicted yet. It counts as a change, unless its step never makes one. */
  inDoubt(named: NamedTask, scope: Variables, because: string, presumed?: Presumption): void {
    const changes = named.task.step.readsOnly !== true;
    this.#reportPredicted(named, scope, changes, because, { knownAfterApply: true, presumed });
  }

  /** In check mode: the task would make this change. */
  planned(ready: ReadyTask, change: AnyChange): void {
    const changes =
      change.changesNothing !== true &&
      ready.task.changedWhen?.some(({ expression }) => expression === false) !== true;
    this.#reportPredicted(ready, ready.scope, changes, change.because, { change });
  }

  #reportPredicted(
    named: NamedTask,
    scope: Variables,
    changes: boolean,
    because: string,
    ending: Ending,
  ): void {
    this.context.onIntent?.({
      step: named.task.step,
      effects: effectsOf(named.task.step, ending.change),
      changes,
      isUndecided: ending.knownAfterApply,
      because: ending.knownAfterApply === true || named.task.noLog ? undefined : because,
      change: ending.change,
    });
    this.#finished(named, scope, changes ? 'would-change' : 'unchanged', because, ending);
  }

  #finished(
    named: NamedTask,
    scope: Variables,
    status: TaskStatus,
    because: string,
    ending: Ending = {},
  ): void {
    const { task, loopItem } = named;
    const changes = status !== 'unchanged';
    if (loopItem !== undefined) loopItem.pass.mayNotify({ task, scope, changes });
    else if (changes) this.callbacks.onChanged(task, scope);
    this.report.finished(named, status, because, ending);
  }

  /** `check_mode: true`: shows the change without making it. Tasks that cannot be predicted are skipped, as in Ansible. */
  onlyShown(ready: ReadyTask, change: AnyChange): TaskResult {
    const result = resultInCheckMode(ready, change);
    if (result.skipped === true) {
      this.report.finished(ready, 'skipped', 'check_mode is true, and the result cannot be predicted');
      return result;
    }
    const status = result.changed === true ? 'would-change' : 'unchanged';
    this.#finished(ready, ready.scope, status, change.because, { change });
    return result;
  }

  /** The change was made, or it failed. */
  applied({ ready, change }: TaskChange, outcome: Outcome): TaskResult | typeof again {
    const { error, answers } = outcome;
    const { endedAt = Date.now(), actedAt = endedAt } = ready;
    const times = { start: new Date(actedAt), end: new Date(endedAt) };
    // A command that fails has run, and Ansible counts it as a change.
    const changed = change.changesNothing !== true && (error === undefined || change.imperative === true);
    const result = resultOf(ready, change, { changed, ...change.result?.(answers, times) });
    if (error === undefined) return this.settled(ready, result, change.because, { change });
    return this.stepFailed(ready, error, result, { change });
  }

  /** The step refused, or its change failed. As in Ansible, `failed_when` and `until` can override the failure. */
  stepFailed(
    ready: ReadyTask,
    error: FleetError,
    result: TaskResult,
    ending: Ending = {},
  ): TaskResult | typeof again {
    const failure = { msg: error.message, changed: false, ...result, failed: true };
    if (!isOutOfReach(error, this.host, ready.task) && !notOverridable.has(error.code))
      return this.#conclude(ready, failure, error.message, ending, error);
    if (error.code !== 'INTERRUPTED' && shouldRetry(ready, failure)) return again;
    return this.failed(ready, error, failure, ending);
  }

  /** Evaluates the task's conditions on a result: it may be a change, a failure or a reason to retry. */
  settled(
    ready: ReadyTask,
    result: TaskResult,
    because: string,
    ending: Ending = {},
  ): TaskResult | typeof again {
    if (result.skipped !== true) return this.#conclude(ready, result, because, ending, undefined);
    // As in Ansible, a task that its step skips, such as by `creates`, has no conditions evaluated.
    this.report.finished(ready, 'skipped', because);
    return result;
  }

  #conclude(
    ready: ReadyTask,
    result: TaskResult,
    because: string,
    ending: Ending,
    error: FleetError | undefined,
  ): TaskResult | typeof again {
    const { task, scope, attempt } = ready;
    const counted = untilOf(task) === undefined ? result : { ...result, attempts: attempt };
    let evaluated: TaskResult;
    let problem: FleetError | undefined;
    try {
      evaluated = withConditionsApplied(ready, counted);
      if (shouldRetry(ready, evaluated)) return again;
      const cause = task.failedWhen === undefined ? error : undefined;
      if (failsUntil(ready, evaluated)) {
        problem = cause ?? retriesExhausted(ready);
        evaluated = { ...evaluated, failed: true, attempts: attemptsOf(ready) };
      } else if (evaluated.failed === true) problem = cause ?? failedByCondition(evaluated);
    } catch (thrown) {
      // The result of a failure may lack the fields that the conditions read.
      if (error !== undefined && shouldRetry(ready, counted)) return again;
      const isExplained = error !== undefined && task.failedWhen === undefined;
      return this.failed(
        ready,
        isExplained ? error : asHostError(thrown, this.host),
        { ...counted, failed: true },
        ending,
      );
    }
    if (problem !== undefined) return this.failed(ready, problem, evaluated, ending);
    const { changed, msg, stdout } = evaluated;
    if (task.step.module?.result?.isMessage === true && msg !== undefined) this.report.message(ready, msg);
    const printed = typeof stdout === 'string' && stdout !== '' ? shortened(stdout) : undefined;
    const output = printed && isSecretName(task.register ?? '') ? MASK : printed;
    this.#finished(ready, scope, changed === true ? 'changed' : 'unchanged', because, { ...ending, output });
    this.play.onResult?.(task.step, evaluated);
    return withSecretArgumentsMasked(evaluated, ready.secrets);
  }

  /** @throws TaskFailed unless the task's failures are ignored */
  failed(named: NamedTask, error: FleetError, result: TaskResult = {}, ending: Ending = {}): TaskResult {
    const { task } = named;
    // `no_log` also hides the output of a command.
    const shown = task.noLog ? new FleetError({ ...error.toFault(), message: hiddenText }) : error;
    const ofStep = shown.within({ host: this.host, step: task.step.name });
    const placed = this.play.explain?.(ofStep, this.host) ?? ofStep.within({ where: task.where });
    const failed = withSecretArgumentsMasked(
      { failed: true, msg: error.message, ...result, changed: result.changed ?? false },
      named.secrets,
    );
    const isLost = isOutOfReach(placed, this.host, task);
    // Neither is a failure of the task, and later tasks would count on a change that was never tried.
    const isIgnorable = error.code !== 'INTERRUPTED' && !isLocked(error);
    const ignored = isLost ? task.ignoreUnreachable === true : task.ignoreErrors && isIgnorable;
    const isRescued = this.callbacks.isGuarded() && !ignored && isRescuable(placed, this.host, task);
    this.report.finished(named, ignored ? 'failed-ignored' : 'failed', placed.message, {
      ...ending,
      error: placed,
      rescued: isRescued || undefined,
    });
    if (ignored) return isLost ? { changed: false, unreachable: true, msg: error.message } : failed;
    this.context.onFailure?.(task.step);
    if (task.loop === undefined) {
      // A `rescue` may read the registered result.
      this.registered.arrived(task);
      this.registered.set(task, failed);
    }
    throw new TaskFailed(placed, task, failed);
  }
}

/** What Ansible registers in check mode for a change. It skips the tasks whose result it cannot predict. */
export function resultInCheckMode(ready: ReadyTask, change: AnyChange): TaskResult {
  const { step } = ready.task;
  if (step.lacksCheckMode === true || (change.imperative === true && change.after === undefined)) {
    const output = { rc: 0, stdout: '', stdout_lines: [], stderr: '', stderr_lines: [] };
    const msg = 'Command would have run if not in check mode';
    return {
      changed: false,
      skipped: true,
      msg,
      ...(step.module?.checkMode?.registersOutput === true ? output : {}),
    };
  }
  // Without the output of its actions a step reports what it can predict. Some steps cannot do without it.
  const { failed: _, ansible_facts: __, ...predicted } = orElse(() => change.result?.([]), undefined) ?? {};
  const changed = change.changesNothing !== true;
  return withConditionsApplied(ready, resultOf(ready, change, { ...predicted, changed }));
}

function resultOf(ready: ReadyTask, change: AnyChange, fields: TaskResult): TaskResult {
  return withShownDiff(withWarning(fields, change.warning), ready, change);
}

export function withWarning(result: TaskResult, warning: Notice | undefined): TaskResult {
  return warning === undefined ? result : { warnings: [warning.message], ...result };
}

/** A result with `changed_when` and `failed_when` applied. Both may read the registered variable or the result's own fields. */
function withConditionsApplied(ready: ReadyTask, result: TaskResult): TaskResult {
  const { task, scope } = ready;
  let evaluated: TaskResult = { failed: false, ...result };
  const holds = (conditions: Task['changedWhen']): boolean =>
    firstUnmet(conditions ?? [], withResult(task, scope.with(asData(evaluated)), evaluated)) === undefined;
  if (task.changedWhen !== undefined) evaluated = { ...evaluated, changed: holds(task.changedWhen) };
  if (task.failedWhen !== undefined) {
    const failed = holds(task.failedWhen);
    evaluated = { ...evaluated, failed, failed_when_result: failed };
  }
  return evaluated;
}

/** As in Ansible, `retries: 0` turns `until` off. */
function untilOf({ until }: Task): Task['until'] {
  return until !== undefined && until.retries > 0 ? until : undefined;
}

/** Whether `until` requires another attempt. */
function shouldRetry(ready: ReadyTask, result: TaskResult): boolean {
  const until = untilOf(ready.task);
  if (until === undefined || ready.attempt > until.retries) return false;
  try {
    return failsUntil(ready, result);
  } catch (thrown) {
    // The result of a failure may lack the fields that the conditions read.
    if (result.failed === true) return true;
    throw thrown;
  }
}

/** Whether a result does not satisfy `until`. Without conditions `until` requires success. */
function failsUntil({ task, scope }: ReadyTask, result: TaskResult): boolean {
  const conditions = untilOf(task)?.conditions;
  if (conditions === undefined) return false;
  if (conditions.length === 0) return result.failed === true;
  return firstUnmet(conditions, withResult(task, scope, result)) !== undefined;
}

function withResult(task: Task, scope: Variables, result: TaskResult): Variables {
  return task.register === undefined ? scope : scope.with({ [task.register]: asData(result) });
}

function retriesExhausted({ task, attempt }: ReadyTask): FleetError {
  const conditions = task.until?.conditions.map(({ expression }) => String(expression)) ?? [];
  return new FleetError(untilInVain({ attempts: attempt, conditions }));
}

function failedByCondition(result: TaskResult): FleetError {
  const output = [result.stderr, result.stdout, result.msg].find(
    (text): text is string => typeof text === 'string' && text !== '',
  );
  return new FleetError(failedWhen({ output }));
}

/** As Ansible counts: never more than `retries`. */
function attemptsOf({ task, attempt }: ReadyTask): number {
  return Math.min(attempt, Math.max(1, task.until?.retries ?? attempt));
}

/** How many characters of a command's output an event carries; the registered result has all of them. */
const shownOutput = 16_000;

/** Truncates between words, because the redactor would not recognise half a secret. */
function shortened(output: string): string {
  if (output.length <= shownOutput) return output;
  const shown = output.slice(0, shownOutput).replace(/\S{1,1000}$/, '');
  return `${shown}\n[${output.length - shown.length} more characters are not shown]`;
}

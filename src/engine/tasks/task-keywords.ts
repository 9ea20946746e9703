import { FleetError, usageError } from '../../core/errors.ts';
import { oncePer } from '../../core/once-per.ts';
import { orElse } from '../../core/or-else.ts';
import { truthOf } from '../../core/truth.ts';
import type { Host, Variables } from '../fleet.ts';
import type { Condition, DynamicInclude, Loop, Task, TaskBecome } from '../play.ts';
import { keywordNotANumber } from './error-codes.ts';

/** Renders the template of a keyword. `undefined` for none, `omit` and None. */
type Fill = (written: string | undefined) => unknown;

function filler(scope: Variables, { where }: Pick<Task, 'where'>): Fill {
  return (written) => (written === undefined ? undefined : (scope.template(written, where) ?? undefined));
}

const hasTemplates = oncePer(
  ({ templated, become, delegateTo, loop }: Task): boolean =>
    templated !== undefined ||
    loop?.templated !== undefined ||
    [become?.user, become?.method, delegateTo].some((text) => text?.includes('{')),
);

/**
 * A task with its keyword templates rendered. Call it for each loop item, once `when` is true.
 * @param delegate the value of `delegate_to`, if it is rendered already
 * @throws FleetError for a template that fails
 */
export function renderedTask(task: Task, scope: Variables, host: Host, delegate?: string): Task {
  const rendered = settled(task.unrendered ?? task, scope, host, filler(scope, task));
  return delegate === undefined || delegate === rendered.delegateTo
    ? rendered
    : { ...rendered, delegateTo: delegate };
}

/** Like `renderedTask`, but before `when` is evaluated and without a loop item: keywords that cannot be rendered yet stay as written. */
export function provisionalTask(task: Task, scope: Variables, host: Host): Task {
  const fill = filler(scope, task);
  return settled(task, scope, host, (written) => {
    try {
      return fill(written);
    } catch (thrown) {
      if (thrown instanceof FleetError) return unknownYet;
      throw thrown;
    }
  });
}

/** Whether the first host runs a task or include for all. A template that cannot be rendered without a loop item counts as false. */
export function runsOnce(entry: Task | DynamicInclude, scope: Variables): boolean {
  const written = entry.templated?.runOnce;
  if (written === undefined) return entry.runOnce;
  return orElse(() => flagOf(filler(scope, entry)(written), scope), undefined) ?? entry.runOnce;
}

const unknownYet = Symbol('unknown yet');

function settled(task: Task, scope: Variables, host: Host, fill: Fill): Task {
  const variables = becomeVariables(scope, host, fill);
  if (variables === undefined && !hasTemplates(task.origin ?? task)) return task;
  const { templated = {}, until, loop } = task;
  const flag = (written: string | undefined): boolean | undefined => flagOf(fill(written), scope);
  const number = (written: string | undefined): number | undefined => numberOf(fill(written), task);
  const milliseconds = (written: string | undefined): number | undefined => {
    const seconds = number(written);
    return seconds === undefined ? undefined : seconds * 1000;
  };
  const environment = (templated.environment ?? []).flatMap((part) =>
    typeof part === 'string' ? fill(part) : part,
  );
  const enabled = flag(templated.become) ?? task.become?.enabled ?? false;
  const isUnused = (variables?.ansible_become ?? enabled) === false && !host.vars.has('ansible_become');
  const become: TaskBecome = {
    enabled,
    user: isUnused ? undefined : textOf(task.become?.user, fill),
    method: isUnused ? undefined : textOf(task.become?.method, fill),
    variables,
  };
  return {
    ...task,
    unrendered: task,
    ignoreErrors: flag(templated.ignoreErrors) ?? task.ignoreErrors,
    ignoreUnreachable: flag(templated.ignoreUnreachable) ?? task.ignoreUnreachable,
    runOnce: flag(templated.runOnce) ?? task.runOnce,
    noLog: flag(templated.noLog) ?? task.noLog,
    delegateTo: textOf(task.delegateTo, fill) === undefined ? undefined : task.delegateTo,
    delegateFacts: flag(templated.delegateFacts) ?? task.delegateFacts,
    checkMode: flag(templated.checkMode) ?? task.checkMode,
    diff: flag(templated.diff) ?? task.diff,
    anyErrorsFatal: flag(templated.anyErrorsFatal) ?? task.anyErrorsFatal,
    become: task.become === undefined && variables === undefined ? undefined : become,
    environment: Object.assign({}, ...environment, task.environment),
    deadlineMs: (milliseconds(templated.deadlineSeconds) ?? task.deadlineMs) || undefined,
    throttle: (number(templated.throttle) ?? task.throttle) || undefined,
    loop: loop && withControl(loop, scope, fill),
    until: until && {
      ...until,
      retries: number(templated.retries) ?? until.retries,
      delayMs: milliseconds(templated.delaySeconds) ?? until.delayMs,
    },
  };
}

/** A loop with the templates of its `loop_control` rendered. */
export function renderedLoop(loop: Loop, scope: Variables): Loop {
  return withControl(loop, scope, filler(scope, {}));
}

function withControl(loop: Loop, scope: Variables, fill: Fill): Loop {
  const { templated } = loop;
  if (templated === undefined) return loop;
  const pause = numberOf(fill(templated.pause), {});
  return {
    ...loop,
    variable: textOf(templated.loop_var, fill) ?? loop.variable,
    indexVariable: textOf(templated.index_var, fill) ?? loop.indexVariable,
    pauseMs: pause === undefined ? loop.pauseMs : pause * 1000,
    extended: flagOf(fill(templated.extended), scope) || loop.extended,
    omitsAllItems: flagOf(fill(templated.extended_allitems), scope) === false || loop.omitsAllItems,
  };
}

/** Variables such as `vars: {ansible_become_user: …}`, which override the inventory and the keywords. */
function becomeVariables(scope: Variables, host: Host, fill: Fill): TaskBecome['variables'] {
  const [enabled, user, method] = ['ansible_become', 'ansible_become_user', 'ansible_become_method'].map(
    (name) => (scope.has(name) && scope.raw(name) !== host.vars.raw(name) ? `{{ ${name} }}` : undefined),
  );
  if (enabled === undefined && user === undefined && method === undefined) return undefined;
  const values = {
    ansible_become: flagOf(fill(enabled), scope),
    ansible_become_user: textOf(user, fill),
    ansible_become_method: textOf(method, fill),
  };
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
}

function textOf(written: string | undefined, fill: Fill): string | undefined {
  const value = fill(written);
  if (value === unknownYet) return written;
  return value === undefined || value === '' ? undefined : String(value);
}

function flagOf(value: unknown, scope: Variables): boolean | undefined {
  if (value === undefined || value === unknownYet) return undefined;
  return truthOf(value) ?? (typeof value === 'string' ? value !== '' && scope.test(value) : Boolean(value));
}

function numberOf(value: unknown, { where }: Pick<Task, 'where'>): number | undefined {
  if (value === undefined || value === unknownYet) return undefined;
  const number = Number(value);
  if (!Number.isNaN(number)) return number;
  throw usageError({ ...keywordNotANumber({ value }), where });
}

/** Returns the first condition that is false, as written. */
export function firstUnmet(conditions: readonly Condition[], scope: Variables): string | undefined {
  const unmet = conditions.find(({ expression, where }) => !scope.test(expression, where));
  return unmet === undefined ? undefined : String(unmet.expression);
}

import { isDict } from '../../core/dict.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { oncePer } from '../../core/once-per.ts';
import { orElse } from '../../core/or-else.ts';
import { withFloats } from '../../core/whole-float.ts';
import { textOf } from '../event-parts.ts';
import type { Variables } from '../fleet.ts';
import { isUnreachable } from '../hosts/host-error.ts';
import type { DynamicInclude, Loop, Task } from '../play.ts';
import { asData } from './as-data.ts';
import { loopNotAList, loopTooLong } from './error-codes.ts';
import { isOutOfReach, TaskFailed } from './failed-task.ts';
import type { TaskResult } from './run-context.ts';
import { firstUnmet, renderedLoop } from './task-keywords.ts';
import { conditionReads, readsAny } from './task-reads.ts';

/** More items indicate a mistake, and would exhaust memory. */
export const MAX_LOOP_ITEMS = 100_000;

/** The items of a loop, templated. @throws FleetError LOOP_NOT_A_LIST, PLAYBOOK_LOOP, or the error of its `with_…` form */
export function itemsOf(loop: Loop, scope: Variables): readonly unknown[] {
  const value = withFloats(
    scope.template(loop.skipsUndefined ? withoutUndefined(loop.over, scope) : loop.over),
  );
  const items = loop.expand === undefined ? value : loop.expand(value);
  if (!Array.isArray(items)) throw usageError(loopNotAList({ value }));
  if (items.length > MAX_LOOP_ITEMS)
    throw usageError(loopTooLong({ count: items.length, limit: MAX_LOOP_ITEMS }));
  return items;
}

function withoutUndefined(terms: unknown, scope: Variables): unknown {
  if (isDict(terms))
    return Object.fromEntries(
      Object.entries(terms).map(([key, value]) => [key, withoutUndefined(value, scope)]),
    );
  if (!Array.isArray(terms)) return terms;
  return terms.map((term) => withoutUndefined(term, scope)).filter((term) => isDefined(term, scope));
}

function isDefined(term: unknown, scope: Variables): boolean {
  try {
    scope.template(term);
    return true;
  } catch (thrown) {
    if (thrown instanceof FleetError && thrown.code === 'TEMPLATE_UNDEFINED') return false;
    throw thrown;
  }
}

/** The scopes in which a task or include takes effect: one, or one for each item of its loop. */
export function passesOf(entry: Task | DynamicInclude, scope: Variables): readonly Variables[] {
  return variablesByItem(entry, scope).map((variables) => scope.with(variables));
}

/** The items for which the conditions of an include are true. As in Ansible, all are tested before the first task runs. */
export function includedPasses(include: DynamicInclude, scope: Variables): readonly TaskResult[] {
  let items: readonly TaskResult[];
  try {
    items = variablesByItem(include, scope);
  } catch (thrown) {
    if (unmetWithoutItem(include, scope) !== undefined) return [];
    throw thrown;
  }
  return items.filter((variables) => firstUnmet(include.when, scope.with(variables)) === undefined);
}

/** The condition that guards a list which does not exist, as in `when: users is defined`. */
function unmetWithoutItem({ when }: Task | DynamicInclude, scope: Variables): string | undefined {
  // If the condition fails too, the error of the list is the more useful one.
  return orElse(() => firstUnmet(when, scope), undefined);
}

function variablesByItem(entry: Task | DynamicInclude, scope: Variables): readonly TaskResult[] {
  if (entry.loop === undefined) return [{}];
  const loop = renderedLoop(entry.loop, scope);
  const items = itemsOf(loop, scope);
  return items.map((_, index) => itemVariables(loop, items, index));
}

/** The scope of one item. As in Ansible, its variables outrank even `-e`. */
export function loopScope(loop: Loop, scope: Variables, items: readonly unknown[], index: number): Variables {
  return scope.with(itemVariables(loop, items, index), undefined, true);
}

/** The variables that identify a loop item. A registered result has them too. */
function itemVariables(loop: Loop, items: readonly unknown[], index: number): TaskResult {
  const { variable, indexVariable } = loop;
  return {
    [variable]: asData(items[index]),
    ansible_loop_var: variable,
    ...(indexVariable === undefined ? {} : { [indexVariable]: index, ansible_index_var: indexVariable }),
    ...(loop.extended === true ? { ansible_loop: position(loop, items, index) } : {}),
  };
}

const allItemsOf = oncePer((items: readonly unknown[]) => asData(items));

function position({ omitsAllItems }: Loop, items: readonly unknown[], index: number): object {
  const last = items.length - 1;
  return {
    index: index + 1,
    index0: index,
    first: index === 0,
    last: index === last,
    length: items.length,
    revindex: items.length - index,
    revindex0: last - index,
    ...(omitsAllItems === true ? {} : { allitems: allItemsOf(items) }),
    ...(index > 0 ? { previtem: asData(items[index - 1]) } : {}),
    ...(index < last ? { nextitem: asData(items[index + 1]) } : {}),
  };
}

/**
 * The items of a task's loop or, if its conditions exclude all of them, the reason and the result to register.
 * @param oneByOne tests each item, even if the conditions do not seem to read it
 */
export function itemsToRun(
  task: Task,
  loop: Loop,
  scope: Variables,
  oneByOne?: true,
): { readonly items: readonly unknown[] } | { readonly because: string; readonly skipped: TaskResult } {
  let items: readonly unknown[];
  try {
    items = itemsOf(loop, scope);
  } catch (thrown) {
    const unmet = unmetWithoutItem(task, scope);
    if (unmet === undefined) throw thrown;
    return { because: `condition is false: ${unmet}`, skipped: skippedBy(unmet) };
  }
  if (items.length === 0) return { because: emptyLoop.skipped_reason, skipped: emptyLoop };
  const names = [loop.variable, loop.indexVariable ?? [], 'ansible_loop'].flat();
  const unmet = conditionReads(task, new Set(names), scope) ? undefined : firstUnmet(task.when, scope);
  const isMet = (_item: unknown, index: number): boolean =>
    firstUnmet(task.when, loopScope(loop, scope, items, index)) === undefined;
  if (unmet === undefined || (oneByOne && items.some(isMet))) return { items };
  const results = items.map((_, index) => ({ ...skippedBy(unmet), ...itemVariables(loop, items, index) }));
  return { because: `condition is false: ${unmet}`, skipped: loopResult(results) };
}

/** Whether each item of a loop needs the result of the one before it. */
export function needsItemResults(task: Task, scope: Variables): boolean {
  const { loop, register } = task;
  if (loop === undefined) return false;
  return (
    loop.breakWhen !== undefined || (register !== undefined && readsAny(task, new Set([register]), scope))
  );
}

/** The variables after an item: as in Ansible, `register` holds its result until the next one ends. */
export function withItemResult(
  { register }: Task,
  scope: Variables,
  result: TaskResult | undefined,
): Variables {
  return register === undefined || result === undefined ? scope : scope.with({ [register]: asData(result) });
}

/** Whether `break_when` ends the loop. @param scope of the item, with its result */
export function breaks({ breakWhen }: Loop, scope: Variables): boolean {
  return breakWhen !== undefined && firstUnmet(breakWhen, scope) === undefined;
}

/** The label of an item in events. */
export function labelOf({ loop, where }: Task, scope: Variables, item: unknown): string {
  return textOf(loop?.label === undefined ? item : scope.template(loop.label, where)).slice(0, 120);
}

/** One item of a loop that is running. */
export interface LoopItem {
  readonly pass: LoopPass;
  readonly index: number;
  readonly value: unknown;
}

/** One run of a loop on a host, with the results of its items so far. */
export class LoopPass {
  /** By index; pending results are missing. */
  readonly #results: TaskResult[] = [];
  readonly #failures: TaskFailed[] = [];
  readonly #notifiers: Notifier[] = [];

  constructor(
    readonly task: Task,
    readonly loop: Loop,
    /** The variables before the first item. */
    readonly scope: Variables,
    private readonly host: string,
    private readonly items: readonly unknown[],
  ) {}

  resultOf(index: number): TaskResult | undefined {
    return this.#results[index];
  }

  isLast({ index }: LoopItem): boolean {
    return index === this.items.length - 1;
  }

  ended({ index }: LoopItem, result: TaskResult): void {
    this.#results[index] = { ...result, ...itemVariables(this.loop, this.items, index) };
  }

  /** As in Ansible, the other items still run, and the loop fails at its end. @throws errors that end the host's run at once */
  failed(item: LoopItem, thrown: unknown): void {
    const isOfTheItem =
      thrown instanceof TaskFailed &&
      writtenOf(thrown.task) === writtenOf(this.task) &&
      thrown.error.code !== 'INTERRUPTED' &&
      !isUnreachable(thrown.error, this.host);
    if (!isOfTheItem) throw thrown;
    this.#failures.push(thrown);
    this.ended(item, thrown.result);
  }

  /** Records an item that neither failed nor was skipped, to notify its handlers when the loop ends. */
  mayNotify(notifier: Notifier): void {
    if (this.task.notify.length > 0) this.#notifiers.push(notifier);
  }

  /** As in Ansible, all items notify their handlers if one has changed something, and none does if one has failed. */
  get notifiers(): readonly Notifier[] {
    return this.#notifiers.some(({ changes }) => changes) && this.result.failed !== true
      ? this.#notifiers
      : [];
  }

  /** Each further item would take as long to fail at the same limit. */
  get hasExceededLimit(): boolean {
    const code = this.#failures.at(-1)?.error.code;
    return code === 'TEMPLATE_LIMIT' || code === 'REGEX_TOO_SLOW';
  }

  get hasFailed(): boolean {
    return this.#failures.length > 0;
  }

  get result(): TaskResult {
    return loopResult(this.#results);
  }

  throwIfFailed(): void {
    // As in Ansible, a failed item comes before an unreachable delegate. Only the item's own task has that delegate's name.
    const failed = this.#failures.find(({ error, task }) => !isOutOfReach(error, this.host, task));
    const cause = failed ?? this.#failures[0];
    if (cause === undefined) return;
    throw new TaskFailed(cause.error, failed ? this.task : cause.task, this.result, this.#failures.length);
  }
}

/** An item of a loop, with the variables for the templates in `notify`. */
interface Notifier {
  readonly task: Task;
  readonly scope: Variables;
  readonly changes: boolean;
}

function writtenOf(task: Task | DynamicInclude): Task | DynamicInclude {
  return task.kind === 'task' ? (task.unrendered ?? task) : task;
}

/** The registered result of a loop without items. */
const emptyLoop = {
  changed: false,
  skipped: true,
  skipped_reason: 'No items in the list',
  results: [],
};

/** The registered result of a task whose condition is false. */
export function skippedBy(condition: string): TaskResult {
  return {
    changed: false,
    skipped: true,
    skip_reason: 'Conditional result was False',
    false_condition: condition === 'false' ? false : condition,
  };
}

function loopResult(items: readonly TaskResult[]): TaskResult {
  const results = items.filter((result) => result !== undefined);
  const isSkipped = results.length > 0 && results.every((result) => result.skipped === true);
  const failed = results.some((result) => result.failed === true);
  return {
    changed: results.some((result) => result.changed === true),
    ...(failed ? { failed } : {}),
    skipped: isSkipped,
    msg: isSkipped ? 'All items skipped' : failed ? 'One or more items failed' : 'All items completed',
    results,
  };
}

import { asDict } from '../../core/dict.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { Variables } from '../fleet.ts';
import type { DynamicInclude, Task } from '../play.ts';
import { asData } from './as-data.ts';
import { namesSetBy } from './register.ts';
import type { HostState, RunContext, TaskResult } from './run-context.ts';
import { firstUnmet } from './task-keywords.ts';
import { mayRead, readsAny, readsOthers } from './task-reads.ts';

/**
 * What a host knows in check mode. A plan goes further than Ansible's check mode: it lets commands notify, and decides on predicted
 * facts. Whatever follows from that is presumed, and a presumed task is only shown, even with `check_mode: false`.
 */
export class CheckMode {
  /** Whether the current task is presumed. */
  #isPresumed = false;
  /** In a handler or include that is presumed. */
  #isInPresumed = false;
  /** What Ansible's check mode registers for the changes that were not made, by name. */
  readonly #results = new Map<string, TaskResult>();
  readonly #state: HostState;
  /** A run presumes nothing, and a preview performs nothing. */
  readonly #isOn: boolean;

  constructor(
    private readonly context: RunContext,
    host: string,
  ) {
    this.#state = context.stateOf(host);
    this.#isOn = context.mode === 'plan' && context.onIntent === undefined;
  }

  get isPresumed(): boolean {
    return this.#isPresumed;
  }

  /**
   * Begins a task or include.
   * @returns false if it cannot be decided, because it reads the result of a change that is not made
   */
  begin(entry: Task | DynamicInclude, scope: Variables): boolean {
    if (this.context.mode !== 'plan') return true;
    const isDecided = !readsAny(entry, this.#names('awaited', entry, scope), scope);
    if (!this.#isOn) return isDecided;
    this.#isPresumed =
      !isDecided || this.#isInPresumed || mayRead(entry, this.#names('presumed', entry, scope), scope);
    if (this.#isPresumed && decidesWhatFollows(entry) && (isDecided || !this.#hasNoEffect(entry, scope)))
      this.presumeTheRest();
    if (entry.kind === 'include') return isDecided;
    for (const name of namesSetBy(entry)) this.#results.delete(name);
    if (this.#isPresumed) this.presume(entry);
    else if (entry.register !== undefined)
      for (const names of [this.#state.awaited, this.#state.presumed]) names.delete(entry.register);
    return isDecided;
  }

  /** The outcome of the current task may differ from the one in Ansible's check mode. */
  presume(task: Task): void {
    if (!this.#isOn) return;
    this.#isPresumed = true;
    this.context.checked.hasDoubts = true;
    for (const name of namesSetBy(task)) this.#state.presumed.add(name);
  }

  /** The current task reads what an earlier change would leave. Ansible's check mode does not see that change. */
  async restsOnPredictions(task: Task, isRefusedAsItIs: () => Promise<boolean>): Promise<void> {
    this.presume(task);
    const mayEndTheHost =
      this.#isOn && !task.ignoreErrors && task.step.module?.checkMode?.failsWithoutFile === true;
    if (mayEndTheHost && !this.context.checked.hasLeft && (await isRefusedAsItIs())) this.presumeTheRest();
  }

  /** The current task would make a change. @param resultOf its result in Ansible's check mode */
  planned(task: Task, resultOf: () => TaskResult): void {
    if (!this.#isOn) return;
    const result = this.#isPresumed ? undefined : ifReadable(resultOf);
    if (result?.failed === true && !task.ignoreErrors) this.presumeTheRest();
    if (result !== undefined && task.register !== undefined && task.loop === undefined)
      this.#results.set(task.register, result);
    if (result?.changed !== true) this.presume(task);
  }

  /** Whether Ansible's check mode, with the results that it has, skips an entry or finds an assertion true. */
  #hasNoEffect(entry: Task | DynamicInclude, scope: Variables): boolean {
    const { awaited, presumed } = this.#state;
    const unknown = new Set([...awaited, ...presumed].filter((name) => !this.#results.has(name)));
    if (entry.loop !== undefined || readsOthers(entry, scope) || mayRead(entry, unknown, scope)) return false;
    const there = scope.with(asData(Object.fromEntries(this.#results)));
    const passesIf = entry.kind === 'task' ? entry.step.module?.checkMode?.passesIf : undefined;
    const isAsserted = (): boolean =>
      passesIf !== undefined &&
      [asDict(entry.args)[passesIf]].flat().every((condition) => there.test(String(condition)));
    return ifReadable(() => firstUnmet(entry.when, there) !== undefined || isAsserted()) === true;
  }

  /** Ansible's check mode may take another way from here, on any host. */
  presumeTheRest(): void {
    if (this.#isOn) this.context.checked.hasLeft = true;
  }

  /** Runs a handler that only presumed tasks have notified. */
  async presuming(act: () => Promise<void>): Promise<void> {
    const before = this.#isInPresumed;
    this.#isInPresumed = true;
    try {
      await act();
    } finally {
      this.#isInPresumed = before;
    }
  }

  /** The current task, without `check_mode: false` if it is presumed. */
  limited(task: Task): Task {
    if (task.checkMode !== false || !this.#isPresumed) return task;
    return { ...task, unrendered: task.unrendered ?? task, checkMode: undefined };
  }

  /** Those of this host and, for a task that reads `hostvars`, those of all hosts. */
  #names(kind: 'awaited' | 'presumed', entry: Task | DynamicInclude, scope: Variables): ReadonlySet<string> {
    if (!this.context.checked.hasDoubts || !readsOthers(entry, scope)) return this.#state[kind];
    const { knownHosts, stateOf } = this.context;
    return new Set([...knownHosts()].flatMap((host) => [...stateOf(host)[kind]]));
  }
}

/** Whether it is there to end hosts, or may set any variable. */
function decidesWhatFollows(entry: Task | DynamicInclude): boolean {
  if (entry.kind === 'include') return true;
  return entry.meta?.startsWith('end_') === true || entry.step.module?.checkMode?.decidesWhatFollows === true;
}

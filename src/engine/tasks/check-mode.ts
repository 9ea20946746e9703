import type { Variables } from '../fleet.ts';
import type { DynamicInclude, Task } from '../play.ts';
import type { HostState, RunContext } from '../run-context.ts';
import type { AnyChange } from '../step.ts';
import { namesSetBy } from './register.ts';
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
    this.#isPresumed = false;
    if (!isDecided || this.#isInPresumed || mayRead(entry, this.#names('presumed', entry, scope), scope))
      this.presume(entry);
    return isDecided;
  }

  /** The outcome of the current task may differ from the one in Ansible's check mode. */
  presume(entry: Task | DynamicInclude): void {
    if (!this.#isOn) return;
    this.#isPresumed = true;
    if (entry.kind === 'task') for (const name of namesSetBy(entry)) this.#state.presumed.add(name);
    if (decidesWhatFollows(entry)) this.presumeTheRest();
  }

  /** Ansible's check mode may take another way from here, on any host. */
  presumeTheRest(): void {
    if (this.#isOn) this.context.checked.isPresumed = true;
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
    if (!readsOthers(entry, scope)) return this.#state[kind];
    const { knownHosts, stateOf } = this.context;
    return new Set([...knownHosts()].flatMap((host) => [...stateOf(host)[kind]]));
  }
}

/** Whether Ansible skips a task in check mode, instead of reporting this change. */
export function isSkippedInCheckMode({ step }: Task, change: AnyChange): boolean {
  return step.lacksCheckMode === true || (change.imperative === true && change.after === undefined);
}

/** Whether it is there to end hosts, or may set any variable. */
function decidesWhatFollows(entry: Task | DynamicInclude): boolean {
  if (entry.kind === 'include') return true;
  return entry.meta?.startsWith('end_') === true || /^(?:fail|assert|include_vars)$/.test(entry.step.name);
}

import pLimit, { type LimitFunction } from 'p-limit';
import { kept } from '../../core/once-per.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { Host } from '../fleet.ts';
import type { DynamicInclude, Play, PlayAdditions, PlayRole, RoleVariables, Task } from '../play.ts';
import { withLoopVars } from './entries.ts';
import { HandlerTable } from './handler-table.ts';
import { Lockstep } from './lockstep.ts';
import { variablesOfRoles } from './play-roles.ts';
import type { Position } from './position.ts';
import type { RunContext } from './run-context.ts';
import { nonePublished, playVariables, scopeWithoutHost } from './scope.ts';

/** The variables that are the same for all hosts of a batch. */
interface BatchVariables {
  readonly play: Play['vars'];
  /** From the roles of the play, once an include has added one. */
  readonly published: RoleVariables;
}

/** The hosts that go through a play together, and what they share. */
export class Batch {
  /** After `meta: end_play` or `end_batch` no host begins another task. */
  ended: false | 'batch' | 'play' = false;
  /** Too many hosts failed, or one did with `any_errors_fatal`: no host begins another task. */
  isStopped = false;
  /** Hosts that failed so far. */
  failures = 0;
  readonly handlers: HandlerTable;
  /** The hosts that have not failed before. */
  readonly running: readonly Host[];
  readonly lockstep: Lockstep;
  /** Whether the hosts take every task together. */
  readonly isLinear: boolean;
  /** In check mode without `linear`, a failure stops no other host, so that a plan shows everything that is wrong. */
  readonly showsAllHosts: boolean;
  /** No longer in `ansible_play_hosts`: hosts that have ended, and those that fail after their `always`. */
  readonly #removed = new Set<string>();
  readonly #throttles = new Map<Task, Map<number, LimitFunction>>();
  readonly #includedRoles: PlayRole[] = [];
  /** The passes of includes that have made their additions. */
  readonly #added = new Map<PlayAdditions, Set<string>>();
  #variables: BatchVariables | undefined;
  #isOutdated = false;
  #wasStopped = false;

  /** @param hosts as in Ansible, with those that failed in an earlier play */
  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    readonly hosts: readonly Host[],
    forks: number,
  ) {
    this.handlers = new HandlerTable(play.handlers, (handler) =>
      scopeWithoutHost(context, play, handler, this.variables.play, this.variables.published),
    );
    this.running = hosts.filter(({ name }) => context.stateOf(name).failed === undefined);
    this.isLinear =
      this.running.length > 1 &&
      (play.strategy === 'linear' ||
        // Both decide after every task whether the hosts go on.
        play.anyErrorsFatal ||
        play.maxFailPercentage !== undefined ||
        context.confirmTask !== undefined);
    this.showsAllHosts = context.mode === 'plan' && play.strategy !== 'linear';
    const names = this.running.map(({ name }) => name);
    // In check mode hosts take turns, so that a plan always has the same order.
    this.lockstep = new Lockstep(names, context.mode === 'plan' ? 1 : forks, () => this.#gathered());
  }

  /** Whether failures keep the hosts from their next task. In lockstep, hosts that wait for a fork still run the current one. */
  get stopsHosts(): boolean {
    return !this.showsAllHosts && (this.isLinear ? this.#wasStopped : this.isStopped);
  }

  get haveAllFailed(): boolean {
    return this.failures > 0 && this.failures === this.running.length;
  }

  /** Whether the hosts take this task or include together. Without `linear` they do so only where it concerns them all. */
  isShared(entry: Task | DynamicInclude): boolean {
    if (this.isLinear) return true;
    if (this.running.length < 2) return false;
    if (entry.runOnce || mayBeFatal(entry) || entry.templated?.runOnce !== undefined) return true;
    return entry.kind === 'task' && (entry.delegateTo !== undefined || actsForAll(entry));
  }

  /** With `linear`, as they were before the current task. */
  get variables(): BatchVariables {
    if (this.#variables === undefined || (this.#needsRefresh && !this.isLinear)) this.#refresh();
    return this.#variables as BatchVariables;
  }

  remove(host: string): void {
    this.#removed.add(host);
    this.#isOutdated = true;
  }

  /** Adds the roles and handlers of one pass of an include, once for all hosts that take this pass. */
  add(additions: PlayAdditions, at: Position, loopVars: Task['vars']): void {
    if (additions.roles.length === 0) return;
    const passes = kept(this.#added, additions, () => new Set<string>());
    // Without `linear`, hosts may have different items at one position. `ansible_loop` would make the key as long as the loop.
    const pass = jsonText([at.indexes, { ...loopVars, ansible_loop: undefined }]);
    if (passes.has(pass)) return;
    passes.add(pass);
    this.#includedRoles.push(...additions.roles);
    this.handlers.add(additions.handlers.map((handler) => withLoopVars(handler, loopVars)));
    this.#isOutdated = true;
  }

  /** Lets at most `throttle` hosts run a task at the same time, in the order in which they ask. */
  throttled(written: Task, throttle: number): LimitFunction {
    const limits = kept(this.#throttles, written.origin ?? written, () => new Map<number, LimitFunction>());
    return kept(limits, throttle, () => pLimit(throttle));
  }

  /** No host is at work: from here on, each sees what all have done. */
  #gathered(): void {
    this.context.clock.barrier();
    this.context.hostvars.publish();
    this.#wasStopped = this.isStopped;
    this.context.checked.isPresumed = this.context.checked.hasLeft;
    if (this.#needsRefresh) this.#refresh();
  }

  get #needsRefresh(): boolean {
    return this.#isOutdated || this.context.oneByOne === true;
  }

  #refresh(): void {
    this.#isOutdated = false;
    this.#variables = {
      play: playVariables(this.context, this.play, this.hosts, this.#removed),
      published:
        this.#includedRoles.length === 0
          ? nonePublished
          : variablesOfRoles([...(this.play.roles ?? []), ...this.#includedRoles]),
    };
  }
}

export function mayBeFatal(entry: Task | DynamicInclude): boolean {
  return entry.anyErrorsFatal === true || entry.templated?.anyErrorsFatal !== undefined;
}

/** As in Ansible, the first host decides these for the whole batch. */
export function actsForAll({ meta }: Task): boolean {
  return meta === 'end_play' || meta === 'end_batch' || meta === 'clear_facts';
}

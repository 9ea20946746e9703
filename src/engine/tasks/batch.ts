import pLimit, { type LimitFunction } from 'p-limit';
import { kept } from '../../core/once-per.ts';
import type { Host } from '../fleet.ts';
import type { DynamicInclude, Handler, Play, RoleVariables, Task } from '../play.ts';
import type { RunContext } from '../run-context.ts';
import { Lockstep } from './lockstep.ts';
import { nonePublished, playVariables } from './scope.ts';

/** The variables that are the same for all hosts of a batch. */
interface BatchVariables {
  readonly play: Play['vars'];
  /** From roles that were included with `public`. */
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
  /** Those of the play, then those of included roles. */
  readonly handlers: Handler[];
  /** The hosts that have not failed before. */
  readonly running: readonly Host[];
  readonly lockstep: Lockstep;
  /** Whether the hosts take every task together. */
  readonly isLinear: boolean;
  /** No longer in `ansible_play_hosts`: hosts that have ended, and those that fail after their `always`. */
  readonly #removed = new Set<string>();
  readonly #throttles = new Map<Task, Map<number, LimitFunction>>();
  #published = nonePublished;
  #variables: BatchVariables | undefined;
  #isOutdated = false;

  /** @param hosts as in Ansible, with those that failed in an earlier play */
  constructor(
    private readonly context: RunContext,
    private readonly play: Play,
    readonly hosts: readonly Host[],
    forks: number,
  ) {
    this.handlers = [...play.handlers];
    this.running = hosts.filter(({ name }) => context.stateOf(name).failed === undefined);
    this.isLinear =
      this.running.length > 1 &&
      (play.strategy === 'linear' ||
        // Both decide after every task whether the hosts go on.
        play.anyErrorsFatal ||
        play.maxFailPercentage !== undefined ||
        context.confirmTask !== undefined);
    const names = this.running.map(({ name }) => name);
    // In check mode hosts take turns, so that a plan always has the same order.
    this.lockstep = new Lockstep(names, context.mode === 'plan' ? 1 : forks, () => this.#gathered());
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
    if (this.#variables === undefined || (this.#isOutdated && !this.isLinear)) this.#refresh();
    return this.#variables as BatchVariables;
  }

  remove(host: string): void {
    this.#removed.add(host);
    this.#isOutdated = true;
  }

  publish({ vars, defaults }: RoleVariables): void {
    const known = this.#published;
    this.#published = { vars: { ...known.vars, ...vars }, defaults: { ...known.defaults, ...defaults } };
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
    this.context.checked.isPresumed = this.context.checked.hasLeft;
    if (this.#isOutdated) this.#refresh();
  }

  #refresh(): void {
    this.#isOutdated = false;
    this.#variables = {
      play: playVariables(this.context, this.play, this.hosts, this.#removed),
      published: this.#published,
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

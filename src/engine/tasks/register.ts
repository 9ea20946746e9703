import { asDict, isDict } from '../../core/dict.ts';
import { hostNamed, type Variables } from '../fleet.ts';
import type { Task } from '../play.ts';
import { asData } from './as-data.ts';
import { type HostState, type RunContext, type TaskResult, variablesChanged } from './run-context.ts';

/** Stores the registered results and facts of a host for its later tasks. */
export class Registered {
  private readonly state: HostState;
  readonly #delegates = new WeakMap<TaskResult, string>();

  constructor(
    private readonly context: RunContext,
    private readonly host: string,
  ) {
    this.state = context.stateOf(host);
  }

  /** Marks the result as pending until the change is made, which never happens in check mode. */
  expect(task: Task): void {
    this.context.checked.hasDoubts = true;
    for (const name of namesSetBy(task)) this.state.awaited.add(name);
  }

  /**
   * Takes over what another host has got from a `run_once` task.
   * @param result `undefined` if it is pending
   */
  adopt(task: Task, result: TaskResult | undefined, from: HostState): void {
    for (const name of namesSetBy(task)) if (from.presumed.has(name)) this.state.presumed.add(name);
    if (result === undefined) {
      this.expect(task);
      return;
    }
    this.set(task, result);
    if (task.delegateFacts === true && task.delegateTo !== undefined) return;
    const items = task.loop === undefined ? [result] : ((result.results ?? []) as readonly TaskResult[]);
    for (const item of items) this.#takeFactsOn(this.host, task, item);
  }

  isExpected({ register }: Task): boolean {
    return register !== undefined && this.state.awaited.has(register);
  }

  arrived({ register }: Task): void {
    if (register !== undefined) this.state.awaited.delete(register);
  }

  /** Registers a result, and takes the facts that a step sets (`set_fact`, `setup`) into the host's variables. */
  keep(task: Task, result: TaskResult, scope: Variables): TaskResult {
    if (!this.isExpected(task)) this.set(task, result);
    this.takeFacts(task, result, scope);
    return result;
  }

  set({ register }: Task, result: TaskResult): void {
    if (register === undefined) return;
    this.state.variables[register] = asData(result);
    variablesChanged(this.context, this.host);
  }

  /** Keeps the delegate of a result for `delegate_facts`: the template of `delegate_to` may yield another host next time. */
  cameFrom(delegate: string, result: TaskResult): void {
    this.#delegates.set(result, delegate);
  }

  /** @returns whether the result had facts */
  takeFacts(task: Task, result: TaskResult, scope: Variables): boolean {
    if (!isDict(result.ansible_facts)) return false;
    const host =
      task.delegateFacts === true && task.delegateTo !== undefined
        ? (this.#delegates.get(result) ?? String(scope.template(task.delegateTo, task.where)))
        : this.host;
    this.#takeFactsOn(hostNamed(this.context.fleet, host)?.name ?? host, task, result);
    return true;
  }

  #takeFactsOn(
    host: string,
    task: Task,
    { ansible_facts: facts, _ansible_facts_cacheable: isCacheable }: TaskResult,
  ): void {
    if (!isDict(facts)) return;
    const state = this.context.stateOf(host);
    // Only values from a variables file are templates. All others came from a host, or are already rendered.
    const factsAre = task.step.module?.result?.factsAre;
    if (factsAre === 'included') Object.assign(state.included, facts);
    else if (factsAre === 'variables') Object.assign(state.variables, asData(facts));
    else state.facts = withStepFacts(state.facts, asData(facts));
    if (isCacheable === true) {
      const known = state.facts.ansible_facts as object | undefined;
      state.facts = { ...state.facts, ...asData(facts), ansible_facts: { ...known, ...asData(facts) } };
    }
    variablesChanged(this.context, host);
  }
}

/** The variables that a task sets, as far as its text tells. */
export function namesSetBy({ register, step, args }: Task): readonly string[] {
  return [
    ...(register === undefined ? [] : [register]),
    ...(step.module?.result?.names?.(asDict(args)) ?? []),
  ];
}

/** The facts of a step are variables, and entries of `ansible_facts` without their prefix. As in Ansible, `ansible_local` keeps it. */
function withStepFacts(known: HostState['facts'], facts: object): HostState['facts'] {
  const { ansible_facts: whole, ...variables } = facts as HostState['facts'];
  const entries = Object.entries(variables).map(([name, value]) => [
    name === 'ansible_local' ? name : name.replace(/^ansible_/, ''),
    value,
  ]);
  const merged = {
    ...(known.ansible_facts as object),
    ...((whole as object) ?? Object.fromEntries(entries)),
  };
  return { ...known, ...variables, ansible_facts: merged };
}

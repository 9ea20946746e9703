import type { DynamicInclude, RoleUse, Task } from '../play.ts';

type Leaf = Task | DynamicInclude;

/**
 * Which roles have run on a host in a play. As in Ansible, a role has run once the host has reached its end, and at least one of its
 * own tasks was not skipped.
 */
export class RoleProgress {
  /** Counts the tasks of the host that were not skipped. */
  #count = 0;
  readonly #numbers = new Map<Leaf, number>();
  /** By identity: the number of the role's first task. */
  readonly #begun = new Map<symbol, number>();
  /** By identity: the number of the last task before the role's end. */
  readonly #completed = new Map<symbol, number>();
  /** After `meta: end_role`, until the host has left that role. */
  #ended: RoleUse | undefined;

  /** Whether the host passes over a task or include without a word. A role that a repeated role imports decides for itself. */
  omits({ role }: Leaf): boolean {
    if (role === undefined) return false;
    return this.#ended !== undefined || (!role.allowsDuplicates && this.#completed.has(role.identity));
  }

  /** Records a task or include whose conditions are true. */
  ran(entry: Leaf): void {
    const role = entry.role ?? entry.handlerOf;
    this.#count += 1;
    this.#numbers.set(writtenOf(entry), this.#count);
    if (role !== undefined && !this.#begun.has(role.identity)) this.#begun.set(role.identity, this.#count);
  }

  /** `meta: end_role` */
  end({ role }: Task): void {
    this.#ended = role;
  }

  /** The host has reached the end of a role. */
  complete(role: RoleUse): void {
    if (this.#ended === role) this.#ended = undefined;
    if (this.#begun.has(role.identity) && !this.#completed.has(role.identity))
      this.#completed.set(role.identity, this.#count);
  }

  /** A queued task fails when the host is already further on. The tasks and the ends of roles after it have not happened. */
  failed(entry: Leaf | undefined): void {
    this.#ended = undefined;
    const number = entry && this.#numbers.get(writtenOf(entry));
    if (number === undefined) return;
    for (const [identity, first] of this.#begun) if (first > number) this.#begun.delete(identity);
    for (const [identity, last] of this.#completed) if (last >= number) this.#completed.delete(identity);
  }
}

function writtenOf(entry: Leaf): Leaf {
  return entry.kind === 'task' ? (entry.unrendered ?? entry) : entry;
}

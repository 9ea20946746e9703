import { type FleetError, usageError } from '../../core/errors.ts';
import type { Variables } from '../fleet.ts';
import type { Handler, Task } from '../play.ts';
import { handlerUnknown } from './error-codes.ts';
import type { HandlerScope, HandlerTable } from './handler-table.ts';
import type { Position } from './position.ts';
import { hiddenText } from './report.ts';

/** The notifications of a host. The values of its maps tell whether only presumed tasks have notified: see `CheckMode`. */
export class Handlers {
  /** Resolved at the next flush: until then an included role may bring another handler of that name. */
  readonly #notifications = new Map<string, boolean>();
  readonly #notified = new Map<Handler, boolean>();
  #isRunning = false;

  /** @param table shared by the hosts of the batch */
  constructor(
    private readonly table: HandlerTable,
    private readonly scopeOf: HandlerScope,
  ) {}

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /**
   * The error for the first notification of a task that has no handler.
   * @throws FleetError if a template in `notify` fails
   */
  unknownIn(task: Task, scope: Variables): FleetError | undefined {
    const name = notificationsOf(task, scope).find((one) => this.table.find(one, this.scopeOf).length === 0);
    if (name === undefined) return undefined;
    const shown = task.noLog ? { name: hiddenText, known: [] } : { name, known: this.table.notifications() };
    return usageError({ ...handlerUnknown(shown), where: task.where });
  }

  notify(task: Task, scope: Variables, isPresumed: boolean): void {
    for (const name of notificationsOf(task, scope)) {
      if (this.#isRunning) this.#resolve(name, isPresumed);
      else mark(this.#notifications, name, isPresumed);
    }
  }

  forget(): void {
    this.#notifications.clear();
    this.#notified.clear();
  }

  #resolve(name: string, isPresumed: boolean): void {
    for (const handler of this.table.find(name, this.scopeOf)) mark(this.#notified, handler, isPresumed);
  }

  /** Goes through the handlers once. As in Ansible, one that is notified by itself or a later one waits for the next flush. */
  async run(
    at: Position,
    runHandler: (handler: Handler, position: Position, isPresumed: boolean) => Promise<void>,
    flush: () => Promise<void>,
  ): Promise<void> {
    await flush();
    for (const [name, isPresumed] of this.#notifications) this.#resolve(name, isPresumed);
    this.#notifications.clear();
    this.#isRunning = true;
    try {
      for (const [index, handler] of this.table.all.entries()) {
        const isPresumed = this.#notified.get(handler) === true;
        if (!this.#notified.delete(handler)) continue;
        await runHandler(this.table.named(handler), at.inner(index), isPresumed);
        // If it fails, the later ones must still be notified: a `rescue` or `force_handlers` lets them run.
        await flush();
      }
    } finally {
      this.#isRunning = false;
    }
  }
}

function notificationsOf({ notify, where }: Task, scope: Variables): readonly string[] {
  return notify
    .flatMap((written) => (written.includes('{') ? (scope.template(written, where) ?? []) : written))
    .map(String);
}

function mark<Key>(marks: Map<Key, boolean>, key: Key, isPresumed: boolean): void {
  marks.set(key, isPresumed && marks.get(key) !== false);
}

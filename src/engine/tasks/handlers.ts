import { isDeepStrictEqual } from 'node:util';
import type { Variables } from '../fleet.ts';
import type { Handler, Task } from '../play.ts';
import type { Position } from './position.ts';
import { templatedName } from './prepare.ts';

/** Which handlers were notified on a host. */
export class Handlers {
  /** The value tells whether only presumed tasks have notified the handler: see `CheckMode`. */
  readonly #notified = new Map<Handler, boolean>();

  /** @param all shared by the hosts of the batch */
  constructor(
    private readonly all: Handler[],
    private readonly scopeOf: (handler: Handler) => Variables,
  ) {}

  /** Adds the handlers of an included role, unless an earlier include of it has. */
  add(handlers: readonly Handler[]): void {
    const isKnown = ({ name, where }: Handler): boolean =>
      this.all.some((known) => known.name === name && isDeepStrictEqual(known.where, where));
    this.all.push(...handlers.filter((handler) => !isKnown(handler)));
  }

  notify(task: Task, scope: Variables, isPresumed: boolean): void {
    const names = task.notify.flatMap((written) =>
      written.includes('{') ? (scope.template(written, task.where) ?? []) : written,
    );
    for (const name of names.map(String)) {
      for (const handler of this.all)
        if (handler.listen.includes(name) || this.#nameOf(handler) === name)
          this.#notified.set(handler, isPresumed && this.#notified.get(handler) !== false);
    }
  }

  forget(): void {
    this.#notified.clear();
  }

  #nameOf(handler: Handler): string {
    return handler.name.includes('{') ? templatedName(handler, this.scopeOf(handler)) : handler.name;
  }

  /** Runs the notified handlers in the order in which they are written, then those that they notified themselves. */
  async run(
    at: Position,
    runHandler: (handler: Handler, position: Position, isPresumed: boolean) => Promise<void>,
    flush: () => Promise<void>,
  ): Promise<void> {
    await flush();
    // The number of passes is limited because two handlers may notify each other.
    for (let passes = 0; this.#notified.size > 0 && passes <= this.all.length; passes += 1) {
      for (const [index, handler] of this.all.entries()) {
        const isPresumed = this.#notified.get(handler) === true;
        if (!this.#notified.delete(handler)) continue;
        await runHandler(handler, at.inner(passes).inner(index), isPresumed);
        // If it fails, the later ones must still be notified: a `rescue` or `force_handlers` lets them run.
        await flush();
      }
    }
  }
}

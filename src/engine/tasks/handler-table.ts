import { orElse } from '../../core/or-else.ts';
import type { Variables } from '../fleet.ts';
import type { Handler } from '../play.ts';

/** The variables with which the name of a handler is rendered. */
export type HandlerScope = (handler: Handler) => Variables;

/** The handlers of a batch, and which of them a notification means. */
export class HandlerTable {
  /** In the order in which they run. */
  readonly #handlers: Handler[] = [];
  /** In the order in which Ansible searches: the last block first, and each block from its beginning. */
  #searched: readonly Handler[] = [];
  /** As in Ansible, a name keeps the first value that its template yields. */
  readonly #names = new Map<Handler, string>();

  /** @param scopeOf without the variables of any host */
  constructor(
    handlers: readonly Handler[],
    private readonly scopeOf: HandlerScope,
  ) {
    this.add(handlers);
  }

  /** Handlers are only appended, so an index means the same handler on all hosts. */
  get all(): readonly Handler[] {
    return this.#handlers;
  }

  add(handlers: readonly Handler[]): void {
    const blocks: Handler[][] = [];
    for (const handler of handlers) {
      if (handler.beginsBlock === true || blocks.length === 0) blocks.unshift([]);
      blocks[0]?.push(handler);
      this.#handlers.push(handler);
    }
    this.#searched = [...blocks.flat(), ...this.#searched];
  }

  /**
   * One handler of that name, and all that listen to it. Of listeners with one name only one counts.
   * @param onHost Unlike in Ansible, names are also rendered with the variables of the host before a notification counts as unknown
   */
  find(notification: string, onHost: HandlerScope): readonly Handler[] {
    const named = (nameOf: (handler: Handler) => string | undefined): readonly Handler[] => {
      const found = this.#searched.find((one) => withRole(one, nameOf(one)).includes(notification));
      return found === undefined ? [] : [found];
    };
    const found = [...named((handler) => this.#nameOf(handler)), ...this.#listeners(notification)];
    return found.length > 0 ? found : named((handler) => renderedName(handler, onHost));
  }

  /** Every notification that has a handler. */
  notifications(): readonly string[] {
    const names = this.#handlers.flatMap((one) => [this.#nameOf(one) ?? '', ...(one.listen ?? [])]);
    return [...new Set(names)].filter((name) => name !== '');
  }

  /** A handler with the name by which it was found. Text that came from a variable must not be rendered again. */
  named(handler: Handler): Handler {
    const name = this.#names.get(handler);
    if (name === undefined || name.includes('{')) return handler;
    const shown = withRole(handler, name)[1] ?? name;
    return handler.kind === 'task'
      ? { origin: handler, ...handler, name: shown }
      : { ...handler, name: shown };
  }

  #listeners(topic: string): readonly Handler[] {
    const names = new Set<string>();
    return this.#searched.filter((handler) => {
      if (handler.listen?.some((one) => withRole(handler, one).includes(topic)) !== true) return false;
      const name = this.#nameOf(handler) ?? writtenName(handler);
      return name === '' || (!names.has(name) && names.add(name) !== undefined);
    });
  }

  #nameOf(handler: Handler): string | undefined {
    const written = writtenName(handler);
    if (!written.includes('{')) return written;
    const name = this.#names.get(handler) ?? renderedName(handler, this.scopeOf);
    if (name !== undefined) this.#names.set(handler, name);
    return name;
  }
}

/** Without the role; empty if it has none. */
export function writtenName({ declared, name }: Handler): string {
  return declared?.name ?? name;
}

/** A name or topic of a handler, alone and after each name of its role. */
export function withRole({ roleNames = [] }: Handler, name: string | undefined): readonly string[] {
  return name === undefined || name === '' ? [] : [name, ...roleNames.map((role) => `${role} : ${name}`)];
}

/** `undefined` if its template fails. */
function renderedName(handler: Handler, scopeOf: HandlerScope): string | undefined {
  const written = writtenName(handler);
  if (!written.includes('{')) return written;
  return orElse(() => String(scopeOf(handler).template(written, handler.where)), undefined);
}

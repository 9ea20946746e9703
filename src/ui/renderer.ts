import type { EventKind, StampedEvent } from '../engine/event.ts';

export type StampedEventOf<Kind extends EventKind> = Extract<StampedEvent, { readonly kind: Kind }>;

/** A handler for each kind of event. Because the type is mapped, a missing kind does not compile. */
export type EventHandlers<Result = void> = {
  readonly [Kind in EventKind]: (event: StampedEventOf<Kind>) => Result;
};

const nothing = (): void => {};

/** No-op handlers for renderers that show only results. A new kind of event must be added here or in each renderer. */
export const ignoredProgress = {
  'run-started': nothing,
  'host-connected': nothing,
  'host-lost': nothing,
  'look-finished': nothing,
  'play-started': nothing,
  'batch-started': nothing,
  'stages-planned': nothing,
  'waves-planned': nothing,
  'wave-started': nothing,
  'wave-waiting': nothing,
  'wave-paused': nothing,
  'task-started': nothing,
  'task-waiting': nothing,
  'wait-ended': nothing,
  'task-progress': nothing,
  interrupted: nothing,
  'host-failed': nothing,
  'run-failed': nothing,
} satisfies Partial<EventHandlers>;

export interface RunDisplay {
  /** The command prints the plan once it is complete; until then only progress and errors are shown. */
  readonly planOnly?: boolean;
  /** Prints each danger when it starts, because no plan was shown. */
  readonly announces?: boolean;
}

/** Shows a run from its events alone. */
export interface Renderer {
  handle(event: StampedEvent): void;
  /** Resolves when all events are on the screen. */
  end(): Promise<void>;
  /** Shows that Ctrl-C was pressed. Without it, the command prints a line instead. */
  stopping?(): void;
  /** Prints text that belongs to no event, such as a warning. Only needed by renderers that redraw the screen. */
  print?(text: string): void;
  /** Pauses the display during a prompt. Only needed by renderers that redraw the screen. */
  aside?<Answer>(ask: () => Promise<Answer>): Promise<Answer>;
}

/** A stream, or its replacement in a test. */
export interface Sink {
  write(text: string): unknown;
}

/** Calls the handler for the event's kind. */
export function dispatch<Result>(handlers: EventHandlers<Result>, event: StampedEvent): Result {
  // TypeScript cannot see that the handler and the event have the same kind.
  const handler = handlers[event.kind] as (event: StampedEvent) => Result;
  return handler(event);
}

export function taskKey(event: { host: string; task: string; item?: string }): string {
  return JSON.stringify([event.host, event.task, event.item]);
}

/** The key of a wait: that of its task, or of the condition for the next wave. */
export function waitKey({
  host,
  task,
  item,
  what = '',
}: {
  host: string;
  task?: string;
  item?: string;
  what?: string;
}): string {
  return taskKey({ host, task: task ?? what, item });
}

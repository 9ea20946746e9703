import { oncePer } from '../core/once-per.ts';
import type { StampedEvent } from '../engine/event.ts';
import { countPlan } from '../engine/events/plan-counts.ts';
import { type ExitCode, exit } from './exit-codes.ts';

interface WatchedCommand {
  readonly command: { readonly name: string };
  readonly settings: { readonly check: boolean; readonly output: string };
}

interface Notes {
  note(text: string): void;
}

/** Knows whether a command has begun to change anything, and ends one that stops before that by saying so. */
class ChangeWatch {
  #isWatching = false;
  #hasChanged = false;
  #isReported = false;

  constructor(private readonly console: Notes) {}

  /** The inventory is loaded, and an operation that may change something begins. */
  begin({ command, settings }: WatchedCommand): void {
    this.#isWatching = command.name !== 'plan' && !settings.check && settings.output === 'text';
  }

  get hasChanged(): boolean {
    return this.#hasChanged;
  }

  readonly onChange = (): void => {
    this.#hasChanged = true;
  };

  /** The last line of a failed plan without changes says that nothing was changed. */
  planShown(plan: readonly StampedEvent[]): void {
    const { toChange, undecided, failed } = countPlan(plan);
    this.#isReported ||= failed > 0 && toChange + undecided === 0;
  }

  /** An upgrade may ask again after it has changed a server. */
  declined(): void {
    this.console.note(this.#hasChanged ? 'Nothing more was changed.' : 'Nothing was changed.');
    this.#isReported = true;
  }

  /** Called after the errors of the command were printed. */
  end(code: ExitCode): void {
    if (this.#isWatching && code !== exit.ok && !this.#hasChanged && !this.#isReported)
      this.console.note('Stopped: nothing was changed.');
  }
}

/** The watch of the command that writes to this console. */
export const changeWatchOf: (console: Notes) => ChangeWatch = oncePer(
  (console: Notes) => new ChangeWatch(console),
);

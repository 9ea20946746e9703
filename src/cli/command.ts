import type { Console } from './console.ts';
import type { ExitCode } from './exit-codes.ts';
import type { Flag, FlagGroup, OwnFlags } from './flags.ts';
import type { Settings } from './settings.ts';

/** A command as data: parsing, help, completion and the reference page are generated from it. Its code is in `commandLoaders`. */
export interface Command {
  readonly name: string;
  /** The first line of the help: one sentence without a full stop. */
  readonly summary: string;
  /** Shown by `fleet help NAME`. */
  readonly details?: string;
  readonly arguments: readonly Argument[];
  /** The words after `--`, if the command takes any. */
  readonly trailing?: Argument;
  readonly groups: readonly FlagGroup[];
  /** In addition to the flags of its groups. */
  readonly flags: readonly Flag[];
  readonly examples: readonly string[];
  /** Values of `--output` that it accepts besides `text` and `json`. */
  readonly formats?: readonly string[];
  readonly hidden?: true;
}

export type CatalogueEntry = Omit<Command, 'arguments' | 'flags'> &
  Partial<Pick<Command, 'arguments' | 'flags'>>;

export interface Argument {
  /** `<file>` is required, `[pattern]` is optional. */
  readonly name: string;
  readonly description: string;
  readonly completes?: 'file' | 'folder' | 'pattern' | 'command' | 'step' | 'variable' | readonly string[];
}

/** The parsed command line. */
export interface Invocation {
  readonly command: Pick<Command, 'name' | 'groups'>;
  readonly arguments: readonly string[];
  /** The words after `--`; `undefined` without a `--`. */
  readonly trailing: readonly string[] | undefined;
  readonly settings: Settings;
  /** The shared flags by key, as they were typed: without defaults and the environment. */
  readonly typed: Readonly<Record<string, unknown>>;
  /** The flags that are specific to the command. */
  readonly flags: OwnFlags;
  readonly console: Console;
}

export type RunCommand = (invocation: Invocation) => Promise<ExitCode>;

/** A command that needs no settings, such as `help`: see `runFastPath`. */
export type StandaloneCommand = (
  asked: Pick<Invocation, 'arguments' | 'trailing'> & {
    readonly console: Pick<Console, 'outPalette' | 'result'>;
  },
) => Promise<ExitCode>;

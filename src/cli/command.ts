import type { Console } from './console.ts';
import type { ExitCode } from './exit-codes.ts';
import type { Flag, FlagGroup, OwnFlags } from './flags.ts';
import type { Settings } from './settings.ts';

/** A command or a subcommand as data: parsing, help, completion and the reference page are generated from it. */
export interface Command {
  /** The words after `fleet`: `up`, `snapshot get`. The code of a command is in `commandLoaders`. */
  readonly name: string;
  /** The first line of the help: one sentence without a full stop, which fits a line of the overview. */
  readonly summary: string;
  /** Shown by `fleet help NAME`. */
  readonly details?: string;
  readonly arguments: readonly Argument[];
  /** The words after `--`, if the command takes any. */
  readonly trailing?: Argument;
  readonly groups: readonly FlagGroup[];
  /** In addition to the flags of its groups. One with the name of a shared flag replaces that flag in the help. */
  readonly flags: readonly Flag[];
  /** Long names of the flags that the help lists first, in this order. */
  readonly usual: readonly string[];
  /** Long names of flags in its groups that it refuses or ignores. Help and completion leave them out. */
  readonly without?: readonly string[];
  /** One or two. */
  readonly examples: readonly Example[];
  /** Values of `--output` that it accepts besides `text` and `json`. */
  readonly formats?: readonly ('markdown' | 'line')[];
  /** Chosen by its first argument. */
  readonly subcommands: readonly Command[];
  readonly hidden?: true;
}

export type Example = readonly [purpose: string, commandLine: string];

type Lists = 'arguments' | 'flags' | 'usual';

export interface CatalogueEntry extends Omit<Command, Lists | 'subcommands'>, Partial<Pick<Command, Lists>> {
  /** Their names are single words here. */
  readonly subcommands?: readonly CatalogueEntry[];
}

export interface Argument {
  /** `<file>` is required, `[pattern]` is optional. */
  readonly name: string;
  readonly description: string;
  readonly completes?:
    | 'file'
    | 'folder'
    | 'pattern'
    | 'command'
    | 'subcommand'
    | 'step'
    | 'variable'
    | readonly string[];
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

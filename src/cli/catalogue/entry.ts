import type { Flag, FlagGroup } from '../flags.ts';

/** A command or a subcommand as data: parsing, help, completion and the reference page are generated from it. */
export interface CatalogueEntry<FlagName extends string = string> {
  /** One word. The code of a command is in `commandLoaders`. */
  readonly name: string;
  /** The first line of the help: one sentence without a full stop, which fits a line of the overview. */
  readonly summary: string;
  /** Shown by `fleet help NAME`. */
  readonly details?: string;
  readonly arguments?: readonly Argument[];
  /** The words after `--`, if the command takes any. */
  readonly trailing?: Argument;
  readonly groups: readonly FlagGroup[];
  /** In addition to the flags of its groups. One with the name of a shared flag replaces that flag in the help. */
  readonly flags?: readonly Flag[];
  /** Long names of the flags that the help lists first, in this order. */
  readonly usual?: readonly FlagName[];
  /** Long names of flags in its groups that it refuses or ignores. Help and completion leave them out. */
  readonly without?: readonly FlagName[];
  /** One or two. */
  readonly examples: readonly Example[];
  /** Values of `--output` that it accepts besides `text` and `json`. */
  readonly formats?: readonly ('markdown' | 'line')[];
  /** Chosen by its first argument. */
  readonly subcommands?: readonly CatalogueEntry<FlagName>[];
  readonly hidden?: true;
}

type Example = readonly [purpose: string, commandLine: string];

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

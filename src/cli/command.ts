import type { SharedLogins } from '../ssh/shared-logins.ts';
import type { SharedFlagKey } from './catalogue/entries.ts';
import type { CatalogueEntry } from './catalogue/entry.ts';
import type { Console } from './console.ts';
import type { ExitCode } from './exit-codes.ts';
import type { FlagValues, OwnFlags } from './flag-values.ts';
import type { Settings } from './settings.ts';

type Lists = 'arguments' | 'flags' | 'usual';

/** An entry of the catalogue with its defaults filled in. */
export interface Command extends Omit<CatalogueEntry, Lists>, Required<Pick<CatalogueEntry, Lists>> {
  /** The words after `fleet`: `up`, `snapshot get`. */
  readonly name: string;
  readonly subcommands: readonly Command[];
}

/** The parsed command line. */
export interface Invocation {
  readonly command: Pick<Command, 'name' | 'groups'>;
  readonly arguments: readonly string[];
  /** The words after `--`; `undefined` without a `--`. */
  readonly trailing: readonly string[] | undefined;
  readonly settings: Settings;
  /** The shared flags by key, as they were typed: without defaults and the environment. */
  readonly typed: FlagValues<SharedFlagKey>;
  /** The flags that are specific to the command. */
  readonly flags: OwnFlags;
  readonly console: Console;
  /** Filled by `loginsOf`, so that a command such as `help` loads no code for SSH. */
  readonly logins: { shared?: SharedLogins };
}

export type RunCommand = (invocation: Invocation) => Promise<ExitCode>;

/** A command that needs no settings, such as `help`: see `runFastPath`. */
export type StandaloneCommand = (
  asked: Pick<Invocation, 'arguments' | 'trailing'> & {
    readonly console: Pick<Console, 'asIs' | 'outPalette' | 'result'>;
  },
) => Promise<ExitCode>;

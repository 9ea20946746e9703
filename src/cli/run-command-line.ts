import { flagNeedsAll } from '../core/error-codes.ts';
import { asFleetErrors, usageError } from '../core/errors.ts';
import { Interrupted } from '../k3s/operation/context.ts';
import type { SharedFlagName } from './catalogue/entries.ts';
import { changeWatchOf } from './change-watch.ts';
import type { Invocation } from './command.ts';
import { findSubcommand } from './commands.ts';
import { commentOnErrors, type ReportErrors, refuseLabel } from './comment.ts';
import { Console } from './console.ts';
import { workingDirectoryGone } from './error-codes.ts';
import { type ExitCode, exit, exitCodeOf } from './exit-codes.ts';
import { keyOfName } from './flags.ts';
import { commandText } from './help-text.ts';
import { commandLoaders } from './load-command.ts';
import { parseCommandLine } from './parse.ts';
import { type Settings, settingsFrom } from './settings.ts';

/** The console of the running command, which can mask its secrets. */
let current: Console | undefined;

/** Runs any command and reports its errors. */
export async function runCommandLine(argv: readonly string[]): Promise<ExitCode> {
  // Warnings from Node and libraries are meant for fleet's developers, not for its users.
  if (!wantsDebug(argv)) process.removeAllListeners('warning');
  for (const kind of ['uncaughtException', 'unhandledRejection'] as const) process.on(kind, exitOnBug);
  let settings: Pick<Settings, 'color' | 'quiet' | 'debug'> = {
    color: 'auto',
    quiet: false,
    debug: wantsDebug(argv),
  };
  let console = new Console(settings, process);
  let reportInComment: ReportErrors = async () => {};
  const ended = (code: ExitCode): ExitCode => {
    changeWatchOf(console).end(code);
    return code;
  };
  const logins: Invocation['logins'] = {};
  try {
    requireWorkingDirectory();
    const parsed = parseCommandLine(argv);
    const all = settingsFrom(parsed.shared, process.env);
    settings = all;
    console = new Console(all, process);
    current = console;
    reportInComment = commentOnErrors(parsed, all, console);
    if (parsed.wantsHelp && parsed.command.name !== 'help') {
      const shown = findSubcommand(parsed.command, parsed.arguments[0]) ?? parsed.command;
      console.result(commandText(shown, console.outPalette));
      return exit.ok;
    }
    refuseLabel(parsed);
    if (parsed.warning !== undefined) console.warn(parsed.warning);
    const run = await commandLoaders[parsed.command.name]?.();
    if (run === undefined) throw new Error(`the command ${parsed.command.name} has no code`);
    const invocation = {
      command: parsed.command,
      arguments: parsed.arguments,
      trailing: parsed.trailing,
      flags: parsed.own,
      settings: all,
      typed: parsed.shared,
      console,
      logins,
    };
    if (!all.all && parsed.command.name !== 'worker') refuseWithoutAll(parsed.shared);
    if (!all.all && all.since !== undefined) {
      const { isTouched } = await import('./since.ts');
      if (!(await isTouched(invocation, all.since))) return exit.ok;
    }
    return ended(await run(invocation));
  } catch (thrown) {
    if (thrown instanceof Interrupted) return ended(exit.interrupted);
    const errors = asFleetErrors(thrown);
    console.errors(errors);
    await reportInComment(errors);
    if (settings.debug) process.stderr.write(`${console.stack(thrown)}\n`);
    return ended(exitCodeOf(errors));
  } finally {
    await logins.shared?.close();
  }
}

const flagsOfAll: readonly SharedFlagName[] = ['from-start', 'waves', 'queue', 'queue-timeout'];

/** @throws FleetError for flags that apply only with --all */
function refuseWithoutAll(typed: Invocation['typed']): void {
  const given = flagsOfAll.find((name) => typed[keyOfName(name)]);
  if (given !== undefined) throw usageError(flagNeedsAll({ flag: `--${given}` }));
}

/** @throws FleetError if the current directory was deleted, because every relative path would fail with a misleading error */
function requireWorkingDirectory(): void {
  try {
    process.cwd();
  } catch (cause) {
    throw usageError({ ...workingDirectoryGone(), cause });
  }
}

/** Reports an uncaught error in one line, or with its stack if FLEET_DEBUG is set. */
function exitOnBug(thrown: unknown): void {
  const console = current ?? new Console({ color: 'auto', quiet: false }, process);
  console.errors(asFleetErrors(thrown));
  if (wantsDebug(process.argv)) process.stderr.write(`${console.stack(thrown)}\n`);
  process.exit(exit.defect);
}

function wantsDebug(argv: readonly string[]): boolean {
  return argv.includes('--debug') || !['', '0'].includes(process.env.FLEET_DEBUG ?? '');
}

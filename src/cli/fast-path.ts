import { createPalette, wantsColor } from '../ui/color.ts';
import type { StandaloneCommand } from './command.ts';
import type { ExitCode } from './exit-codes.ts';

/**
 * Fast path for help and completion, which shells call at every Tab. It does not load the command-line parser, YAML or the
 * redactor.
 * @returns undefined for all other command lines, which `runCommandLine` handles
 */
export async function runFastPath(argv: readonly string[]): Promise<ExitCode | undefined> {
  const { stdout, env } = process;
  const print = (text: string): void => void stdout.write(`${text}\n`);
  const console: Parameters<StandaloneCommand>[0]['console'] = {
    outPalette: createPalette(wantsColor({ choice: 'auto', env, isTerminal: stdout.isTTY === true })),
    result: print,
    asIs: print,
  };
  const [first = '--help', second, ...more] = argv;
  if (first === '__complete' && second === '--') {
    const { complete } = await import('./commands/complete.ts');
    return complete({ arguments: [], trailing: more, console });
  }
  const names = helpNames(first, second);
  if (more.length > 0) return undefined;
  if (first === 'completion' && second !== undefined && !second.startsWith('-')) {
    const { completion } = await import('./commands/completion.ts');
    return completion({ arguments: [second], trailing: undefined, console });
  }
  if (names === undefined) return undefined;
  const { help } = await import('./commands/help.ts');
  return help({ arguments: names, trailing: undefined, console });
}

/** The arguments of `fleet help` for `help`, `help up`, `--help` or `up --help`; otherwise undefined. */
function helpNames(first: string, second: string | undefined): readonly string[] | undefined {
  const isFlag = (word: string | undefined): boolean => word === '--help' || word === '-h';
  if (second === undefined) return isFlag(first) || first === 'help' ? [] : undefined;
  if (first === 'help') return second.startsWith('-') ? undefined : [second];
  return isFlag(second) && !first.startsWith('-') ? [first] : undefined;
}

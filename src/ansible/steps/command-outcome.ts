import { hasExpansions } from '../../core/path-parts.ts';
import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import { type DangerSubject, dangerSubject } from '../../engine/danger.ts';
import { type Change, change, type Refuse, refuse, type Unchanged, unchanged } from '../../engine/step.ts';
import type { Answer } from '../../ssh/connection.ts';
import { expansionScript } from '../facts/expanded-path.ts';
import { flag, text } from './arguments.ts';
import {
  exists,
  type GuardArgs,
  guardArguments,
  matchingGuard,
  type ObservedGuard,
} from './command-guards.ts';
import type { Result } from './file-result.ts';
import { run } from './run-action.ts';

/** The arguments that `command` and `shell` share. */
export const commandArguments = {
  chdir: text('The directory to run in. `~` and variables are expanded.'),
  ...guardArguments,
  stdin: text('Text for the standard input.'),
  stdin_add_newline: flag('Appends a newline to stdin. Default true.'),
  strip_empty_ends: flag('Removes line breaks at the end of the output. Default true.'),
};

type Command = string | readonly string[];

/** The plan if `creates` or `removes` make a command unnecessary; `undefined` if it must run. */
export function planSkippedCommand(
  observed: ObservedGuard,
  args: GuardArgs,
  command: Command,
): Unchanged | Refuse | undefined {
  const guard = matchingGuard(observed, args);
  if (guard === undefined) return undefined;
  if (observed.chdir !== undefined && !exists(observed.chdir, true))
    return refuse(`the chdir directory ${args.chdir} does not exist`, 'Create it first, or correct chdir.');
  const reason = `${guard.path} ${guard.state}`;
  return unchanged(reason, {
    ...notStarted,
    ...outputResult({ code: 0, stdout: `skipped, since ${reason}`, stderr: '' }),
    cmd: command,
    msg: `Did not run command since '${guard.path}' ${guard.state}`,
  });
}

const notStarted: Result = { start: null, end: null, delta: null };

/** A change that runs a script on every run, with unknown effects. */
export function runAlways<Observed>(
  what: string,
  script: ShellScript,
  command: Command,
  args: GuardArgs & { readonly strip_empty_ends?: boolean } = {},
): Change<Observed> {
  return change('commands run every time', [run(`run ${what}`, script, commandSubject(what))], {
    imperative: true,
    // With a guard it is known that the command would run, so `check_mode: true` does not skip it.
    ...(args.creates || args.removes ? { after: {} } : {}),
    touches: 'everything',
    result: ([answer], times) => ({
      cmd: command,
      ...commandResult(answer, args.strip_empty_ends !== false, times),
    }),
  });
}

/** @param shown the command with its secrets masked */
export function commandSubject(shown: string): DangerSubject {
  return dangerSubject('command', shown);
}

interface Times {
  readonly start: Date;
  readonly end: Date;
}

/** The scripts' error message when the command cannot start. The number is the errno, which Ansible reports as `rc`. */
const startError = /^cannot (change to the directory|run) .*(?: of chdir|\(errno \d+\))\n$/;

function commandResult(answer: Answer | undefined, stripEnds: boolean, times: Times | undefined): Result {
  const { code, stdout, stderr } = answer ?? { code: 0, stdout: '', stderr: '' };
  const [, failedTo] = (code !== 0 && startError.exec(stderr)) || [];
  if (failedTo !== undefined) {
    const rc = failedTo === 'run' ? code : null;
    return {
      ...notStarted,
      ...outputResult({ code, stdout: '', stderr: '' }),
      changed: false,
      rc,
      msg: stderr.trim(),
    };
  }
  const strip = (stream: string): string => (stripEnds ? stream.replace(/(?<![\r\n])[\r\n]+$/, '') : stream);
  return {
    ...outputResult({ code, stdout: strip(stdout), stderr: strip(withoutEval(stderr)) }),
    ...(times === undefined ? notStarted : timesResult(times)),
    msg: code === 0 ? '' : 'non-zero return code',
  };
}

/** Scripts run through `eval` to keep them out of argv. dash then prefixes errors with `eval:`; Ansible shows `/bin/sh`. */
function withoutEval(stderr: string): string {
  return stderr.replace(/^sh: (\d+): eval: /gm, '/bin/sh: $1: ');
}

/** The exit status and the output of a program under Ansible's names. */
export function outputResult({ code, stdout, stderr }: Answer): Result {
  return {
    rc: code,
    stdout,
    stdout_lines: pythonSplitLines(stdout),
    stderr,
    stderr_lines: pythonSplitLines(stderr),
  };
}

/** Like Python's `splitlines`. */
function pythonSplitLines(stream: string): readonly string[] {
  const all = stream.split(/\r\n|[\n\r\v\f\x1c-\x1e\x85\u2028\u2029]/);
  return all.at(-1) === '' ? all.slice(0, -1) : all;
}

/** In UTC and Python's format: `2024-01-31 12:00:00.123000` and `0:00:01.500000`. */
function timesResult({ start, end }: Times): Result {
  const format = (date: Date): string => date.toISOString().replace('T', ' ').replace('Z', '000');
  const delta = new Date(Math.max(0, end.getTime() - start.getTime()));
  return { start: format(start), end: format(end), delta: format(delta).replace(/^\S+ 0?/, '') };
}

/** Runs a program with `exec`. With `expands`, `~` and variables in the arguments are expanded first. */
export function execScript(words: readonly string[], expands: boolean): ShellScript {
  const setWords =
    expands && words.some(hasExpansions)
      ? [
          sh`set --`,
          ...words.map((word) =>
            hasExpansions(word)
              ? lines(expansionScript(word, true), sh`set -- "$@" "$p"`)
              : sh`set -- "$@" ${word}`,
          ),
        ]
      : [sh`set -- ${words}`];
  // The shell's exit codes 126 and 127 are ambiguous: the program could return them too.
  return lines(
    ...setWords,
    raw(`fleet_errno=2
fleet_try() { if [ -f "$1" ] && [ -x "$1" ]; then fleet_errno=0; elif [ -e "$1" ] && [ "$fleet_errno" = 2 ]; then fleet_errno=13; fi; }
case $1 in
  */*) fleet_try "$1" ;;
  *) IFS=:; for fleet_directory in $PATH; do fleet_try "\${fleet_directory:-.}/$1"; [ "$fleet_errno" != 0 ] || break; done ;;
esac
case $fleet_errno in
  0) exec "$@" ;;
  2) printf 'cannot run %s: No such file or directory (errno 2)\\n' "$1" >&2 ;;
  *) printf 'cannot run %s: Permission denied (errno 13)\\n' "$1" >&2 ;;
esac
exit "$fleet_errno"`),
  );
}

/** A user-supplied script, run by `executable`. */
export function shellScript(script: string, executable = '/bin/sh'): ShellScript {
  if (executable === '/bin/sh' || executable === '') return raw(script);
  // The script may contain a secret, and any user can see a `-c` argument, so it is passed as a file.
  return sh`t=$(mktemp) || exit 1\ntrap 'rm -f "$t"' EXIT\nprintf %s ${script} >"$t"\n${executable} "$t"`;
}

/** Applies `chdir` and `stdin` to a script. The input never appears on a command line. */
export function withChdirAndStdin(
  script: ShellScript,
  {
    chdir,
    stdin,
    stdin_add_newline,
  }: { readonly chdir?: string; readonly stdin?: string; readonly stdin_add_newline?: boolean },
): ShellScript {
  const inDirectory = chdir ? lines(chdirScript(chdir), script) : script;
  if (!stdin) return inDirectory;
  return sh`printf %s ${`${stdin}${stdin_add_newline === false ? '' : '\n'}`} | (\n${inDirectory}\n)`;
}

function chdirScript(chdir: string): ShellScript {
  const directory = hasExpansions(chdir) ? sh`"$(${expansionScript(chdir)}\nprintf %s "$p")"` : sh`${chdir}`;
  const message = `cannot change to the directory ${chdir} of chdir`;
  return sh`CDPATH= cd -P -- ${directory} 2>/dev/null || { printf '%s\\n' ${message} >&2; exit 1; }`;
}

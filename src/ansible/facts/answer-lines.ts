import type { Answer } from '../../ssh/connection.ts';

/** The lines that start with `word`, without that prefix: `/var/log/pods` from `path /var/log/pods`. */
export function linesOf(stdout: string, word: string): readonly string[] {
  return stdout
    .split('\n')
    .flatMap((line) => (line.startsWith(`${word} `) ? [line.slice(word.length + 1)] : []));
}

/** `Name=value` lines, in order. A name may occur more than once. */
export function assignmentsOf(stdout: string): readonly (readonly [name: string, value: string])[] {
  return [...stdout.matchAll(/^(\w+)=(.*)$/gm)].map(([, name = '', value = '']) => [name, value]);
}

/** The text after a leading `=` line, or `undefined` without that line. The marker distinguishes empty from missing. */
export function markedText({ stdout, exactStdout = stdout }: Answer): string | undefined {
  return stdout.startsWith('=\n') ? exactStdout.slice(2) : undefined;
}

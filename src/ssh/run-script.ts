import { constants } from 'node:os';
import { pipeline } from 'node:stream/promises';
import type { ShellScript } from '../core/shell.ts';
import type { ChannelEnd, ChannelOpener } from './channel.ts';
import type { Answer, RunOptions } from './connection.ts';
import { connectionLost, OUTPUT_LIMIT_BYTES, outputTooLarge } from './errors.ts';
import { killTreeScript } from './kill-tree.ts';
import { startProgram } from './program.ts';
import { KILL_DEADLINE_MS, type SuperviseOptions, supervise } from './supervise.ts';

/**
 * Runs one script on a separate channel. The script travels as the first line of stdin (its newlines escaped for `printf %b`), never in
 * argv, which every user of the host can read; the shell's `read` takes exactly that line and leaves the rest to the script.
 */
export async function runScript(
  opener: ChannelOpener,
  script: ShellScript,
  options: RunOptions,
  { kill }: Pick<SuperviseOptions, 'kill'> = { kill: killThrough(opener, options.become) },
): Promise<Answer> {
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  let bytes = 0;
  let end: ChannelEnd = {};
  await supervise(
    opener,
    { ...options, kill },
    (finish) => {
      const keep = (into: Buffer[], chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > OUTPUT_LIMIT_BYTES) finish(outputTooLarge(opener.host));
        else into.push(chunk);
      };
      return startProgram(opener, {
        become: options.become,
        body: 'IFS= read -r s && eval "$(printf %b "$s")"',
        onStdout: options.onStdout ?? ((chunk) => keep(stdout, chunk)),
        onStderr: (chunk) => keep(stderr, chunk),
      });
    },
    async (program, finish) => {
      program.ended.then((how) => {
        end = how;
        finish(how.lost && connectionLost(opener.host, how.lost));
      });
      program.stdin.write(`${oneLine(script.text)}\n`);
      await feed(program.stdin, options.stdin);
    },
  );
  return {
    stdout: Buffer.concat(stdout).toString('utf8'),
    stderr: Buffer.concat(stderr).toString('utf8'),
    // Shells report a death by signal as 128 plus its number.
    code: end.code ?? 128 + (constants.signals[end.signal as NodeJS.Signals] ?? 0),
  };
}

/** Kills a process on the host, with its children, by a script on another channel. */
export function killThrough(opener: ChannelOpener, become: RunOptions['become']): SuperviseOptions['kill'] {
  return (pid) => runScript(opener, killTreeScript(pid), { deadlineMs: KILL_DEADLINE_MS, become }, {});
}

/** @throws the error of a broken source. A script may end without reading all of its stdin; that is not an error. */
async function feed(
  stdin: NodeJS.WritableStream & { destroyed?: boolean },
  source: RunOptions['stdin'],
): Promise<void> {
  if (source === undefined || typeof source === 'string' || source instanceof Uint8Array) {
    stdin.end(source ?? '');
    return;
  }
  let sourceError: Error | undefined;
  let hasScriptEnded = false;
  // `pipeline` passes the end of stdin on to the source, as an error.
  for (const event of ['close', 'error'])
    stdin.once(event, () => {
      hasScriptEnded = true;
    });
  source.once('error', (error: Error) => {
    if (!hasScriptEnded) sourceError = error;
  });
  try {
    await pipeline(source, stdin);
  } catch {
    if (sourceError !== undefined) throw sourceError;
  }
}

/** The script as one line, which `printf %b` converts back. */
export function oneLine(script: string): string {
  return script.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

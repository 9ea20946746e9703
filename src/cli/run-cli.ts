import { FleetError } from '../core/errors.ts';
import { whyFailed } from '../core/system-failure.ts';
import { type ExitCode, exit } from './exit-codes.ts';
import { runFastPath } from './fast-path.ts';

/** Runs one command line and ends the process with its exit code. Only a second Ctrl-C ends it elsewhere. */
export async function runCli(argv: readonly string[]): Promise<void> {
  // A closed pipe (`fleet inventory --list | head`) must not stop a run that changes hosts.
  let unwritten: Error | undefined;
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE' && error.code !== 'ERR_STREAM_DESTROYED') unwritten ??= error;
    });
  }
  const code = await runForExitCode(argv);
  await Promise.all([drained(process.stdout), drained(process.stderr)]);
  process.exit(unwritten === undefined ? code : await endWithoutOutput(unwritten));
}

async function runForExitCode(argv: readonly string[]): Promise<ExitCode> {
  try {
    const code = await runFastPath(argv);
    if (code !== undefined) return code;
  } catch {
    // Nothing was printed yet. `runCommandLine` hits the same error and reports it.
  }
  const { runCommandLine } = await import('./run-command-line.ts');
  return runCommandLine(argv);
}

/** A full disk does not stop a run either (`fleet status > FILE`), but the output is incomplete, which must not go unnoticed. */
async function endWithoutOutput(cause: Error): Promise<ExitCode> {
  const { outputLost } = await import('./error-codes.ts');
  const error = new FleetError({ ...outputLost({ reason: whyFailed(cause) }), cause });
  const { Console } = await import('./console.ts');
  new Console({ color: 'auto', quiet: false }, process).errors([error]);
  return exit.failed;
}

/** Waits for buffered output, because pipes are written asynchronously. */
function drained(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((resolve) => {
    if (stream.destroyed || !stream.writable) resolve();
    else stream.write('', () => resolve());
  });
}

/** Runs command lines of the built fleet one after the other in this process. `reused-process.ts` sends them. */
import { readdirSync } from 'node:fs';

export const commandLoopFlag = '--command-loop';

/** Ends the output of a command on stdout and on stderr. Its exit code and a newline follow. */
export const endMarker = '\0end of command ';

/** How long the connections and timers of a finished command may take to close. */
const closeWithinMs = 1_000;

/**
 * @param dist the directory of the build
 * @param onEnd is called while `process.argv` still has the command
 */
export async function commandLoop(dist: URL, onEnd: (code: number) => void): Promise<void> {
  const chunks = new URL('chunks/', dist);
  const chunk = readdirSync(chunks).find((name) => name.startsWith('run-command-line-'));
  if (chunk === undefined) throw new Error(`${chunks} has no chunk of src/cli/run-command-line.ts`);
  const { runCommandLine }: typeof import('../../src/cli/run-command-line.ts') = await import(
    new URL(chunk, chunks).href
  );
  process.on('message', async (argv: string[]) => {
    process.argv.splice(2, process.argv.length, ...argv);
    const code = await runCommandLine(argv);
    onEnd(code);
    await untilIdle(() => process.exit(code));
    // Each command adds its own.
    process.removeAllListeners('uncaughtException').removeAllListeners('unhandledRejection');
    for (const stream of [process.stdout, process.stderr]) stream.write(`${endMarker}${code}\n`);
  });
}

/** Waits until the event loop is empty, so that nothing of one command runs during the next. */
async function untilIdle(onTimeout: () => void): Promise<void> {
  await Promise.all(
    [process.stdout, process.stderr].map((stream) => new Promise((resolve) => stream.write('', resolve))),
  );
  const deadline = setTimeout(onTimeout, closeWithinMs).unref();
  process.channel?.unref();
  await new Promise((resolve) => process.once('beforeExit', resolve));
  process.channel?.ref();
  clearTimeout(deadline);
}

/** What tests start in place of `fleet.js`: the same command, which ends if it dials an address that no test made. */
import { appendFileSync, readlinkSync, writeSync } from 'node:fs';
import { guardDials } from '../fleet/dial-guard.ts';
import { commandLoop, commandLoopFlag } from './command-loop.ts';

/** Set by build-command.ts. */
declare const TESTS: {
  readonly dialLog: string;
  /** For untested-commands.ts. */
  readonly commandLog: string | undefined;
  readonly networkNamespace: string | undefined;
};

// In a network namespace that a test made, every address is the test's.
if (TESTS.networkNamespace === undefined || readlinkSync('/proc/self/ns/net') === TESTS.networkNamespace) {
  guardDials((address) => {
    const line = `fleet ${process.argv.slice(2).join(' ')} dialed ${address}, which no test made\n`;
    writeSync(2, line);
    appendFileSync(TESTS.dialLog, line);
    process.exit(99);
  });
}

function logSuccess(code: number): void {
  const args = process.argv.slice(2);
  const isOnlyLook = args.some((arg) => /^(?:--help|-h|--check|--list-\w+)$/.test(arg));
  if (TESTS.commandLog === undefined || code !== 0 || isOnlyLook) return;
  try {
    appendFileSync(TESTS.commandLog, `${args.slice(0, 2).join(' ')}\n`);
  } catch {
    // Some tests run fleet as another user, or with a limit on the size of files.
  }
}

if (process.argv[2] === commandLoopFlag) await commandLoop(new URL('.', import.meta.url), logSuccess);
else {
  process.on('exit', logSuccess);
  await import(new URL('fleet.js', import.meta.url).href);
}

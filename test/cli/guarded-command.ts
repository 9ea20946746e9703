/** What tests start in place of `fleet.js`: the same command, which ends if it dials an address that no test made. */
import { appendFileSync, readlinkSync, writeSync } from 'node:fs';
import { guardDials } from '../fleet/dial-guard.ts';
import { commandLoop, commandLoopFlag } from './command-loop.ts';

/** Set by build-command.ts. */
declare const TESTS: {
  readonly dialLog: string;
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

if (process.argv[2] === commandLoopFlag) await commandLoop(new URL('.', import.meta.url));
else await import(new URL('fleet.js', import.meta.url).href);

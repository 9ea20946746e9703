import { removeTemporaryFiles } from '../core/remove-at-exit.ts';
import { exit } from './exit-codes.ts';

// A closed terminal (SIGHUP), a cancelled CI job (SIGTERM) and Windows' Ctrl-Break count as Ctrl-C.
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGBREAK'] as const;
const SHOW_CURSOR = '\u001b[?25h';

/**
 * Handles Ctrl-C during a run: each press calls the next of `steps`, and the press after the last one exits immediately.
 * @returns a function that removes the handlers
 */
export function listenForInterrupts(...steps: readonly (() => void)[]): () => void {
  let pressed = 0;
  const onSignal = (): void => {
    const step = steps[pressed];
    pressed += 1;
    if (step !== undefined) {
      step();
      return;
    }
    // The live view hides the cursor, and no cleanup runs after this.
    if (process.stderr.isTTY === true) process.stderr.write(`${SHOW_CURSOR}\n`);
    removeTemporaryFiles();
    process.exit(exit.interrupted);
  };
  for (const name of signals) process.on(name, onSignal);
  return () => {
    for (const name of signals) process.off(name, onSignal);
  };
}

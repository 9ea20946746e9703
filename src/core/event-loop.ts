import { setImmediate as nextTurn } from 'node:timers/promises';

const LONGEST_BUSY_MS = 200;

let lastTurnAt = performance.now();

/** Tasks that need no host, such as `set_fact`, never wait for I/O. Signals and keepalives are handled only between turns of the event loop. */
export function isTurnDue(): boolean {
  return performance.now() - lastTurnAt > LONGEST_BUSY_MS;
}

export async function turnEventLoop(): Promise<void> {
  await nextTurn();
  lastTurnAt = performance.now();
}

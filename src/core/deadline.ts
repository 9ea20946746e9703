import { suspendedFromMs } from './awake-clock.ts';

/** A timer with a longer delay fires at once. */
const longestMs = 2 ** 31 - 1;

/**
 * Calls `onMissed` after `ms`, unless the returned function is called first.
 *
 * Node runs due timers before it reads sockets and pipes. If this process was busy for longer than `ms`, a plain timer would therefore fire
 * although the answer arrived in time. Here pending input is read first. A deadline that passed while the process was suspended starts
 * again, because the other side may be waiting for this one.
 */
export function startDeadline(ms: number, onMissed: () => void): () => void {
  let afterInput: NodeJS.Immediate | undefined;
  let startedAt = performance.now();
  const timer = setTimeout(
    () => {
      const lateMs = performance.now() - startedAt - ms;
      startedAt = performance.now();
      if (lateMs > suspendedFromMs) timer.refresh();
      else afterInput = setImmediate(onMissed);
    },
    Math.min(ms, longestMs),
  );
  return () => {
    clearTimeout(timer);
    clearImmediate(afterInput);
  };
}

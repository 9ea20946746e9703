const tickMs = 1_000;
/** No work blocks the event loop for so long: a timer that is later than this shows that the process was suspended. */
export const suspendedFromMs = 10_000;

let lastTickAt: number | undefined;
let suspendedMs = 0;

/**
 * A clock for deadlines, in ms. It leaves out the time in which the process was suspended, by a closed lid or Ctrl-Z: a host has not been
 * slow if nobody has asked it.
 */
export function awakeMs(): number {
  if (lastTickAt === undefined) setInterval(awakeMs, tickMs).unref();
  const now = Date.now();
  const passedMs = now - (lastTickAt ?? now);
  // Negative if the system's clock was set back.
  if (passedMs > suspendedFromMs || passedMs < 0) suspendedMs += passedMs;
  lastTickAt = now;
  return now - suspendedMs;
}

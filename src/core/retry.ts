/**
 * Repeats `attempt` until it succeeds. Both functions get the number of earlier failures.
 * @param delayAfter returns the delay before the next attempt in ms, or throws to give up
 * @param pause waits for a delay
 */
export async function retry<Result>(
  attempt: (retries: number) => Promise<Result>,
  delayAfter: (error: unknown, retries: number) => number | Promise<number>,
  pause: (delayMs: number) => Promise<unknown> = (delayMs) =>
    new Promise((resolve) => setTimeout(resolve, delayMs)),
): Promise<Result> {
  for (let retries = 0; ; retries += 1) {
    try {
      return await attempt(retries);
    } catch (error) {
      const delayMs = await delayAfter(error, retries);
      if (delayMs > 0) await pause(delayMs);
    }
  }
}

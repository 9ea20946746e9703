/**
 * Calls `onMissed` after `ms`, unless the returned function is called first.
 *
 * Node runs due timers before it reads sockets and pipes. If this process was busy for longer than `ms`, a plain timer would therefore fire
 * although the answer arrived in time. Here pending input is read first.
 */
export function startDeadline(ms: number, onMissed: () => void): () => void {
  let afterInput: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    afterInput = setImmediate(onMissed);
  }, ms);
  return () => {
    clearTimeout(timer);
    clearImmediate(afterInput);
  };
}

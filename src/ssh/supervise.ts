import { startDeadline } from '../core/deadline.ts';
import { deferred } from '../core/deferred.ts';
import { FleetError } from '../core/errors.ts';
import { scaled } from '../core/timeout-factor.ts';
import type { ChannelOpener } from './channel.ts';
import type { RunOptions } from './connection.ts';
import { commandTimedOut } from './error-codes.ts';
import { commandAborted } from './errors.ts';
import type { Program } from './program.ts';

/** How long killing a program on the host may take before its connection is abandoned. */
export const KILL_DEADLINE_MS = 10_000;

/** Ends the wait, without an error if the work succeeded. Only the first call counts. */
export type Finish = (error?: Error) => void;

export interface SuperviseOptions extends Pick<RunOptions, 'deadlineMs' | 'signal'> {
  /** Kills a process on the host, with its children. Absent for the kill script itself. */
  readonly kill?: (pid: number) => Promise<unknown>;
}

/**
 * Sends work to a program on a host and waits until it is finished, its deadline has passed, or it is aborted. Work that does not
 * end by itself is killed on the host, with everything it started.
 * @param start returns the program, which may still be starting
 * @param begin sends the work; called when the program takes input
 * @throws the error that ended the work.
 */
export async function supervise(
  opener: ChannelOpener,
  options: SuperviseOptions,
  start: (finish: Finish) => Promise<Program>,
  begin: (program: Program, finish: Finish) => unknown,
): Promise<void> {
  const { host } = opener;
  const { signal } = options;
  const deadlineMs = scaled(options.deadlineMs);
  if (signal?.aborted === true) throw commandAborted(host);
  let isOver = false;
  const { promise: outcome, resolve } = deferred<Error | undefined>();
  const finish: Finish = (error) => {
    isOver = true;
    resolve(error);
  };
  const cancelDeadline = startDeadline(deadlineMs, () =>
    finish(new FleetError({ ...commandTimedOut({ host, deadlineMs }), host })),
  );
  const onAbort = () => finish(commandAborted(host));
  signal?.addEventListener('abort', onAbort, { once: true });

  const starting = start(finish);
  starting
    .then(async (program) => {
      program.started.catch(finish);
      if (program.waitsForPassword) await program.started;
      // After the deadline nothing may run any more.
      if (!isOver) await begin(program, finish);
    })
    .catch(finish);
  const error = await outcome;
  cancelDeadline();
  signal?.removeEventListener('abort', onAbort);
  if (error === undefined) return;
  await end(starting, options);
  throw error;
}

async function end(starting: Promise<Program>, { kill }: SuperviseOptions): Promise<void> {
  const program = await ifSettled(starting);
  if (program === undefined) {
    closeOnceOpen(starting);
    return;
  }
  const isRunning = (await ifSettled(program.ended)) === undefined;
  if (isRunning && kill !== undefined) {
    try {
      const pid = await within(scaled(KILL_DEADLINE_MS), program.started);
      await kill(pid);
    } catch {
      // The caller gets the first error. A lost connection is reported at its next use.
    }
  }
  program.close();
}

/** Does not wait, because the channel is not open yet and may never open. */
export function closeOnceOpen(starting: Promise<Program>): void {
  starting.then(
    (program) => program.close(),
    () => {},
  );
}

/** The value of a promise that is already resolved; otherwise `undefined`. */
export function ifSettled<T>(promise: Promise<T>): Promise<T | undefined> {
  return Promise.race([promise, undefined]).catch(() => undefined);
}

function within<T>(ms: number, promise: Promise<T>): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const cancelDeadline = startDeadline(ms, () => reject(new Error('too late')));
    promise.then(resolve, reject).finally(cancelDeadline);
  });
}

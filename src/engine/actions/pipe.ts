import { PassThrough } from 'node:stream';
import { FleetError } from '../../core/errors.ts';
import { writeChunk } from '../../core/write-chunk.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { Pipe } from '../action.ts';
import { commandExited } from '../error-codes.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { interrupted } from '../hosts/interruption.ts';
import type { Fence, SendFenced } from '../locks/fence.ts';
import { slowestBytesPerMs, throttledProgress } from '../transfer/upload.ts';

type End = Pick<HostSession, 'host' | 'runBeside'>;

interface Piping {
  readonly sessionOf: (host: string) => End;
  readonly to: End;
  /** Excludes the time for the data. */
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
  /** Also for the host that reads, where a script hangs if its connection is cut: the next run finds and ends it. */
  readonly fencedOn: (host: string) => SendFenced;
  readonly onProgress: (doneBytes: number) => void;
}

/** The reader pauses when this much waits for the writer. */
const bufferBytes = 1024 * 1024;

export function pipeDeadlineMs({ sizeBytes }: Pipe, deadlineMs: number): number {
  return deadlineMs + Math.floor(sizeBytes / slowestBytesPerMs / 60_000) * 60_000;
}

/** @throws FleetError of the host whose script has failed first; INTERRUPTED as soon as the signal fires */
export async function pipeBetween(pipe: Pipe, piping: Piping): Promise<void> {
  try {
    requireSuccess(
      pipe,
      piping.to,
      await piping.fencedOn(piping.to.host)((fence) => attempt(pipe, piping, fence)),
    );
  } catch (error) {
    throw piping.signal.aborted ? interrupted() : error;
  }
  if (pipe.showsProgress) piping.onProgress(pipe.sizeBytes);
}

/** @returns the result of the writer @throws the error of the reader, unless the writer has failed before */
async function attempt(pipe: Pipe, piping: Piping, fence: Fence): Promise<Answer> {
  const { to, signal } = piping;
  const deadlineMs = pipeDeadlineMs(pipe, piping.deadlineMs);
  const buffer = new PassThrough({ highWaterMark: bufferBytes });
  const writerEnded = new AbortController();
  const report = throttledProgress(pipe.sizeBytes, piping.onProgress);
  let doneBytes = 0;
  const onStdout = (chunk: Buffer): Promise<unknown> | undefined => {
    doneBytes += chunk.length;
    // The size is an estimate.
    if (pipe.showsProgress) report(Math.max(0, Math.min(doneBytes, pipe.sizeBytes - 1)));
    return buffer.destroyed ? undefined : writeChunk(buffer, chunk);
  };
  let readerError: unknown;
  const read = async (): Promise<void> => {
    if ('host' in pipe.from) {
      const { host, script } = pipe.from;
      const from = piping.sessionOf(host);
      const options = { deadlineMs, onStdout, signal: writerEnded.signal };
      const answer = await piping.fencedOn(host)((own) =>
        from.runBeside(own.around(script, { restartsAs: `${host} reads to ${pipe.what}` }), options),
      );
      return requireSuccess(pipe, from, answer);
    }
    for await (const chunk of pipe.from.read()) {
      if (writerEnded.signal.aborted) return;
      await onStdout(chunk);
    }
  };
  const reading = read()
    .catch((error: unknown) => {
      if (!writerEnded.signal.aborted) readerError = error;
    })
    .finally(() => buffer.end());
  try {
    const script = fence.around(pipe.to.script, { restartsAs: `${to.host} ${pipe.what}` });
    const written = await to.runBeside(script, { deadlineMs, stdin: buffer, signal });
    // tar ends at the last block of an archive, before the exit status of the reader is known.
    if (written.code === 0) {
      buffer.destroy();
      await reading;
    }
    if (readerError !== undefined) throw readerError;
    return written;
  } finally {
    writerEnded.abort();
    buffer.destroy();
    await reading;
  }
}

function requireSuccess({ what }: Pipe, { host }: End, { code, stderr }: Answer): void {
  if (code !== 0)
    throw new FleetError({ ...commandExited({ what, status: code, output: stderr.trim() }), host });
}

import { on } from 'node:events';
import { Worker } from 'node:worker_threads';
import { type AgeJob, type FromThread, inBatches } from './messages.ts';

/** Used buffers are freed only when the young generation is full. */
const resourceLimits = { maxYoungGenerationSizeMb: 2 };

/**
 * Encrypts or decrypts on another thread, no faster than the result is read. The library is plain JavaScript, and takes more time than SSH
 * and the disk together.
 * @throws the error of `chunks`, or that of the library
 */
export async function* throughAge(job: AgeJob, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  const { bundledScript } = await import('./bundled-script.ts');
  const worker = new Worker(bundledScript(), {
    eval: true,
    workerData: job,
    execArgv: [],
    env: {},
    resourceLimits,
  });
  // One that follows the end of the loop would end the process.
  worker.on('error', () => {});
  const batches = inBatches(chunks);
  const failed = new AbortController();
  // Not awaited, so that results go on while the input stalls. A generator answers in the order of the calls.
  const feed = (): Promise<void> =>
    batches.next().then(
      ({ value }) => worker.postMessage(value ?? null, value && [value.buffer]),
      (error: unknown) => failed.abort(error),
    );
  try {
    for await (const [message] of on(worker, 'message', { signal: failed.signal }) as AsyncIterable<
      [FromThread]
    >) {
      if (message === 'end') break;
      if (message === 'more') void feed();
      else yield Buffer.from(message.buffer, 0, message.length);
    }
  } catch (error) {
    throw failed.signal.reason ?? error;
  } finally {
    batches.return(undefined).catch(() => {});
    await worker.terminate();
  }
  // After its error the input looks ended, and the thread finishes a short file.
  failed.signal.throwIfAborted();
}

import { on } from 'node:events';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { Decrypter } from 'age-encryption';
import { encrypterFor } from './encrypter.ts';
import { type AgeJob, type FromThread, inBatches } from './messages.ts';

/** The thread of `throughAge`. An error ends it, and reaches the main thread as its event. */

const port = parentPort as MessagePort;
const say = (message: FromThread): void => port.postMessage(message);

/** So that one is ready while the main thread is busy. */
const batchesAhead = 8;

async function* input(): AsyncGenerator<Uint8Array> {
  for (let asked = 0; asked < batchesAhead; asked += 1) say('more');
  for await (const [batch] of on(port, 'message')) {
    if (batch === null) return;
    say('more');
    yield batch;
  }
}

function transformed(job: AgeJob): Promise<ReadableStream<Uint8Array>> {
  const stream = ReadableStream.from(input());
  if (!('fileKey' in job)) return encrypterFor(job).encrypt(stream);
  const decrypter = new Decrypter();
  decrypter.addIdentity({ unwrapFileKey: () => job.fileKey });
  return decrypter.decrypt(stream);
}

async function run(): Promise<void> {
  for await (const batch of inBatches(await transformed(workerData))) port.postMessage(batch, [batch.buffer]);
  say('end');
}

void run();

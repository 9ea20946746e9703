import type { Writable } from 'node:stream';

/** Resolves when the stream takes more, or is closed. Its errors are left to its reader. */
export async function writeChunk(stream: Writable, chunk: Buffer): Promise<void> {
  if (stream.write(chunk) || !stream.writableNeedDrain) return;
  await new Promise<void>((resolve) => {
    const done = (): void => {
      stream.off('drain', done).off('close', done);
      resolve();
    };
    stream.on('drain', done).on('close', done);
  });
}

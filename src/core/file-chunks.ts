import { createReadStream } from 'node:fs';

/**
 * The bytes of a file, for a reader that may begin later or never. The file is opened by the first read: a stream opens it at
 * once, and ends the process if that fails while nobody listens.
 */
export async function* fileChunks(path: string, chunkBytes?: number): AsyncGenerator<Buffer> {
  yield* createReadStream(path, { highWaterMark: chunkBytes });
}

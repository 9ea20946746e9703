import type { IncomingMessage } from 'node:http';
import type { Transform } from 'node:stream';
import { createBrotliDecompress, createUnzip } from 'node:zlib';
import { codeOf, WebError } from './web-failure.ts';

/** Where a body belongs in its file, in bytes. */
interface Extent {
  /** Infinite if a partial response does not say. */
  readonly start: number;
  /** Of the whole file. */
  readonly total: number | undefined;
}

export function extentOf({ statusCode, headers }: IncomingMessage): Extent {
  const [, start = Number.POSITIVE_INFINITY, total] =
    statusCode === 206
      ? (/^bytes[ =](\d+)-\d+\/(\d+)?/i.exec(headers['content-range'] ?? '') ?? [])
      : ['', 0, headers['content-length']];
  return { start: Number(start), total: total === undefined ? undefined : Number(total) };
}

/** Whether only the end of the connection ends the body. Then a body that was broken off looks like a whole one. */
export function isOpenEnded({ headers }: IncomingMessage): boolean {
  return headers['content-length'] === undefined && headers['transfer-encoding'] === undefined;
}

/**
 * The body as it was sent, up to the last byte before a failure.
 * @param from the first byte that was requested
 */
export async function* bodyOf(response: IncomingMessage, from = 0): AsyncGenerator<Buffer> {
  const { start, total } = extentOf(response);
  let at = start;
  const truncated = (): WebError =>
    new WebError(`it ended after ${at}${total === undefined ? '' : ` of ${total}`} bytes`, {
      isTransient: true,
    });
  if (start > from) {
    release(response);
    throw new WebError('it sent a range that was not requested');
  }
  try {
    for await (const chunk of response) {
      at += chunk.length;
      yield chunk;
    }
  } catch (error) {
    // The iterator leaves out what was buffered at the failure.
    for (let chunk = response.read(); chunk !== null; chunk = response.read()) {
      at += chunk.length;
      yield chunk;
    }
    throw codeOf(error) === 'ECONNRESET' && !isOpenEnded(response) ? truncated() : error;
  }
  if (total !== undefined && at < total) throw truncated();
}

/** Gives up the rest of a body, which may never end. The connection is kept if all of it has arrived. */
export function release(response: IncomingMessage): void {
  if (response.complete) response.resume();
  else response.destroy();
}

/** For the `content-encoding` of a response: some servers compress although fleet asks them not to. */
export function decoderOf({ headers }: IncomingMessage): Transform | undefined {
  const encoding = headers['content-encoding'] ?? '';
  if (/^(?:(?:x-)?gzip|deflate)$/i.test(encoding)) return createUnzip();
  return /^br$/i.test(encoding) ? createBrotliDecompress() : undefined;
}

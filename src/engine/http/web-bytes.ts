import type { IncomingMessage } from 'node:http';
import { FleetError } from '../../core/errors.ts';
import { downloadTooLarge } from './error-codes.ts';
import { bodyOf, decoderOf } from './web-body.ts';
import { WebError } from './web-failure.ts';
import { shownAddress } from './web-retry.ts';

const gzipMagic = Buffer.from([0x1f, 0x8b]);

/** The content of a response, in memory. @throws FleetError DOWNLOAD_TOO_LARGE */
export async function bytesOf(response: IncomingMessage, url: string, largestBytes: number): Promise<Buffer> {
  const collect = async (body: AsyncIterable<Buffer>): Promise<Buffer> => {
    const chunks: Buffer[] = [];
    let size = 0;
    for await (const chunk of body) {
      size += chunk.length;
      if (size > largestBytes)
        throw new FleetError(downloadTooLarge({ url: shownAddress(url), largestBytes }));
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  };
  const sent = await collect(bodyOf(response));
  const decoder = decoderOf(response);
  if (decoder === undefined) return sent;
  const decoded = await collect(decoder.end(sent)).catch((error: unknown) => {
    if (error instanceof FleetError) throw error;
    throw new WebError(`its ${response.headers['content-encoding']} encoding is damaged`, {
      isTransient: true,
    });
  });
  // Some servers declare the compression of a .gz file as its encoding.
  const isOwnCompression = /\.t?gz$/.test(new URL(url).pathname) && !decoded.subarray(0, 2).equals(gzipMagic);
  return isOwnCompression ? sent : decoded;
}

import { Readable } from 'node:stream';
import { constants, createGunzip } from 'node:zlib';
import { streamProgram } from '../local-program.ts';
import { findProgram } from '../local-system.ts';
import { slowHostAdvice } from '../timeout-factor.ts';
import { decodedZstd, isZstd, type ZstdBlock, zstdBlocks } from './zstd.ts';

const decompressTimeoutMs = 10 * 60_000;
/** The limit of `zstd -d`. */
const defaultZstdWindowBytes = 128 * 1024 * 1024;
/** fzstd moves its whole window after every block. Above this size the program is faster, if it is installed. */
const largestFastWindowBytes = 1024 * 1024;

export type Compression = 'gzip' | 'zstd' | 'xz' | 'bzip2' | 'lz4';

const magics: readonly (readonly [Compression, Buffer])[] = [
  ['gzip', Buffer.from([0x1f, 0x8b])],
  ['xz', Buffer.from([0xfd, 0x37, 0x7a, 0x58, 0x5a, 0])],
  ['bzip2', Buffer.from('BZh')],
  ['lz4', Buffer.from([0x04, 0x22, 0x4d, 0x18])],
];
const longestMagicBytes = 6;

/** The file may be intact: the program for its compression is missing or did not finish. */
export class DecompressorError extends Error {}

/** Detects the format by its magic bytes. */
export function compressionOf(head: Buffer): Compression | undefined {
  if (isZstd(head)) return 'zstd';
  return magics.find(([, magic]) => magic.equals(head.subarray(0, magic.length)))?.[0];
}

/** Decompresses a file, detecting the format by its magic bytes. Other files are returned unchanged. @throws Error if it is damaged */
export async function* unpacked(
  packed: Buffer | AsyncIterable<Uint8Array>,
  largestZstdWindowBytes = defaultZstdWindowBytes,
): AsyncGenerator<Uint8Array> {
  const source = (packed instanceof Uint8Array ? slices(packed) : packed)[Symbol.asyncIterator]();
  try {
    const { head, whole } = await withHead(source, longestMagicBytes);
    const compression = compressionOf(head);
    if (compression === undefined) yield* whole;
    else if (compression === 'gzip') yield* gunzipped(whole);
    else if (compression === 'zstd') yield* unpackedZstd(zstdBlocks(whole, largestZstdWindowBytes));
    // No decoder in Node or in a maintained library.
    else yield* unpackedBy(compression, whole);
  } finally {
    await source.return?.();
  }
}

/** At least `length` bytes of a stream, unless it is shorter, and the stream with these bytes. */
export async function withHead(
  source: AsyncIterator<Uint8Array>,
  length: number,
): Promise<{ readonly head: Buffer; readonly whole: AsyncIterable<Uint8Array> }> {
  let head: Buffer = Buffer.alloc(0);
  while (head.length < length) {
    const next = await source.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  return { head, whole: joined(head, source) };
}

async function* slices(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  const size = 256 * 1024;
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function* joined<Item>(head: Item, rest: AsyncIterator<Item>): AsyncGenerator<Item> {
  yield head;
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
}

async function* gunzipped(packed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const source = Readable.from(packed, { objectMode: false });
  const gunzip = createGunzip({ chunkSize: 256 * 1024 });
  source.on('error', (error) => gunzip.destroy(error));
  try {
    yield* source.pipe(gunzip) as AsyncIterable<Uint8Array>;
  } catch (error) {
    if (source.errored === error) throw error;
    const { errno, message } = error as NodeJS.ErrnoException;
    throw new Error(
      errno === constants.Z_BUF_ERROR ? 'it is truncated' : `its gzip data is damaged (${message})`,
    );
  } finally {
    source.destroy();
  }
}

async function* unpackedZstd(blocks: AsyncGenerator<ZstdBlock>): AsyncGenerator<Uint8Array> {
  const first = await blocks.next();
  if (first.done === true) return;
  const all = joined(first.value, blocks);
  const isSlow = first.value.frame.windowBytes > largestFastWindowBytes;
  if (isSlow && (await findProgram('zstd')) !== undefined) yield* unpackedBy('zstd', bytesOf(all));
  else yield* decodedZstd(all);
}

async function* bytesOf(blocks: AsyncIterable<ZstdBlock>): AsyncGenerator<Uint8Array> {
  for await (const { bytes } of blocks) yield bytes;
}

async function* unpackedBy(program: string, packed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let inputError: unknown;
  async function* input(): AsyncGenerator<Uint8Array> {
    const source = packed[Symbol.asyncIterator]();
    const noted = (error: unknown): never => {
      inputError = error;
      throw error;
    };
    for (let next = await source.next().catch(noted); !next.done; next = await source.next().catch(noted))
      yield next.value;
  }
  const { stderr, failure } = yield* streamProgram(program, ['-dc'], {
    input: input(),
    timeoutMs: decompressTimeoutMs,
  });
  // It has ended the program.
  if (inputError !== undefined) throw inputError;
  if (failure === undefined) return;
  if (failure.kind === 'not-found')
    throw new DecompressorError(`it is compressed with ${program}, which was not found: install ${program}`);
  if (failure.kind === 'timeout')
    throw new DecompressorError(`${program} ${failure.reason}. ${slowHostAdvice}`);
  if (failure.exitCode === undefined) throw new DecompressorError(`${program}: ${failure.reason}`);
  const [reason = ''] = stderr.trim().split('\n');
  throw new Error(`its ${program} data is damaged or truncated (${reason.trim() || failure.reason})`);
}

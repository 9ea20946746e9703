import { Decompress } from 'fzstd';
import { Xxh64 } from './xxh64.ts';

/*
 * The frames and blocks of zstd. fzstd decodes the blocks, but allocates any window that a header asks for, returns all output of a
 * chunk at once, and checks neither sizes nor checksums.
 * @see https://www.rfc-editor.org/rfc/rfc8878#section-3.1
 */

const frameMagic = 0xfd2fb528;
const largestBlockBytes = 128 * 1024;

interface Frame {
  /** The memory that decoding needs. */
  readonly windowBytes: number;
  readonly contentBytes: number | undefined;
  readonly hasChecksum: boolean;
}

/** The first block of a frame includes its header, and the last its checksum. */
export interface ZstdBlock {
  readonly frame: Frame;
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

/** A frame needs a larger window than the reader allows. */
export class ZstdWindowError extends Error {
  constructor(readonly windowBytes: number) {
    super(`its zstd window of ${Math.ceil(windowBytes / 2 ** 20)} MiB is too large`);
  }
}

/** pzstd begins with a skippable frame. */
export function isZstd(head: Buffer): boolean {
  return head.length >= 4 && (head.readUInt32LE() === frameMagic || isSkippable(head));
}

function isSkippable(magic: Buffer): boolean {
  return magic.readUInt32LE() >>> 4 === 0x184d2a5;
}

/** @throws Error if the stream is truncated or malformed */
export async function* zstdBlocks(
  packed: AsyncIterable<Uint8Array>,
  largestWindowBytes: number,
): AsyncGenerator<ZstdBlock> {
  const input = new ByteReader(packed[Symbol.asyncIterator]());
  while (await input.has(1)) {
    const magic = await input.take(4);
    if (!isZstd(magic)) throw damaged();
    if (isSkippable(magic)) {
      for (let left = (await input.take(4)).readUInt32LE(); left > 0; left -= largestBlockBytes)
        await input.take(Math.min(left, largestBlockBytes));
      continue;
    }
    const { frame, header } = await frameHeader(input);
    if (frame.windowBytes > largestWindowBytes) throw new ZstdWindowError(frame.windowBytes);
    for (let before = [magic, header], isLast = false; !isLast; before = []) {
      const blockHeader = await input.take(3);
      const fields = blockHeader.readUIntLE(0, 3);
      if (fields >> 3 > largestBlockBytes) throw damaged();
      isLast = (fields & 1) === 1;
      const isRepeatedByte = ((fields >> 1) & 3) === 1;
      const body = await input.take(
        (isRepeatedByte ? 1 : fields >> 3) + (isLast && frame.hasChecksum ? 4 : 0),
      );
      yield { frame, bytes: Buffer.concat([...before, blockHeader, body]), isLast };
    }
  }
}

async function frameHeader(input: ByteReader): Promise<{ readonly frame: Frame; readonly header: Buffer }> {
  const flags = (await input.take(1)).readUInt8();
  const isSingleSegment = (flags & 0x20) !== 0;
  const sizeAt = (isSingleSegment ? 0 : 1) + ([0, 1, 2, 4][flags & 3] ?? 0);
  const sizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][flags >> 6] ?? 0;
  const fields = await input.take(sizeAt + sizeBytes);
  const size = fields.subarray(sizeAt).reduceRight((sum, byte) => sum * 256 + byte, 0);
  const contentBytes = sizeBytes === 0 ? undefined : size + (sizeBytes === 2 ? 256 : 0);
  const window = fields.readUInt8();
  const windowBytes = isSingleSegment ? (contentBytes ?? 0) : 2 ** (7 + (window >> 3)) * (8 + (window & 7));
  return {
    frame: { windowBytes, contentBytes, hasChecksum: (flags & 4) !== 0 },
    header: Buffer.concat([Buffer.of(flags), fields]),
  };
}

/** @throws Error if a frame does not match its size or checksum */
export async function* decodedZstd(blocks: AsyncIterable<ZstdBlock>): AsyncGenerator<Uint8Array> {
  const out: Uint8Array[] = [];
  const begin = () => ({ decoder: new Decompress((chunk) => out.push(chunk)), hash: new Xxh64(), size: 0 });
  let state = begin();
  for await (const { frame, bytes, isLast } of blocks) {
    try {
      state.decoder.push(bytes, isLast);
    } catch {
      throw damaged();
    }
    for (const chunk of out) {
      state.size += chunk.length;
      if (frame.hasChecksum) state.hash.update(chunk);
    }
    if (isLast) {
      const checksum = Number(BigInt.asUintN(32, state.hash.digest()));
      if (frame.hasChecksum && checksum !== bytes.readUInt32LE(bytes.length - 4)) throw damaged();
      if ((frame.contentBytes ?? state.size) !== state.size) throw damaged();
      state = begin();
    }
    yield* out.splice(0);
  }
}

function damaged(): Error {
  return new Error('its zstd data is damaged');
}

class ByteReader {
  #buffered: Buffer = Buffer.alloc(0);

  constructor(private readonly source: AsyncIterator<Uint8Array>) {}

  async has(length: number): Promise<boolean> {
    while (this.#buffered.length < length) {
      const next = await this.source.next();
      if (next.done === true) return false;
      this.#buffered = Buffer.concat([this.#buffered, next.value]);
    }
    return true;
  }

  async take(length: number): Promise<Buffer> {
    if (!(await this.has(length))) throw new Error('it is truncated');
    const taken = this.#buffered.subarray(0, length);
    this.#buffered = this.#buffered.subarray(length);
    return taken;
  }
}

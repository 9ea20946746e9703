import { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { Decompress } from 'fzstd';
import { streamProgram } from './local-program.ts';

const decompressTimeoutMs = 10 * 60_000;

/** Formats without a decoder in Node or a maintained library: their programs are on nearly every machine. */
const programs = [
  { program: 'xz', begins: Buffer.from([0xfd, 0x37, 0x7a, 0x58, 0x5a, 0]) },
  { program: 'bzip2', begins: Buffer.from('BZh') },
  { program: 'lz4', begins: Buffer.from([0x04, 0x22, 0x4d, 0x18]) },
];
const gzip = Buffer.from([0x1f, 0x8b]);
const zstd = Buffer.from([0x28, 0xb5, 0x2f, 0xfd]);
const longestMagicBytes = 6;

/** Decompresses a file, detecting the format by its magic bytes. Other files are returned unchanged. @throws Error if it is damaged */
export async function* unpacked(packed: Buffer | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const source = (packed instanceof Uint8Array ? slices(packed) : packed)[Symbol.asyncIterator]();
  try {
    let head: Uint8Array = Buffer.alloc(0);
    while (head.length < longestMagicBytes) {
      const next = await source.next();
      if (next.done === true) break;
      head = Buffer.concat([head, next.value]);
    }
    const whole = joined(head, source);
    const beginsWith = (magic: Buffer): boolean => magic.equals(head.subarray(0, magic.length));
    const program = programs.find(({ begins }) => beginsWith(begins))?.program;
    if (program !== undefined) yield* unpackedBy(program, whole);
    else if (beginsWith(gzip)) yield* gunzipped(whole);
    else if (beginsWith(zstd)) yield* unpackedZstd(whole);
    else yield* whole;
  } finally {
    await source.return?.();
  }
}

async function* slices(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  const size = 256 * 1024;
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function* joined(head: Uint8Array, rest: AsyncIterator<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield head;
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
}

async function* gunzipped(packed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const source = Readable.from(packed, { objectMode: false });
  const gunzip = createGunzip();
  source.on('error', (error) => gunzip.destroy(error));
  try {
    yield* source.pipe(gunzip) as AsyncIterable<Uint8Array>;
  } finally {
    source.destroy();
  }
}

async function* unpackedZstd(packed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const out: Uint8Array[] = [];
  const decompress = new Decompress((chunk) => out.push(chunk));
  for await (const piece of packed) {
    decompress.push(piece);
    yield* out.splice(0);
  }
  decompress.push(new Uint8Array(0), true);
  yield* out;
}

async function* unpackedBy(program: string, packed: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { stderr, failure } = yield* streamProgram(program, ['-dc'], {
    input: packed,
    timeoutMs: decompressTimeoutMs,
  });
  if (failure?.kind === 'not-found')
    throw new Error(`it is compressed with ${program}, which was not found: install ${program}`);
  if (failure !== undefined) throw new Error(stderr.trim() || `${program}: ${failure.reason}`);
}

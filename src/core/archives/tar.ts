import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { invalidTar } from '../error-codes.ts';
import { FleetError } from '../errors.ts';
import { fileChunks } from '../file-chunks.ts';

/** A regular file in a tar. */
export interface FileInTar {
  readonly name: string;
  readonly sizeBytes: number;
  readonly mode: number;
  /** Can only be read before the next file is requested. */
  readonly content: AsyncIterable<Buffer>;
}

const blockBytes = 512;
/** A ustar header has eleven octal digits for the size. */
const largestFileBytes = 0o77777777777;

/**
 * The header of a file that root owns. Not written by tar-stream, which pads numbers differently: different bytes in a chart archive
 * cause a Helm upgrade, and in an image archive a new upload to every node.
 * @see https://pubs.opengroup.org/onlinepubs/9799919799/utilities/pax.html
 */
export function tarHeader(
  { name, sizeBytes }: Pick<FileInTar, 'name' | 'sizeBytes'>,
  mode: number,
  mtime: Date,
): Buffer {
  const ustar = (type: '0' | 'x', base: string, size: number, prefix = ''): Buffer => {
    const header = Buffer.alloc(blockBytes);
    const octal = (value: number, at: number, length: number): void => {
      header.write(`${value.toString(8).padStart(length - 1, '0')}\0`, at, 'latin1');
    };
    header.write(base, 0, 100, 'utf8');
    octal(mode, 100, 8);
    octal(0, 108, 8);
    octal(0, 116, 8);
    octal(size, 124, 12);
    octal(Math.floor(mtime.getTime() / 1000), 136, 12);
    header.write(`        ${type}`, 148, 'latin1');
    header.write('ustar\x0000root', 257, 'latin1');
    header.write('root', 297, 'latin1');
    header.write(prefix, 345, 'utf8');
    const sum = header.reduce((total, byte) => total + byte, 0);
    octal(sum, 148, 7);
    return header;
  };
  if (sizeBytes > largestFileBytes) throw new RangeError(`${name} does not fit into a portable tar`);
  const split = Buffer.byteLength(name) <= 100 ? -1 : name.indexOf('/', name.length - 101);
  const [prefix, base] = split < 0 ? ['', name] : [name.slice(0, split), name.slice(split + 1)];
  if (Buffer.byteLength(base) <= 100 && Buffer.byteLength(prefix) <= 155)
    return ustar('0', base, sizeBytes, prefix);
  // A pax record begins with its length, which includes these digits.
  const path = ` path=${name}\n`;
  const length = Buffer.byteLength(path);
  const record = Buffer.from(`${length + String(length + String(length).length).length}${path}`);
  const extended = [ustar('x', 'PaxHeader', record.length), record, tarPadding(record.length)];
  return Buffer.concat([...extended, ustar('0', base, sizeBytes)]);
}

/** The zeros after a file. */
export function tarPadding(sizeBytes: number): Buffer {
  return Buffer.alloc((blockBytes - (sizeBytes % blockBytes)) % blockBytes);
}

export const tarEnd: Buffer = Buffer.alloc(2 * blockBytes);

interface TarOptions {
  /** Also refuses links, directories and a missing end-of-archive marker. */
  readonly isStrict?: boolean;
  readonly onSymlink?: (name: string, target: string) => void;
}

/**
 * The regular files in a tar, such as an image or a layer of one. Paths are not checked.
 * @throws FleetError TAR_WRONG if the stream is not a tar, or ends too early
 */
export async function* filesInTar(
  chunks: AsyncIterable<Uint8Array>,
  { isStrict = false, onSymlink }: TarOptions = {},
): AsyncGenerator<FileInTar> {
  // In the bundle, a CommonJS package that is imported dynamically has only `default`.
  const entries = (await import('tar-stream')).default.extract({ allowUnknownFormat: true } as object);
  const source = Readable.from(chunks, { objectMode: false });
  let readBytes = 0;
  let filesEnd = 0;
  source.on('error', (error) => entries.destroy(error));
  source.on('data', (chunk: Buffer) => {
    readBytes += chunk.length;
  });
  const fail = (error: Error): never => {
    if (source.errored === error || error instanceof FleetError) throw error;
    const isShort = error.message === 'Unexpected end of data';
    throw new TarError(isShort ? truncated : damaged);
  };
  try {
    source.pipe(entries as unknown as NodeJS.WritableStream);
    for await (const entry of entries) {
      const { name, size, mode, type, linkname, byteOffset } = entry.header as typeof entry.header & {
        byteOffset: number;
      };
      // tar-stream would wait for ever for the content of a directory, or of a file with an invalid size.
      if (!Number.isSafeInteger(size)) throw new TarError(damaged);
      if (type === 'directory' && size > 0) entry.push(null);
      if (type === 'symlink') onSymlink?.(name, linkname ?? '');
      filesEnd = byteOffset + size + tarPadding(size).length;
      const bytes = entry[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
      // Without `return`, which would destroy the whole archive if the caller reads only a part of this file.
      const content = { [Symbol.asyncIterator]: () => ({ next: () => bytes.next().catch(fail) }) };
      if (type === 'file') yield { name: name.replace(/^\.\//, ''), sizeBytes: size, mode, content };
      else if (isStrict) throw new TarError(`${JSON.stringify(name)} in it is not a plain file`);
      for await (const _unread of content);
    }
  } catch (error) {
    fail(error as Error);
  } finally {
    source.destroy();
  }
  if (isStrict && readBytes <= filesEnd) throw new TarError(truncated);
}

/** The text of one file in a tar; `undefined` if it is not there. Reads no further than that file. */
export async function textInTar(path: string, fileName: string): Promise<string | undefined> {
  try {
    for await (const { name, content } of filesInTar(fileChunks(path)))
      if (name === fileName) return (await buffer(content)).toString('utf8');
    return undefined;
  } catch (error) {
    throw error instanceof TarError ? new TarError(error.reason, path) : error;
  }
}

const damaged = 'it is not a tar, or it is damaged';
const truncated = 'it ends too early; a part is missing or truncated';

export class TarError extends FleetError {
  constructor(
    readonly reason: string,
    path?: string,
  ) {
    super({ ...invalidTar({ path, reason }), where: path === undefined ? undefined : { file: path } });
  }
}

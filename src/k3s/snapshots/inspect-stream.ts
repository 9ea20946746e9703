import { createHash } from 'node:crypto';
import { PassThrough, type Transform } from 'node:stream';
import { finished } from 'node:stream/promises';
import { createGunzip, createInflateRaw } from 'node:zlib';
import { writeChunk } from '../../core/write-chunk.ts';
import { contentIn, fragmentPattern, type InspectedSnapshot, isEmptied } from './rules/snapshot-content.ts';
import { isSqliteSnapshot } from './rules/sqlite-snapshot.ts';

const checksumBytes = 32;
/** More than the header of a zip entry, the end record of a zip file, or a fragment. */
const windowBytes = 4096;

/** Reads a snapshot on the control node as `inspectedSnapshot` does on a server. @param name k3s unzips only a name with `.zip` */
export async function inspectStream(name: string, chunks: AsyncIterable<Buffer>): Promise<InspectedSnapshot> {
  const hash = createHash('sha256');
  const fragments: string[] = [];
  let unread = '';
  let start = '';
  const consume = (end: number): void => {
    let consumed = Math.max(0, end);
    for (const { 0: fragment, index } of unread.matchAll(new RegExp(fragmentPattern, 'gs'))) {
      if (index >= end) break;
      // A copy, because V8 keeps a whole string in memory for the sake of its substring.
      fragments.push(Buffer.from(fragment, 'latin1').toString('latin1'));
      consumed = Math.max(consumed, Math.min(index + fragment.length, unread.length - checksumBytes));
    }
    hash.update(unread.slice(0, consumed), 'latin1');
    unread = unread.slice(consumed);
  };
  const isWhole = await unpack(name, chunks, (chunk) => {
    if (start.length < windowBytes) start += chunk.toString('latin1', 0, windowBytes);
    unread += chunk.toString('latin1');
    consume(unread.length - windowBytes);
  });
  consume(unread.length - checksumBytes);
  const content = contentIn(fragments);
  const isIntact = isSqliteSnapshot(name)
    ? mayHoldDatabase(start)
    : hash.digest().toString('latin1') === unread;
  return { ...content, isDamaged: !isWhole || !isIntact || isEmptied(name, content) };
}

/** fleet writes the database as the first member of the tar. Other programs may begin with another one. */
function mayHoldDatabase(tar: string): boolean {
  return tar.startsWith('state.db\0')
    ? tar.startsWith('SQLite format 3\0', 512)
    : tar.startsWith('ustar', 257);
}

/** @returns whether the archive, if it is one, is complete */
async function unpack(
  name: string,
  chunks: AsyncIterable<Buffer>,
  onData: (chunk: Buffer) => void,
): Promise<boolean> {
  let window = Buffer.alloc(0);
  let output: { readonly stream: Transform; readonly isWhole: Promise<boolean> } | undefined;
  const begin = (): NonNullable<typeof output> => {
    const { stream, start } = decompressorFor(name, window);
    stream.on('data', onData).write(window.subarray(start));
    return {
      stream,
      isWhole: finished(stream, { writable: false }).then(
        () => true,
        () => false,
      ),
    };
  };
  for await (const chunk of chunks) {
    window = Buffer.concat([window.subarray(-windowBytes), chunk]);
    if (output !== undefined) await writeChunk(output.stream, chunk);
    else if (window.length >= windowBytes) output = begin();
  }
  output ??= begin();
  output.stream.end();
  return (await output.isWhole) && (!name.endsWith('.zip') || window.subarray(0, -18).includes('PK\x05\x06'));
}

/** @see https://pkware.cachefly.net/webdocs/casestudies/APPNOTE.TXT (4.3.7, local file header) */
function decompressorFor(name: string, head: Buffer): { readonly stream: Transform; readonly start: number } {
  if (name.endsWith('.zip') && head.length >= 30)
    return { stream: createInflateRaw(), start: 30 + head.readUInt16LE(26) + head.readUInt16LE(28) };
  const isGzip = isSqliteSnapshot(name) && head.toString('hex', 0, 2) === '1f8b';
  return { stream: isGzip ? createGunzip() : new PassThrough(), start: 0 };
}

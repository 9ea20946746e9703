import { createHash } from 'node:crypto';
import { open, readFile, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { writeAtomically } from '../../core/atomic-write.ts';
import { cacheFolder } from '../../core/cache-folder.ts';
import { FleetError } from '../../core/errors.ts';
import { makeFolder } from '../../core/make-folder.ts';
import { kept } from '../../core/once-per.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { sourceUnreadable } from './error-codes.ts';

/** Reads of this size reach 306 MB/s over one channel where 64 KiB reads reach 235. */
export const readSize = 1024 * 1024;

/** From this size on the checksum of a file is cached between runs: reading 250 MB takes half a second. */
const cacheFromBytes = 1024 * 1024;

/** A file on the control node that is ready to be sent. */
export interface LocalFile {
  readonly path: string;
  readonly sha256: string;
  readonly size: number;
  /** The bytes to send, if they are not those on the disk. */
  readonly read?: () => AsyncIterable<Buffer>;
}

const digests = new Map<string, Promise<LocalFile>>();

/**
 * Size and sha256 of a local file. The checksum is computed once per run; for a large file it is cached until the file changes.
 * @throws FleetError FILE_UNREADABLE
 */
export async function localFile(path: string): Promise<LocalFile> {
  const { size, identity } = await identityOf(path);
  return kept(digests, identity, async () => {
    const sha256 = await cached(identity, size, /^[0-9a-f]{64}$/, () => sha256Of(path, size));
    return { path, sha256, size };
  });
}

/**
 * The strings that `find` extracts from a file. For a large file they are cached until it changes.
 * @param what identifies the search in the cache key
 * @throws FleetError FILE_UNREADABLE
 */
export async function cachedStringsIn(
  path: string,
  what: string,
  find: () => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const { size, identity } = await identityOf(path);
  const found = await cached(`${identity}\0${what}`, size, /^\[.*\]$/, async () =>
    JSON.stringify(await find()),
  );
  return JSON.parse(found) as readonly string[];
}

/** Detects changes to a file by values that no program can set freely: its inode and its ctime. */
async function identityOf(path: string): Promise<{ readonly size: number; readonly identity: string }> {
  const found = await stat(path, { bigint: true }).catch((cause) => {
    throw new FleetError({
      ...sourceUnreadable({ path, reason: whyFailed(cause) }),
      where: { file: path },
      cause,
    });
  });
  const size = Number(found.size);
  return {
    size,
    identity: [resolve(path), size, found.mtimeNs, found.ctimeNs, found.dev, found.ino].join('\0'),
  };
}

/** Reads one chunk while the previous one is hashed. A new buffer for each chunk would take a quarter longer. */
export async function sha256Of(path: string, size = readSize): Promise<string> {
  const hash = createHash('sha256');
  const handle = await open(path);
  try {
    const pieceSize = Math.max(1, Math.min(readSize, size));
    let [current, next] = [Buffer.allocUnsafeSlow(pieceSize), Buffer.allocUnsafeSlow(pieceSize)];
    let at = 0;
    let reading = handle.read(current, 0, pieceSize, at);
    for (;;) {
      const { bytesRead } = await reading;
      if (bytesRead === 0) return hash.digest('hex');
      at += bytesRead;
      reading = handle.read(next, 0, pieceSize, at);
      hash.update(current.subarray(0, bytesRead));
      [current, next] = [next, current];
    }
  } finally {
    await handle.close();
  }
}

/** @param form matches every valid value: after a power cut the cached one may be empty */
async function cached(
  identity: string,
  size: number,
  form: RegExp,
  compute: () => Promise<string>,
): Promise<string> {
  if (size < cacheFromBytes) return compute();
  const key = createHash('sha256').update(identity).digest('hex');
  const place = join(cacheFolder(), 'sums', key);
  const before = await readFile(place, 'utf8').catch(() => '');
  if (form.test(before)) return before;
  const found = await compute();
  try {
    makeFolder(dirname(place), 0o700);
    await writeAtomically(place, found, 0o600);
  } catch {
    // Without a writable home the checksum is computed again in the next run.
  }
  return found;
}

import type { Hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { FleetError, usageError } from '../../core/errors.ts';
import { fileChunks } from '../../core/file-chunks.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { sourceUnreadable } from '../../engine/transfer/error-codes.ts';
import { readSize } from '../../engine/transfer/local-file.ts';
import { throughAge } from './age-thread/through-age.ts';
import { encryptedSnapshotDamaged, noKeyForSnapshot } from './error-codes.ts';
import { decryptWith, encryptedSuffix, type TokenKeys } from './sealed-token.ts';

/** An encrypted snapshot on the control node that the user's key opens. */
export interface UnlockedSnapshot {
  /** The file key of age, in hex. It is kept, because deriving it from a passphrase takes seconds. */
  readonly key: Secret;
  /** The first bytes of the plain text. */
  readonly start: Buffer;
}

/** The group is the type of the first recipient. The format is that of age-encryption.org/v1. */
const ageHeader = /^age-encryption\.org\/v1\n-> (\S+) .*?\n--- \S{43}\n/s;

/**
 * @returns `undefined` unless `snapshot` is an encrypted local file
 * @throws FleetError NO_PASSPHRASE, PASSPHRASE_WRONG, SNAPSHOT_DAMAGED or FILE_UNREADABLE
 */
export async function unlockSnapshot({
  snapshot: path,
  s3,
  identityFile,
  passphrase,
}: TokenKeys & { readonly snapshot?: string; readonly s3?: boolean }): Promise<UnlockedSnapshot | undefined> {
  if (path === undefined || s3 === true || !existsSync(path)) return undefined;
  const key = await fileKeyOf(path, { identityFile, passphrase });
  return key && { key, start: await firstChunk(readLocalSnapshot(path, key)) };
}

/** As `unlockSnapshot`, for any file that exists. It decrypts only the header. */
export async function fileKeyOf(
  path: string,
  { identityFile, passphrase }: TokenKeys,
): Promise<Secret | undefined> {
  const head = await firstChunk(readLocalSnapshot(path));
  const type = ageHeader.exec(head.toString('latin1'))?.[1];
  if (type === undefined) {
    if (path.endsWith(encryptedSuffix)) throw damaged(path);
    return undefined;
  }
  const hasPassphrase = type === 'scrypt';
  const keys = hasPassphrase ? { identityFile, passphrase } : { identityFile };
  const fileKey = await decryptWith(keys, path, (decrypter) => decrypter.decryptHeader(head));
  if (fileKey === undefined)
    throw usageError(noKeyForSnapshot({ path, key: hasPassphrase ? 'passphrase' : 'identity' }));
  return new Secret(Buffer.from(fileKey).toString('hex'));
}

/**
 * The plain text of a snapshot, or of another file of a backup.
 * @param key of an encrypted one
 * @param hash gets the bytes of the file
 * @throws FleetError SNAPSHOT_DAMAGED or FILE_UNREADABLE
 */
export async function* readLocalSnapshot(path: string, key?: Secret, hash?: Hash): AsyncGenerator<Buffer> {
  async function* hashed(): AsyncGenerator<Buffer> {
    for await (const chunk of fileChunks(path, readSize)) {
      hash?.update(chunk);
      yield chunk;
    }
  }
  try {
    if (key === undefined) yield* fileChunks(path);
    else yield* throughAge({ fileKey: Buffer.from(key.reveal(), 'hex') }, hashed());
  } catch (cause) {
    if (key !== undefined && (cause as NodeJS.ErrnoException).syscall === undefined) throw damaged(path);
    throw new FleetError({
      ...sourceUnreadable({ path, reason: whyFailed(cause) }),
      where: { file: path },
      cause,
    });
  }
}

async function firstChunk(chunks: AsyncIterable<Buffer>): Promise<Buffer> {
  for await (const chunk of chunks) return chunk;
  return Buffer.alloc(0);
}

function damaged(path: string): FleetError {
  return new FleetError({ ...encryptedSnapshotDamaged({ path }), where: { file: path } });
}

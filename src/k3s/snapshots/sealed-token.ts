import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { Decrypter } from 'age-encryption';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { usageError } from '../../core/errors.ts';
import { orElse } from '../../core/or-else.ts';
import { readNamedFile } from '../../core/readable.ts';
import { Secret } from '../../core/secrets/secret.ts';
import type { EncryptionKeys } from './age-thread/messages.ts';
import { throughAge } from './age-thread/through-age.ts';
import {
  noKeyForSnapshot,
  noPassphraseToDecrypt,
  noPassphraseToEncrypt,
  recipientInvalid,
  tokenNotDecrypted,
} from './error-codes.ts';

/** Appended to a snapshot's file name, this names the file with its token. */
const tokenSuffix = '.token.age';

/** Appended to the name of a snapshot that is encrypted whole. */
export const encryptedSuffix = '.age';

export function withoutEncryptedSuffix(path: string): string {
  return path.endsWith(encryptedSuffix) ? path.slice(0, -encryptedSuffix.length) : path;
}

/** `NAME` and `NAME.age` have the same token file, so it is still found after `age --decrypt`. */
export function tokenFileBeside(snapshot: string): string {
  return `${withoutEncryptedSuffix(snapshot)}${tokenSuffix}`;
}

/** The keys of a sealed token, and of an encrypted snapshot. */
export interface TokenKeys {
  /** Public age keys to encrypt for, instead of a passphrase. */
  readonly recipients?: readonly string[];
  /** An age key file to decrypt with, instead of a passphrase. */
  readonly identityFile?: string;
  /** Called only if a passphrase is needed. @param file the file to decrypt; absent when one is encrypted */
  readonly passphrase?: (file?: string) => Promise<Secret | undefined>;
}

/** @param missing the error without a key @throws FleetError NO_PASSPHRASE, or for an invalid recipient */
export async function sealFrom(
  { recipients = [], passphrase }: TokenKeys,
  missing: DeclaredProblem = noPassphraseToEncrypt(),
): Promise<EncryptionKeys> {
  const { encrypterFor } = await import('./age-thread/encrypter.ts');
  const keys = {
    recipients,
    passphrase: recipients.length === 0 ? (await passphrase?.())?.reveal() : undefined,
  };
  if (recipients.length === 0 && keys.passphrase === undefined) throw usageError(missing);
  try {
    encrypterFor(keys);
  } catch (cause) {
    throw usageError({ ...recipientInvalid(), cause });
  }
  return keys;
}

/** The token as an ASCII-armored age file, which `age --decrypt` can read too. */
export async function sealToken(token: Secret, seal: EncryptionKeys): Promise<string> {
  const { armor } = await import('age-encryption');
  return armor.encode(await buffer(throughAge(seal, Readable.from([Buffer.from(`${token.reveal()}\n`)]))));
}

/**
 * Reads a token from a file written by `sealToken` or age, or from a plain file such as `server/token`.
 * @throws FleetError NO_PASSPHRASE, PASSPHRASE_WRONG or FILE_UNREADABLE
 */
export async function openToken(path: string, keys: TokenKeys): Promise<Secret> {
  const { armor } = await import('age-encryption');
  const text = await readNamedFile(path);
  if (/^\S+$/.test(text.trim())) return new Secret(text.trim());
  const header = orElse(() => Buffer.from(armor.decode(text)).toString('latin1'), '');
  if (keys.identityFile === undefined && /^age-encryption\.org\/v1\n-> (?!scrypt )/.test(header))
    throw usageError(noKeyForSnapshot({ path, key: 'identity' }));
  const opened = await decryptWith(keys, path, (decrypter) => decrypter.decrypt(armor.decode(text), 'text'));
  if (opened === undefined) throw usageError(noPassphraseToDecrypt({ path }));
  return new Secret(opened.trim());
}

/**
 * @returns `undefined` if there is neither an identity nor a passphrase
 * @throws FleetError PASSPHRASE_WRONG or FILE_UNREADABLE
 */
export async function decryptWith<Result>(
  { identityFile, passphrase }: TokenKeys,
  path: string,
  decrypt: (decrypter: Decrypter) => Promise<Result>,
): Promise<Result | undefined> {
  const { Decrypter } = await import('age-encryption');
  const key =
    identityFile === undefined ? await passphrase?.(path) : identitiesIn(await readNamedFile(identityFile));
  if (key === undefined) return undefined;
  const decrypter = new Decrypter();
  try {
    if (key instanceof Secret) decrypter.addPassphrase(key.reveal());
    else for (const identity of key) decrypter.addIdentity(identity);
    return await decrypt(decrypter);
  } catch {
    // Without its cause, which quotes a malformed identity.
    throw usageError({
      ...tokenNotDecrypted({ path, key: identityFile === undefined ? 'passphrase' : 'identity' }),
      where: { file: path },
    });
  }
}

function identitiesIn(text: string): readonly string[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line.startsWith('AGE-SECRET-KEY-'));
}

import { usageError } from '../../core/errors.ts';
import { readNamedFile } from '../../core/readable.ts';
import { Secret } from '../../core/secret.ts';
import {
  noPassphraseToDecrypt,
  noPassphraseToEncrypt,
  recipientInvalid,
  tokenNotDecrypted,
} from './error-codes.ts';

/** Appended to a snapshot's file name, this names the file with its token. */
export const tokenSuffix = '.token.age';

/** How a token is encrypted. */
export type Seal = { readonly passphrase: Secret } | { readonly recipients: readonly string[] };

/** The keys of a sealed token. */
export interface TokenKeys {
  /** Public age keys to encrypt for, instead of a passphrase. */
  readonly recipients?: readonly string[];
  /** An age key file to decrypt with, instead of a passphrase. */
  readonly identityFile?: string;
  /** Called only if a passphrase is needed. @param file the token to decrypt; absent when one is encrypted */
  readonly passphrase?: (file?: string) => Promise<Secret | undefined>;
}

/** @throws FleetError NO_PASSPHRASE */
export async function sealFrom({ recipients = [], passphrase }: TokenKeys): Promise<Seal> {
  if (recipients.length > 0) return { recipients };
  const given = await passphrase?.();
  if (given !== undefined) return { passphrase: given };
  throw usageError(noPassphraseToEncrypt());
}

/** The token as an ASCII-armored age file, which `age --decrypt` can read too. */
export async function sealToken(token: Secret, seal: Seal): Promise<string> {
  const { armor, Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  try {
    if ('passphrase' in seal) encrypter.setPassphrase(seal.passphrase.reveal());
    else for (const recipient of seal.recipients) encrypter.addRecipient(recipient);
  } catch (cause) {
    throw usageError({ ...recipientInvalid(), cause });
  }
  return armor.encode(await encrypter.encrypt(`${token.reveal()}\n`));
}

/**
 * Reads a token from a file written by `sealToken` or age, or from a plain file such as `server/token`.
 * @throws FleetError NO_PASSPHRASE, PASSPHRASE_WRONG or FILE_UNREADABLE
 */
export async function openToken(
  path: string,
  { identityFile: identity, passphrase }: TokenKeys,
): Promise<Secret> {
  const { armor, Decrypter } = await import('age-encryption');
  const text = await readNamedFile(path);
  if (/^\S+$/.test(text.trim())) return new Secret(text.trim());
  const decrypter = new Decrypter();
  if (identity === undefined) {
    const given = await passphrase?.(path);
    if (given === undefined) throw usageError(noPassphraseToDecrypt({ path }));
    decrypter.addPassphrase(given.reveal());
  } else for (const key of identitiesIn(await readNamedFile(identity))) decrypter.addIdentity(key);
  try {
    const opened = await decrypter.decrypt(armor.decode(text), 'text');
    return new Secret(opened.trim());
  } catch (cause) {
    throw usageError({
      ...tokenNotDecrypted({ path, key: identity === undefined ? 'passphrase' : 'identity' }),
      where: { file: path },
      cause,
    });
  }
}

function identitiesIn(text: string): readonly string[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line.startsWith('AGE-SECRET-KEY-'));
}

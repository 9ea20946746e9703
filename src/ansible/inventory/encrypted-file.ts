import { mapLeaves } from '../../core/dict.ts';
import { type Place, usageError } from '../../core/errors.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { SourceText } from '../../core/source-text.ts';
import { tidyText } from '../../core/user-text.ts';
import { asSecrets } from '../jinja/secretly.ts';
import { encryptionUnsupported, sopsFormatUnsupported } from './error-codes.ts';
import { type SopsFormat, sopsFormatOf } from './sops-file.ts';
import { isVaultText } from './vault.ts';

/** ansible-vault, or the format of sops. */
export type Encryption = 'vault' | SopsFormat;

/** A file as its user wrote it, before any encryption. */
export interface PlainFile {
  readonly source: SourceText;
  readonly encryption?: Encryption;
  /** The whole text, if the file is encrypted. */
  readonly secret?: Secret;
}

/** @throws FleetError for ciphertext that cannot be decrypted */
export function encryptionOf(source: SourceText): Encryption | undefined {
  return isVaultText(source.text) ? 'vault' : sopsFormatOf(source);
}

/** Like `encryptionOf`, for variables, values and manifests, whose plaintext must be YAML or JSON. */
export function encryptionOfYaml(source: SourceText): Encryption | undefined {
  const encryption = encryptionOf(source);
  if (encryption !== 'ini' && encryption !== 'dotenv') return encryption;
  const { file: path } = source;
  throw usageError({ ...sopsFormatUnsupported({ path, format: encryption }), where: { file: path } });
}

/** For the kinds of file that fleet does not decrypt. @throws FleetError */
export function refuseEncrypted(source: SourceText, encryption = encryptionOf(source)): void {
  if (encryption === undefined) return;
  const { file: path } = source;
  const tool = encryption === 'vault' ? 'ansible-vault' : 'sops';
  throw usageError({ ...encryptionUnsupported({ path, tool }), where: { file: path } });
}

/**
 * Decrypts a file of variables, values or Kubernetes objects, if it is encrypted.
 * @param decrypt without it, an encrypted file is refused
 * @throws FleetError
 */
export function plainYamlFile(
  source: SourceText,
  decrypt: ((ciphertext: string, where: Place) => unknown) | undefined,
): PlainFile {
  const encryption = encryptionOfYaml(source);
  if (decrypt === undefined) refuseEncrypted(source, encryption);
  if (encryption === undefined || decrypt === undefined) return { source };
  const plaintext = decrypt(source.text, { file: source.file });
  return decryptedFile(
    source,
    encryption,
    plaintext instanceof Secret ? plaintext : new Secret(String(plaintext)),
  );
}

export function decryptedFile({ file }: SourceText, encryption: Encryption, secret: Secret): PlainFile {
  return { source: new SourceText(file, tidyText(secret.reveal())), encryption, secret };
}

/** A position for an error. sops formats its output anew, so its lines are not those that the user edits. */
export function placeIn({ source, encryption }: PlainFile, offset: number): Place {
  return hasOwnLines(encryption) ? source.place(offset) : { file: source.file };
}

export function hasOwnLines(encryption: Encryption | undefined): boolean {
  return encryption === undefined || encryption === 'vault' || encryption === 'binary';
}

/** sops drops the quotes with which the user has marked a look-alike character as text. */
export function lookAlikesIn(encryption: Encryption | undefined): 'ignored' | undefined {
  return hasOwnLines(encryption) ? undefined : 'ignored';
}

/** Smaller numbers in variables are ports, counts and timeouts, which messages must show. */
const smallestSecretNumber = 100_000;

/**
 * The data of a file, with the strings of an encrypted file as Secrets. In a file of sops numbers are secret too.
 * @param smallest the smallest number that is secret
 */
export function withDecryptedSecrets(
  value: unknown,
  encryption: Encryption | undefined,
  smallest = smallestSecretNumber,
): unknown {
  if (encryption === undefined) return value;
  const hidden = (leaf: unknown): unknown =>
    (typeof leaf === 'number' || typeof leaf === 'bigint') && Math.abs(Number(leaf)) >= smallest
      ? new Secret(String(leaf), { plain: leaf })
      : leaf;
  return asSecrets(encryption === 'vault' ? value : mapLeaves(value, hidden));
}

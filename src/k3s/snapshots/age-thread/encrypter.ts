import { Encrypter } from 'age-encryption';
import type { EncryptionKeys } from './messages.ts';

/** @throws for an invalid recipient */
export function encrypterFor({ recipients, passphrase }: EncryptionKeys): Encrypter {
  const encrypter = new Encrypter();
  if (passphrase !== undefined) encrypter.setPassphrase(passphrase);
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  return encrypter;
}

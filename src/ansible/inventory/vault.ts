import { createDecipheriv, createHmac, pbkdf2Sync, timingSafeEqual } from 'node:crypto';
import { FleetError, type Place, usageError } from '../../core/errors.ts';
import { kept } from '../../core/once-per.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { SourceText } from '../../core/source-text.ts';
import { bytesOf, decodeUtf8 } from '../../core/user-text.ts';
import { vaultDamaged, vaultHeaderInvalid, vaultPasswordMissing, vaultPasswordWrong } from './error-codes.ts';
import { decryptSopsSync } from './sops.ts';
import { sopsFormatOf } from './sops-file.ts';

/** A password of ansible-vault with its id, `default` if none is given. */
export interface VaultPassword {
  readonly id: string;
  readonly password: Secret;
}

const HEADER = /^\$ANSIBLE_VAULT;(\d+\.\d+);(\w+)(?:;([^\s;]+))?\s*\r?\n?/;
const ITERATIONS = 10_000;
/** Whether a text is encrypted by ansible-vault. */
export function isVaultText(text: string): boolean {
  return text.startsWith('$ANSIBLE_VAULT;');
}

/** Decrypts for a run: with its passwords, or with sops, which has its own keys. As in Ansible, passwords with a matching vault id are tried first. */
export class Vault {
  readonly #decrypted = new Map<string, string>();
  /** Errors too, because a failing sops may take until its deadline each time. */
  readonly #ofSops = new Map<string, Secret | FleetError>();

  constructor(readonly passwords: readonly VaultPassword[]) {}

  /**
   * The text of a vault (format 1.1 or 1.2, AES256), or of the file of sops at `where`.
   * @throws FleetError `VAULT_PASSWORD_MISSING`, `VAULT_PASSWORD_WRONG`, `VAULT_DAMAGED` or `SOPS_FAILED`.
   */
  decrypt(text: string, where?: Place): Secret {
    const key = text.trim();
    if (isVaultText(key) || where === undefined)
      return new Secret(kept(this.#decrypted, key, () => this.#decrypt(key, where)));
    const result = kept(this.#ofSops, text, () => bySops(text, where));
    if (result instanceof FleetError) throw result;
    return result;
  }

  #decrypt(text: string, where: Place | undefined): string {
    const header = HEADER.exec(text);
    if (header === null || header[2] !== 'AES256' || (header[1] !== '1.1' && header[1] !== '1.2')) {
      throw usageError({ ...vaultHeaderInvalid(), where });
    }
    const id = header[3];
    const parts = Buffer.from(text.slice(header[0].length).replace(/\s+/g, ''), 'hex')
      .toString('latin1')
      .split('\n');
    const [salt, mac, body] = parts.map((part) => Buffer.from(part, 'hex'));
    if (
      salt === undefined ||
      mac === undefined ||
      body === undefined ||
      parts.length !== 3 ||
      mac.length !== 32
    ) {
      throw usageError({ ...vaultDamaged(), where });
    }
    if (this.passwords.length === 0) {
      throw usageError({ ...vaultPasswordMissing({ id }), where });
    }
    const order = this.passwords.toSorted((a, b) => Number(b.id === id) - Number(a.id === id));
    for (const { password } of order) {
      const decrypted = tryDecrypt(password, salt, mac, body);
      if (decrypted !== undefined) return decrypted;
    }
    throw usageError({ ...vaultPasswordWrong({ id }), where });
  }
}

function bySops(text: string, where: Place): Secret | FleetError {
  const source = new SourceText(where.file, text);
  const format = sopsFormatOf(source);
  if (format === undefined) throw usageError({ ...vaultHeaderInvalid(), where });
  try {
    return decryptSopsSync(source, format);
  } catch (error) {
    if (error instanceof FleetError) return error;
    throw error;
  }
}

export function keysOf(password: Secret, salt: Buffer): { cipher: Buffer; hmac: Buffer; iv: Buffer } {
  const derived = pbkdf2Sync(bytesOf(password.reveal()), salt, ITERATIONS, 80, 'sha256');
  return { cipher: derived.subarray(0, 32), hmac: derived.subarray(32, 64), iv: derived.subarray(64, 80) };
}

function tryDecrypt(password: Secret, salt: Buffer, mac: Buffer, body: Buffer): string | undefined {
  const keys = keysOf(password, salt);
  const expected = createHmac('sha256', keys.hmac).update(body).digest();
  if (!timingSafeEqual(expected, mac)) return undefined;
  const decipher = createDecipheriv('aes-256-ctr', keys.cipher, keys.iv);
  const plain = Buffer.concat([decipher.update(body), decipher.final()]);
  const padding = plain.at(-1) ?? 0;
  return decodeUtf8(plain.subarray(0, plain.length - padding));
}

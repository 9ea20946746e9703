import { createCipheriv, createHmac, randomBytes } from 'node:crypto';
import { keysOf } from '../../../src/ansible/inventory/vault.ts';
import type { Secret } from '../../../src/core/secrets/secret.ts';

const LINE = 80;

/** Encrypts as ansible-vault does: format 1.1, or 1.2 if an id is given. */
export function encryptVault(text: string, password: Secret, id?: string): string {
  const salt = randomBytes(32);
  const keys = keysOf(password, salt);
  const plain = Buffer.from(text);
  const padding = 16 - (plain.length % 16);
  const cipher = createCipheriv('aes-256-ctr', keys.cipher, keys.iv);
  const body = Buffer.concat([
    cipher.update(Buffer.concat([plain, Buffer.alloc(padding, padding)])),
    cipher.final(),
  ]);
  const mac = createHmac('sha256', keys.hmac).update(body).digest();
  const inner = [salt, mac, body].map((part) => part.toString('hex')).join('\n');
  const hex = Buffer.from(inner).toString('hex');
  const rows = hex.match(new RegExp(`.{1,${LINE}}`, 'g')) ?? [];
  const header = id === undefined ? '$ANSIBLE_VAULT;1.1;AES256' : `$ANSIBLE_VAULT;1.2;AES256;${id}`;
  return `${[header, ...rows].join('\n')}\n`;
}

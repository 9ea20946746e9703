import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { openToken, sealFrom, sealToken, type TokenKeys } from '../../../src/k3s/snapshots/sealed-token.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

const token = new Secret(`K10${'a'.repeat(64)}::server:password`);

const withPassphrase = (text: string): TokenKeys => ({ passphrase: async () => new Secret(text) });

function fileWith(text: string): string {
  const path = join(emptyFolder(), 'file');
  writeFileSync(path, text);
  return path;
}

describe('a token beside its snapshot', () => {
  it('opens with its passphrase, and with no other', async () => {
    const sealed = await sealToken(token, await sealFrom(withPassphrase('correct horse')));
    expect(sealed).toMatch(/^-----BEGIN AGE ENCRYPTED FILE-----/);
    const path = fileWith(sealed);
    expect((await openToken(path, withPassphrase('correct horse'))).reveal()).toBe(token.reveal());
    await expect(openToken(path, withPassphrase('another'))).rejects.toMatchObject({
      code: 'PASSPHRASE_WRONG',
    });
    // Thrice a key from a passphrase, which is slow on purpose.
  }, 180_000);

  it('opens with the key of its recipient', async () => {
    const identity = await generateIdentity();
    const seal = await sealFrom({ recipients: [await identityToRecipient(identity)] });
    const path = fileWith(await sealToken(token, seal));
    const key = fileWith(`# created: today\n${identity}\n`);
    expect((await openToken(path, { identityFile: key })).reveal()).toBe(token.reveal());
  });

  it('is not written if no passphrase can be asked for', async () => {
    await expect(sealFrom({})).rejects.toMatchObject({ code: 'NO_PASSPHRASE' });
  });
});

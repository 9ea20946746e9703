import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { Decrypter, generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, test, vi } from 'vitest';
import { throughAge } from '../../../src/k3s/snapshots/age-thread/through-age.ts';

const identity = await generateIdentity();
const keys = { recipients: [await identityToRecipient(identity)] };
const decrypter = new Decrypter();
decrypter.addIdentity(identity);
const mebibyte = 1024 * 1024;

async function* inChunks(data: Buffer, size: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < data.length; at += size) yield data.subarray(at, at + size);
}

test.each([0, 1, mebibyte, 5 * mebibyte + 7])(
  '%d bytes come back, and no truncated file does',
  async (bytes) => {
    const plain = randomBytes(bytes);
    const sealed = await buffer(throughAge(keys, inChunks(plain, 30_011)));
    expect(plain.equals(await decrypter.decrypt(sealed))).toBe(true);
    const job = { fileKey: await decrypter.decryptHeader(sealed) };
    expect(plain.equals(await buffer(throughAge(job, inChunks(sealed, 3 * mebibyte))))).toBe(true);
    await expect(buffer(throughAge(job, inChunks(sealed.subarray(0, -1), mebibyte)))).rejects.toThrow();
  },
);

test('the input is read only a little ahead, and is closed with the output', async () => {
  let [read, isClosed] = [0, false];
  async function* endless(): AsyncGenerator<Buffer> {
    try {
      for (; ; read += 1) yield Buffer.alloc(mebibyte);
    } finally {
      isClosed = true;
    }
  }
  let written = 0;
  for await (const _batch of throughAge(keys, endless())) if (++written === 20) break;
  await vi.waitUntil(() => isClosed);
  expect(read).toBeLessThan(10);
});

test('an error of the input is thrown', async () => {
  async function* broken(): AsyncGenerator<Buffer> {
    yield Buffer.alloc(2 * mebibyte);
    throw new Error('gone');
  }
  await expect(buffer(throughAge(keys, broken()))).rejects.toThrow('gone');
});

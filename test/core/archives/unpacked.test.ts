import { spawnSync } from 'node:child_process';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { unpacked } from '../../../src/core/archives/unpacked.ts';

const content = Buffer.from('<package>é</package>\n'.repeat(100_000));
const all = async (bytes: Buffer): Promise<Buffer> => {
  const chunks: Uint8Array[] = [];
  for await (const chunk of unpacked(bytes)) chunks.push(chunk);
  return Buffer.concat(chunks);
};
const packedBy = (program: string): Buffer => spawnSync(program, ['-c'], { input: content }).stdout;

afterEach(() => {
  vi.unstubAllEnvs();
});

it.each(['gzip', 'bzip2', 'xz', 'zstd', 'cat'])('a file of %s is unpacked', async (program) => {
  const packed = program === 'cat' ? content : packedBy(program);
  expect((await all(packed)).equals(content)).toBe(true);
});

it.each(['gzip', 'bzip2', 'xz', 'zstd'])('a damaged file of %s is refused', async (program) => {
  const packed = packedBy(program);
  await expect(all(packed.subarray(0, packed.length / 2))).rejects.toThrow();
});

it.each(['gzip', 'xz', 'zstd', 'cat'])(
  'a stream of %s is unpacked, and read no further than needed',
  async (program) => {
    const packed = program === 'cat' ? content : packedBy(program);
    let isClosed = false;
    const pieces = async function* () {
      try {
        for (const byte of packed.subarray(0, 8)) yield Buffer.from([byte]);
        yield packed.subarray(8);
      } finally {
        isClosed = true;
      }
    };
    const chunks: Uint8Array[] = [];
    for await (const chunk of unpacked(pieces())) chunks.push(chunk);
    expect(Buffer.concat(chunks).equals(content)).toBe(true);
    isClosed = false;
    for await (const _first of unpacked(pieces())) break;
    expect(isClosed).toBe(true);
  },
);

it('names the program that is missing', async () => {
  const packed = packedBy('xz');
  vi.stubEnv('PATH', '/nowhere');
  await expect(all(packed)).rejects.toThrow('install xz');
});

describe('without the zstd program', () => {
  const zstd = (input: Buffer, ...options: readonly string[]): Buffer =>
    spawnSync('zstd', ['-c', ...options], { input }).stdout;

  it('frames of all lengths match their checksums, also after a skippable frame', async () => {
    const parts = [0, 1, 7, 13, 31, 32, 63, 300_001].map((length) => content.subarray(0, length));
    const skippable = Buffer.from('502a4d1802000000abcd', 'hex');
    const packed = Buffer.concat([skippable, ...parts.map((part) => zstd(part))]);
    vi.stubEnv('PATH', '/nowhere');
    expect((await all(packed)).equals(Buffer.concat(parts))).toBe(true);
  });

  it('a changed byte that still decodes is refused', async () => {
    const packed = zstd(Buffer.from('too short to compress'));
    packed.write('T', packed.indexOf('too'));
    vi.stubEnv('PATH', '/nowhere');
    await expect(all(packed)).rejects.toThrow('its zstd data is damaged');
  });

  it('a small file does not unpack into the memory at once', async () => {
    const packed = zstd(Buffer.alloc(64 * 1024 * 1024), '-1');
    vi.stubEnv('PATH', '/nowhere');
    const before = process.memoryUsage().arrayBuffers;
    for await (const _first of unpacked(packed)) {
      expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(16 * 1024 * 1024);
      break;
    }
    expect.assertions(1);
  });
});

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  createReadStream,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { filesInTar, tarEnd, tarHeader, tarPadding, textInTar } from '../../../src/core/archives/tar.ts';
import { objectsArchive } from '../../../src/k3s/charts/chart-archive.ts';

const long = `${'folder/'.repeat(20)}${'x'.repeat(120)}.txt`;
let place: string;

beforeAll(() => {
  place = mkdtempSync(join(tmpdir(), 'fleet-tar-'));
  mkdirSync(join(place, 'in', 'usr', 'bin'), { recursive: true });
  mkdirSync(join(place, 'in', long, '..'), { recursive: true });
  writeFileSync(join(place, 'in', 'usr', 'bin', 'helm'), 'program');
  writeFileSync(join(place, 'in', 'large'), Buffer.alloc(300_001, 'x'));
  writeFileSync(join(place, 'in', long), 'deep');
  symlinkSync('helm', join(place, 'in', 'usr', 'bin', 'link'));
});
afterAll(() => rmSync(place, { recursive: true, force: true }));

describe('a tar of another program', () => {
  it.each(['gnu', 'pax', 'ustar'])('in the form of %s gives its plain files', async (format) => {
    const names = format === 'ustar' ? ['large', 'usr'] : ['.'];
    const path = join(place, `${format}.tar`);
    expect(
      spawnSync('tar', [`--format=${format}`, '-C', join(place, 'in'), '-cf', path, ...names]).status,
    ).toBe(0);
    const found = new Map<string, number>();
    for await (const { name, sizeBytes, content } of filesInTar(createReadStream(path))) {
      found.set(name, sizeBytes);
      // The others are skipped.
      if (name === 'usr/bin/helm') expect(await text(content)).toBe('program');
    }
    expect(found.get('large')).toBe(300_001);
    expect(found.get('usr/bin/helm')).toBe(7);
    expect(found.has(long)).toBe(format !== 'ustar');
    expect(found.has('usr/bin/link')).toBe(false);
    expect(await textInTar(path, 'usr/bin/helm')).toBe('program');
    expect(await textInTar(path, 'usr/bin/other')).toBeUndefined();
  });

  it('is refused if it ends too early, or is none', async () => {
    const readAll = async (bytes: Buffer): Promise<void> => {
      for await (const _file of filesInTar(
        (async function* () {
          yield bytes;
        })(),
      ));
    };
    const path = join(place, 'whole.tar');
    spawnSync('tar', ['-C', join(place, 'in'), '-cf', path, 'large']);
    await expect(readAll(readFileSync(path).subarray(0, 1000))).rejects.toMatchObject({ code: 'TAR_WRONG' });
    await expect(readAll(Buffer.alloc(1000, 'x'))).rejects.toMatchObject({ code: 'TAR_WRONG' });
  });
});

function tarOf(...names: readonly string[]): Buffer {
  const files = names.flatMap((name) => [
    tarHeader({ name, sizeBytes: 4 }, 0o644, new Date(0)),
    Buffer.from('text'),
    tarPadding(4),
  ]);
  return Buffer.concat([...files, tarEnd]);
}

async function namesIn(chunks: AsyncIterable<Uint8Array>, isStrict?: boolean): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const { name } of filesInTar(chunks, { isStrict })) names.push(name);
  return names;
}

describe('a tar that fleet writes', () => {
  // Around 990 bytes the length of a pax record gets a fourth digit.
  const deep = [988, 989, 990, 991].map((length) => 'folder/'.repeat(130).padEnd(length, 'x'));
  const names = ['short', `${'folder/'.repeat(20)}split`, long, `ü/${'é'.repeat(60)}`, ...deep];

  it('has long names that tar unpacks', async () => {
    const out = mkdtempSync(join(place, 'out-'));
    const { status, stderr } = spawnSync('tar', ['-xmf', '-', '-C', out], { input: tarOf(...names) });
    expect([status, String(stderr)]).toEqual([0, '']);
    for (const name of names) expect(readFileSync(join(out, name), 'utf8')).toBe('text');
    expect(await namesIn(Readable.from(tarOf(...names)), true)).toEqual(names);
  });

  it('has the bytes of earlier releases, because other bytes upgrade charts and upload images again', () => {
    const sha256 = (bytes: Buffer | string): string => createHash('sha256').update(bytes).digest('hex');
    expect(sha256(tarOf(...names.slice(0, 2), 'é'))).toBe(
      '23ef1a202b655f87c86f2ca5c70666a8a0413b2f79cdfb4c100f4975a8c4b86f',
    );
    expect(sha256(objectsArchive.base64)).toBe(
      '95c7cc8634361f0a503ebd4aa44fb44435c4128837428b5b02b252f70626056f',
    );
  });

  it('is refused by strict reading if it is cut off between two files', async () => {
    for (const length of [0, 1024]) {
      const cut = Readable.from(tarOf('a', 'b').subarray(0, length));
      await expect(namesIn(cut, true)).rejects.toThrow('it ends too early');
    }
  });
});

describe('reading a tar', () => {
  it('continues after a file that was read in part', async () => {
    const path = join(place, 'part.tar');
    spawnSync('tar', ['-C', join(place, 'in'), '-cf', path, 'large', 'usr/bin/helm']);
    const names: string[] = [];
    for await (const { name, content } of filesInTar(createReadStream(path))) {
      names.push(name);
      if (name === 'large') await namesIn(content).catch(({ code }) => names.push(code));
    }
    expect(names).toEqual(['large', 'TAR_WRONG', 'usr/bin/helm']);
  });
});

// In a new process, where the file fails to open while tar-stream is still being loaded.
it.each([
  ['core/archives/tar.ts', "textInTar(path, 'a')"],
  ['k3s/airgap/facts/archived-images.ts', 'filesInArchive(path).next()'],
])('%s rejects for a file that cannot be opened, and the process lives', (source, call) => {
  const program = `const [source, path] = process.argv.slice(1);
await (await import(source)).${call}.catch((error) => console.log(error.code));`;
  const args = [new URL(`../../../src/${source}`, import.meta.url).href, join(place, 'missing')];
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--import', 'tsx', '--input-type=module', '-e', program, ...args],
    { encoding: 'utf8' },
  );
  expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: 'ENOENT\n', stderr: '' });
});

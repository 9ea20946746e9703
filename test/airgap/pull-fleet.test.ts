import { cpSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { packBundle, unpackBundle } from '../../src/airgap/pack.ts';
import { pruneBundle } from '../../src/airgap/prune.ts';
import { pullBundle } from '../../src/airgap/pull.ts';
import { parseFleet } from '../../src/airgap/pull-fleet.ts';
import { verifyFolder } from '../../src/airgap/verify.ts';
import type { AirgapBundle } from '../../src/k3s/facts/airgap-bundle.ts';
import { airgapBundleJsonSchema } from '../../src/k3s/facts/airgap-bundle.ts';
import { airgapFolder, imagesIn } from '../../src/k3s/facts/airgap-folder.ts';
import { bundleOf } from '../../src/k3s/facts/airgap-inspection.ts';
import { type FreshBundle, freshBundle, withoutReleases } from './fresh-bundle.ts';
import { sha256 } from './releases-folder.ts';

let fresh: FreshBundle;
beforeEach(() => {
  fresh = freshBundle();
});

const pull = (...sources: string[]): Promise<AirgapBundle> =>
  pullBundle({ ...withoutReleases(fresh), fleet: sources.map(parseFleet) }, { attempts: 1 });

function published(name: string, content: string): string {
  const path = join(fresh.root, name);
  writeFileSync(path, content);
  return path;
}

describe('a bundle of format 1', () => {
  const old = join(import.meta.dirname, 'bundle-format-1');

  it('opens, and the next pull makes it format 2', async () => {
    cpSync(old, fresh.folder, { recursive: true });
    expect((await verifyFolder(fresh.folder)).isRight).toBe(true);
    expect(await bundleOf(fresh.folder)).toMatchObject({ format: 1, versions: ['v1.33.4+k3s1'] });
    expect(await pull()).toMatchObject({ format: 2, versions: ['v1.33.4+k3s1'] });
    expect((await verifyFolder(fresh.folder)).isRight).toBe(true);
  });
});

describe('fleet itself in a bundle', () => {
  it('is listed by the schema, runs, and is no image for nodes', async () => {
    const bundle = await pull(
      published('fleet-linux-x64', 'program'),
      published('fleet-macos-x64.tar.xz', 'x'),
    );
    expect(bundle.files.filter(({ kind }) => kind === 'fleet')).toMatchObject([
      { path: 'fleet/fleet-linux-x64', platform: 'linux-x64' },
      { path: 'fleet/fleet-macos-x64.tar.xz', platform: 'macos-x64' },
    ]);
    const written: unknown = JSON.parse(readFileSync(join(fresh.folder, 'bundle.json'), 'utf8'));
    expect(new Ajv().validate(airgapBundleJsonSchema(), written)).toBe(true);
    expect(statSync(join(fresh.folder, 'fleet/fleet-linux-x64')).mode & 0o111).toBe(0o111);
    const files = await airgapFolder(fresh.folder).read();
    expect(imagesIn(files, 'amd64', 'v1.33.4+k3s1')).toEqual([]);
  });

  it('takes the place of an earlier one for the same platform', async () => {
    await pull(published('fleet-linux-x64', 'old'), published('fleet-windows-x64.zip', 'windows'));
    const { files } = await pull(published('fleet-linux-x64.tar.xz', 'new'));
    expect(files.flatMap(({ kind, path }) => (kind === 'fleet' ? [path] : []))).toEqual([
      'fleet/fleet-linux-x64.tar.xz',
      'fleet/fleet-windows-x64.zip',
    ]);
    expect(existsSync(join(fresh.folder, 'fleet/fleet-linux-x64'))).toBe(false);
  });

  it('stays when releases are pruned, and runs when the bundle was packed', async () => {
    await pull(published('fleet-linux-x64', 'program'));
    await pruneBundle(fresh.folder, 1);
    const [there, packed] = [join(fresh.root, 'there'), join(fresh.root, 'bundle.tar')];
    await packBundle(fresh.folder, packed, undefined);
    await unpackBundle(packed, there);
    expect((await verifyFolder(there)).isRight).toBe(true);
    expect(statSync(join(there, 'fleet/fleet-linux-x64')).mode & 0o111).toBe(0o111);
  });

  it('is downloaded only if it is the one that was published', async () => {
    const folder = join(fresh.root, 'release');
    mkdirSync(folder);
    writeFileSync(join(folder, 'fleet-linux-arm64.tar.xz'), 'program');
    const sums = join(folder, 'sha256sums.txt');
    writeFileSync(sums, `${sha256('program')}  fleet-linux-arm64.tar.xz\n`);
    const server = createServer(({ url = '' }, response) => response.end(readFileSync(join(folder, url))));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const at = `http://127.0.0.1:${(server.address() as AddressInfo).port}/fleet-linux-arm64.tar.xz`;
    await pull(at);
    expect(readFileSync(join(fresh.folder, 'fleet/fleet-linux-arm64.tar.xz'), 'utf8')).toBe('program');
    writeFileSync(sums, `${sha256('another')}  fleet-linux-arm64.tar.xz\n`);
    await expect(pull(at)).rejects.toMatchObject({ code: 'DOWNLOAD_DAMAGED' });
  });

  it.each(['fleet', 'fleet-linux-riscv64', 'https://127.0.0.1/fleet-k3s-0.1.0.tgz'])(
    'needs its published name: not %s',
    (name) => {
      expect(() => parseFleet(name)).toThrow(/is not named like a fleet release file/);
    },
  );
});

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { packBundle, unpackBundle } from '../../src/airgap/pack.ts';
import { packVerified } from '../../src/airgap/pack-verified.ts';
import { pruneBundle } from '../../src/airgap/prune.ts';
import { type PullRequest, pullBundle } from '../../src/airgap/pull.ts';
import { rpmSignature, signingKeys } from '../../src/airgap/rpm-signature.ts';
import { verifyFolder } from '../../src/airgap/verify.ts';
import { armored, dearmored, publicKeysOf } from '../../src/core/archives/openpgp.ts';
import { textInTar } from '../../src/core/archives/tar.ts';
import { asFleetErrors, FleetError, FleetErrors } from '../../src/core/errors.ts';
import { Web } from '../../src/engine/http/web.ts';
import { HttpStatusError } from '../../src/engine/http/web-failure.ts';
import { archiveContent } from '../../src/k3s/airgap/facts/archived-images.ts';
import { desiredRelease } from '../../src/k3s/facts/release.ts';
import { airgapErrors } from '../../src/validate/airgap-files.ts';
import { fc } from '../core/fast-check.ts';
import {
  dockerFiles,
  ociFiles,
  packedBy,
  packedChart,
  type TarFiles,
  tarOfAll,
} from '../fleet/image-archives.ts';
import { provideProgram } from '../fleet/machine.ts';
import { type Damage, damaged, damages, withDamagedHeader, withOneDamaged } from './damage.ts';
import { type FreshBundle, freshBundle, withoutReleases } from './fresh-bundle.ts';
import { sha256 } from './releases-folder.ts';

/**
 * Each reader gets valid input that is cut off or corrupted at random. It accepts the input or names the file, within seconds.
 * `FLEET_SOAK` sets the number of damaged files for each reader.
 */

const soak = Number(process.env.FLEET_SOAK ?? 0);

/** Of a bug that was caught, and passed on as the reason why a file is damaged. */
const bugText =
  /Cannot read prop|is not a function|is not iterable|out of range|Invalid array length|allocation failed|call stack/;
const largestAllocationBytes = 256 * 1024 * 1024;

let fresh: FreshBundle;
beforeAll(async () => {
  for (const name of ['bzip2', 'lz4', 'zstd', 'sqlite3'])
    await provideProgram(name, name, 'its files are damaged');
});
beforeEach(() => {
  fresh = freshBundle();
});
afterEach(() => {
  vi.restoreAllMocks();
});

/**
 * @param named what each error must contain
 * @param read is first called without damage, and must then succeed
 */
async function survives(
  named: RegExp,
  runs: number,
  read: (damage: Damage | undefined) => Promise<unknown>,
): Promise<void> {
  const attempt = async (damage?: Damage): Promise<readonly FleetError[]> => {
    rmSync(fresh.folder, { recursive: true, force: true });
    mkdirSync(fresh.folder);
    return read(damage).then(() => [], asFleetErrors);
  };
  expect(await attempt()).toEqual([]);
  let refusals = 0;
  const property = fc.asyncProperty(damages, async (damage) => {
    const before = process.memoryUsage().arrayBuffers;
    const errors = await attempt(damage);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(largestAllocationBytes);
    for (const error of errors) {
      if (error.code === 'INTERNAL') throw error.cause;
      expect(error.message).toMatch(named);
      expect(error.message).not.toMatch(bugText);
    }
    refusals += Math.sign(errors.length);
  });
  await fc.assert(property, {
    numRuns: soak || runs,
    timeout: 30_000,
    endOnFailure: true,
  });
  expect(refusals).toBeGreaterThan(0);
}

function put(name: string, content: Buffer | string): string {
  const path = join(fresh.folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

const maybe = (content: Buffer | string, damage: Damage | undefined): Buffer =>
  damage === undefined ? Buffer.from(content) : damaged(content, damage);
const validate = async (): Promise<void> =>
  FleetErrors.throwIfAny(await airgapErrors(fresh.folder, undefined, false));
const fixture = (name: string): Buffer => readFileSync(join(import.meta.dirname, 'signed-packages', name));

describe('an image archive', () => {
  const images = [
    { name: 'example.org/web:1', content: sha256('a').repeat(40) },
    { name: 'example.org/db:2' },
  ];
  const layouts: Readonly<Record<string, TarFiles>> = {
    docker: dockerFiles(...images),
    oci: ociFiles(...images),
  };

  it.each(Object.entries(layouts))('of %s, with a damaged file or header', (_layout, files) =>
    survives(/^a\.tar /, 75, async (damage) => {
      const tar = tarOfAll(files);
      const damagedTars = damage && [
        tarOfAll(withOneDamaged(files, damage)),
        withDamagedHeader(tar, damage),
        damaged(tar, damage),
      ];
      put('a.tar', damagedTars?.[(damage?.value ?? 0) % 3] ?? tar);
      await validate();
    }),
  );

  it.each([
    ['gz', 'gzip', 30],
    ['zst', 'zstd', 50],
    ['bz2', 'bzip2', 5],
    ['lz4', 'lz4', 5],
  ])('.tar.%s is refused, or has the same images', async (ending, program, runs) => {
    const tar = tarOfAll(dockerFiles(...images));
    // With its size, the window is small, and fleet decodes it without the program.
    const packed = packedBy(program, tar, ...(program === 'zstd' ? [`--stream-size=${tar.length}`] : []));
    await survives(/^a\.tar\.\w+ /, runs, async (damage) => {
      const path = put(`a.tar.${ending}`, maybe(packed, damage));
      await validate();
      expect((await archiveContent(path)).images.flatMap(({ names }) => names)).toEqual(
        images.map(({ name }) => name),
      );
    });
  });
});

it('a tar with long names', () => {
  const tar = tarOfAll({ ['long/'.repeat(60).concat('name')]: 'text', 'index.json': '{}' });
  return survives(/a\.tar /, 50, (damage) =>
    textInTar(
      put('a.tar', damage && damage.value % 2 === 0 ? withDamagedHeader(tar, damage) : maybe(tar, damage)),
      'index.json',
    ),
  );
});

it.each([
  ['a.rpm', fixture('rsa2048.rpm')],
  ['charts/a.tgz', packedChart('shop')],
  ['k3s', readFileSync('/bin/true')],
])('%s in a directory', (name, bytes) =>
  survives(/a\.rpm|a\.tgz|k3s/, 30, async (damage) => {
    put(name === 'k3s' && process.arch === 'arm64' ? 'k3s-arm64' : name, maybe(bytes, damage));
    await validate();
  }),
);

it.each(['rsa2048', 'ed25519'])('an OpenPGP key or a signature of %s gets a verdict', async (kind) => {
  const [text, rpm] = [fixture(`${kind}.asc`), fixture(`${kind}.rpm`)];
  const key = dearmored(text.toString());
  const verdicts = new Set<string>();
  const property = fc.asyncProperty(damages, async (damage) => {
    publicKeysOf(damaged(key, damage));
    // The checksum of the armor finds damage to the key.
    for (const { fingerprint } of publicKeysOf(damaged(text, damage)))
      expect(fingerprint).toBe(publicKeysOf(key)[0]?.fingerprint);
    const spoilt = armored(damaged(key, damage));
    verdicts.add((await rpmSignature(put('a.rpm', rpm), signingKeys(spoilt))).verdict);
    // The signature is in the first kilobyte.
    const signed = Buffer.concat([damaged(rpm.subarray(0, 1024), damage), rpm.subarray(1024)]);
    verdicts.add((await rpmSignature(put('a.rpm', signed), signingKeys(text.toString()))).verdict);
  });
  await fc.assert(property, { numRuns: soak || 50, timeout: 30_000, endOnFailure: true });
  expect([...verdicts]).toEqual(expect.arrayContaining(['right', 'foreign', 'unread']));
});

describe('a repository', () => {
  const origin = 'https://repository.invalid';

  /** Without a socket, because a damaged address could be anybody's. */
  function pullFrom(files: TarFiles, request: Partial<PullRequest>): Promise<unknown> {
    const bytesAt = (url: string): Buffer => {
      const content = files[url.slice(origin.length + 1)];
      if (url.startsWith(origin) && content !== undefined) return Buffer.from(content);
      const cause = new HttpStatusError(404, 'Not Found', new Headers() as never);
      throw new FleetError({ code: 'DOWNLOAD_FAILED', message: `cannot download ${url}`, cause });
    };
    vi.spyOn(Web.prototype, 'answer').mockImplementation(async (url) => ({
      bytes: bytesAt(url),
      mediaType: '',
    }));
    vi.spyOn(Web.prototype, 'file').mockImplementation(async (url, path) => {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, bytesAt(url));
    });
    return pullBundle({ ...withoutReleases(fresh), ...request }, {});
  }

  const name = 'k3s-selinux-1.6-1.el9.noarch.rpm';
  const rpm = fixture('ed25519.rpm');
  const primary = `<?xml version="1.0"?><metadata><package type="rpm"><name>k3s-selinux</name><arch>noarch</arch>
<version epoch="0" ver="1.6" rel="1.el9"/><checksum type="sha256">${sha256(rpm)}</checksum>
<location xml:base="${origin}/el9" href="${name}"/><format><rpm:provides><rpm:entry name="k3s-selinux" flags="EQ" ver="1.6"/></rpm:provides>
<rpm:requires><rpm:entry name="container-selinux" flags="GE" epoch="3" ver="2.191"/></rpm:requires></format></package></metadata>`;
  const repomdOf = (list: Buffer, type = 'primary'): string =>
    `<?xml version="1.0"?><repomd><data type="${type}"><checksum type="sha256">${sha256(list)}</checksum><location href="repodata/list"/></data></repomd>`;
  const list = gzipSync(primary);
  const metalink = `<?xml version="1.0"?><metalink><files><file name="repomd.xml"><hash type="sha256">${sha256(repomdOf(list))}</hash>
<url preference="100">${origin}/el9/repodata/repomd.xml</url></file></files></metalink>`;
  const listed = (bytes: Buffer, type?: string): TarFiles => ({
    'el9/repodata/list': bytes,
    'el9/repodata/repomd.xml': repomdOf(bytes, type),
  });
  const pullPolicy = (files: TarFiles, path = 'el9'): Promise<unknown> =>
    pullFrom(
      { ...listed(list), [`el9/${name}`]: rpm, 'key.asc': fixture('ed25519.asc'), ...files },
      {
        selinux: {
          targets: ['el9'],
          policyUrl: undefined,
          policy: { repository: `${origin}/${path}`, key: `${origin}/key.asc` },
          distribution: new Map(),
          keys: [],
        },
      },
    );
  const anAddress = /repository\.invalid|cannot download|\.rpm|valid RPM file name/;

  it.each<[string, (damage: Damage | undefined) => Promise<unknown>]>([
    ['repomd.xml', (damage) => pullPolicy({ 'el9/repodata/repomd.xml': maybe(repomdOf(list), damage) })],
    ['primary.xml', (damage) => pullPolicy(listed(maybe(primary, damage)))],
    ['primary.xml.gz', (damage) => pullPolicy(listed(maybe(list, damage)))],
    ['a metalink', (damage) => pullPolicy({ 'mirrors?a': maybe(metalink, damage) }, 'mirrors?a')],
    [
      'a mirror list',
      (damage) => pullPolicy({ 'mirrors?a': maybe(`# near\n${origin}/el9\n`, damage) }, 'mirrors?a'),
    ],
    ['a key', (damage) => pullPolicy({ 'key.asc': maybe(fixture('ed25519.asc'), damage) })],
  ])('of RPMs, with %s', (_file, read) => survives(anAddress, 30, read));

  it('of RPMs, with primary.sqlite', async () => {
    const path = join(fresh.root, 'primary.sqlite');
    execFileSync('sqlite3', [path], {
      input: `PRAGMA page_size = 512;
CREATE TABLE packages (pkgKey, name, arch, epoch, version, release, location_href, location_base, checksum_type, pkgId);
CREATE TABLE provides (pkgKey, name, flags, epoch, version, release);
CREATE TABLE requires (pkgKey, name, flags, epoch, version, release);
INSERT INTO packages VALUES (1, 'k3s-selinux', 'noarch', 0, '1.6', '1.el9', '${name}', '', 'sha256', '${sha256(rpm)}');`,
    });
    await survives(anAddress, 15, (damage) =>
      pullPolicy(listed(maybe(readFileSync(path), damage), 'primary_db')),
    );
  });

  const chart = packedChart('shop');
  const entry = { version: '1.0.0', urls: ['shop-1.0.0.tgz'], digest: sha256(chart) };
  it.each([
    [
      'YAML',
      `apiVersion: v1\nentries:\n  shop:\n  - version: 1.0.0\n    digest: ${entry.digest}\n    urls:\n    - shop-1.0.0.tgz\n`,
    ],
    ['JSON', JSON.stringify({ entries: { shop: [entry] } })],
  ])('of charts, with an index in %s', (_form, index) =>
    survives(/index\.yaml|cannot download/, 30, (damage) =>
      pullFrom(
        { 'index.yaml': maybe(index, damage), 'shop-1.0.0.tgz': chart },
        {
          charts: [
            { name: 'shop', version: (damage?.at ?? 0) % 2 === 0 ? '1.0.0' : undefined, repository: origin },
          ],
        },
      ),
    ),
  );
});

describe('a bundle', () => {
  const source = join(import.meta.dirname, 'bundle-format-1');

  it('with a damaged bundle.json', () => {
    const image = tarOfAll(ociFiles({ name: 'example.org/web:1' }));
    const list = JSON.parse(readFileSync(join(source, 'bundle.json'), 'utf8'));
    const [sizeBytes, origin] = [image.length, 'example.org'];
    list.files.push({
      path: 'images/web.tar',
      kind: 'image',
      image: 'example.org/web:1',
      sizeBytes,
      sha256: sha256(image),
      origin,
    });
    list.versions.unshift('v1.32.1+k3s1');
    return survives(/bundle\.json|failed verification: \S/, 30, async (damage) => {
      cpSync(source, fresh.folder, { recursive: true });
      put('images/web.tar', image);
      put('bundle.json', maybe(JSON.stringify(list), damage));
      await desiredRelease('stable', '', fresh.folder).read();
      await packVerified(fresh.folder, join(fresh.root, 'k3s.tar'), undefined);
      await pruneBundle(fresh.folder, 1);
    });
  });

  it('in a damaged pack is refused, fails verification, or is complete', async () => {
    const [path = ''] = await packBundle(source, join(fresh.root, 'k3s.tar'), undefined);
    const pack = readFileSync(path);
    await survives(/k3s\.tar |bundle\.json/, 30, async (damage) => {
      writeFileSync(
        path,
        damage && damage.value % 2 === 0 ? withDamagedHeader(pack, damage) : maybe(pack, damage),
      );
      await unpackBundle(path, fresh.folder);
      const { kind, isRight } = await verifyFolder(fresh.folder);
      expect(kind).toBe('bundle');
      const script = (folder: string): string => readFileSync(join(folder, 'k3s-install.sh'), 'utf8');
      if (isRight) expect(script(fresh.folder)).toBe(script(source));
    });
  });
});

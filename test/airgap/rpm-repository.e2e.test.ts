import { createHash } from 'node:crypto';
import { createReadStream, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { packagesOf } from '../../src/airgap/rpm-repository.ts';
import { Web } from '../../src/engine/http/web.ts';
import { runCommand } from '../fleet/docker.ts';
import { provideProgram } from '../fleet/machine.ts';

/** Repositories in the forms that createrepo_c can give them. */

const recipe = `set -e
for version in 1.2 1.10; do
  printf 'Name: shop-policy\\nVersion: %s\\nRelease: 1\\nSummary: x\\nLicense: x\\nBuildArch: noarch\\nRequires: base >= 3:2.1-4\\n%%description\\nx\\n%%files\\n' $version > spec
  rpmbuild -bb --define "_rpmdir $PWD" --define "_topdir $PWD/top" spec > log 2>&1 || { cat log >&2; exit 1; }
done
repository() {
  name=$1; shift; mkdir -p "$name/files"; cp noarch/*.rpm "$name/files"
  createrepo_c -q "$@" "$name" 2> log || { cat log >&2; exit 1; }
}
repository plain --general-compress-type=gz
repository xz --general-compress-type=xz
repository bz2 --general-compress-type=bz2
repository sha1 --checksum=sha
repository sha512 --checksum=sha512
repository mixed --repomd-checksum=sha1
repository based --baseurl=http://127.0.0.1:1/nowhere
repository database --database
cd database/repodata; modifyrepo_c --remove primary . > /dev/null; rm -f *-primary.xml*; cd ../..
gunzip plain/repodata/*-primary.xml.gz`;

const names = new Set(['shop-policy']);
const asked: string[] = [];
let place: string;
let server: Server;
let origin: string;
/** Texts at addresses that are no files. */
const pages = new Map<string, string>();

beforeAll(async () => {
  for (const [program, debianPackage] of [
    ['rpmbuild', 'rpm'],
    ['createrepo_c', 'createrepo-c'],
    ['sqlite3', 'sqlite3'],
    ['xz', 'xz-utils'],
    ['bzip2', 'bzip2'],
  ] as const)
    await provideProgram(program, debianPackage, 'packages are listed by real repositories');
  place = mkdtempSync(join(tmpdir(), 'fleet-repositories-'));
  const made = await runCommand('sh', ['-c', recipe], { cwd: place, env: { ...process.env, HOME: place } });
  if (made.code !== 0) throw new Error(made.stderr);
  server = createServer(async (request, response) => {
    asked.push(request.url ?? '');
    const page = pages.get(request.url ?? '');
    if (page !== undefined) return response.end(page);
    const file = join(place, new URL(request.url ?? '/', 'http://any').pathname);
    const isFile = (await stat(file).catch(() => undefined))?.isFile() === true;
    if (!isFile) return response.writeHead(404).end();
    return createReadStream(file).pipe(response);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  vi.stubEnv('no_proxy', '127.0.0.1');
});
afterAll(() => {
  vi.unstubAllEnvs();
  server?.close();
  rmSync(place, { recursive: true, force: true });
});
beforeEach(() => {
  asked.length = 0;
});

const newest = async (address: string) =>
  (await packagesOf(new Web({ firstPauseMs: 1 }), address, names)).find(({ version }) => version === '1.10');
const expected = (folder: string) => ({
  url: `${origin}/${folder}/files/shop-policy-1.10-1.noarch.rpm`,
  sha256: createHash('sha256')
    .update(readFileSync(join(place, 'plain', 'files', 'shop-policy-1.10-1.noarch.rpm')))
    .digest('hex'),
  requires: expect.arrayContaining([
    { name: 'base', comparison: 'GE', version: { epoch: 3, version: '2.1', release: '4' } },
  ]),
  provides: expect.arrayContaining([
    { name: 'shop-policy', comparison: 'EQ', version: { epoch: 0, version: '1.10', release: '1' } },
  ]),
});

describe('a repository', () => {
  it.each(['xz', 'bz2', 'sha1', 'sha512', 'mixed', 'database'])('%s', async (folder) => {
    expect(await newest(`${origin}/${folder}`)).toMatchObject(expected(folder));
  });

  it('with packages elsewhere', async () => {
    expect((await newest(`${origin}/based/`))?.url).toBe(
      'http://127.0.0.1:1/nowhere/files/shop-policy-1.10-1.noarch.rpm',
    );
  });

  it('with a damaged list is refused', async () => {
    // Its file is no longer the one that repomd.xml describes.
    await expect(newest(`${origin}/plain`)).rejects.toMatchObject({ code: 'DOWNLOAD_FAILED' });
    pages.set('/wrong/repodata/repomd.xml', readFileSync(join(place, 'xz/repodata/repomd.xml'), 'utf8'));
    const [, path = ''] =
      /href="(repodata\/[^"]*primary\.xml[^"]*)"/.exec(pages.get('/wrong/repodata/repomd.xml') ?? '') ?? [];
    pages.set(`/wrong/${path}`, 'damaged');
    await expect(newest(`${origin}/wrong`)).rejects.toMatchObject({
      code: 'RPM_METADATA',
      message: expect.stringMatching(/its sha256 is not [0-9a-f]{64}/),
    });
  });
});

describe('a list of mirrors', () => {
  const metalink = (sum: string): string => `<?xml version="1.0" encoding="utf-8"?>
<metalink version="3.0" xmlns="http://www.metalinker.org/" xmlns:mm0="http://fedorahosted.org/mirrormanager">
 <files><file name="repomd.xml">
  <verification><hash type="md5">0</hash><hash type="sha256">${'0'.repeat(64)}</hash></verification>
  <mm0:alternates><mm0:alternate><hash type="sha256">${sum}</hash></mm0:alternate></mm0:alternates>
  <resources maxconnections="1">
   <url protocol="rsync" type="rsync" preference="100">rsync://127.0.0.1:1/xz/repodata/repomd.xml</url>
   <url protocol="http" type="http" preference="98">${origin}/xz/repodata/repomd.xml</url>
   <url protocol="http" type="http" preference="99">${origin}/gone/repodata/repomd.xml</url>
  </resources>
 </file></files>
</metalink>`;
  const sumOf = (folder: string): string =>
    createHash('sha256')
      .update(readFileSync(join(place, folder, 'repodata/repomd.xml')))
      .digest('hex');

  it.each(['/mirrors?arch=x86_64&repo=AppStream', '/mirrors'])('as plain text at %s', async (path) => {
    pages.set(path, `# nearest first\n${origin}/gone/\n${origin}/xz\n`);
    expect(await newest(`${origin}${path}`)).toMatchObject(expected('xz'));
    expect(asked.filter((one) => one.startsWith('/gone'))).toEqual(['/gone/repodata/repomd.xml']);
  });

  it('as a metalink, whose sum decides', async () => {
    pages.set('/metalink?repo=a', metalink(sumOf('xz')));
    expect(await newest(`${origin}/metalink?repo=a`)).toMatchObject(expected('xz'));
    expect(asked[1]).toBe('/gone/repodata/repomd.xml');
    pages.set('/metalink?repo=a', metalink(sumOf('bz2')));
    await expect(newest(`${origin}/metalink?repo=a`)).rejects.toMatchObject({
      code: 'RPM_METADATA',
      message: expect.stringContaining('not the file that the metalink describes'),
    });
  });

  it('that is a page of a web server is refused', async () => {
    pages.set('/mirrors?none', '<html><body>Not found</body></html>');
    await expect(newest(`${origin}/mirrors?none`)).rejects.toMatchObject({ code: 'RPM_METADATA' });
    pages.set('/page', '<html><body>Not found</body></html>');
    await expect(newest(`${origin}/page`)).rejects.toMatchObject({
      code: 'DOWNLOAD_FAILED',
      message: expect.stringContaining('/page/repodata/repomd.xml: 404'),
    });
  });
});

import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  airgapFolder,
  chartsIn,
  filesFor,
  imagesIn,
  manifestsIn,
  selinuxFilesIn,
} from '../../../src/k3s/facts/airgap-folder.ts';
import { airgapInspection } from '../../../src/k3s/facts/airgap-inspection.ts';
import { desiredRelease, releaseAt } from '../../../src/k3s/facts/release.ts';
import { type Stop, upgradePath } from '../../../src/k3s/rules/upgrade-path.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { machines, program, sha256 } from '../../airgap/releases-folder.ts';

let folder: string;
const put = (name: string, content: Buffer | string): void => {
  mkdirSync(join(folder, name, '..'), { recursive: true });
  writeFileSync(join(folder, name), content);
};

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'fleet-airgap-folder-'));
  process.env.FLEET_CACHE = join(folder, '.cache');
});
afterEach(() => {
  delete process.env.FLEET_CACHE;
  rmSync(folder, { recursive: true, force: true });
});

describe('an airgap folder', () => {
  it('has its own files and those of releases and images', async () => {
    for (const name of [
      'k3s',
      '.k3s.part',
      'v1.34.1+k3s1/k3s',
      'v1.34.1+k3s1/.x.part',
      'images/own.tar',
      'old/k3s',
    ])
      put(name, 'x');
    const files = await airgapFolder(folder).read();
    expect(files.map(({ name }) => name)).toEqual(['images/own.tar', 'k3s', 'v1.34.1+k3s1/k3s']);
    expect(filesFor(files, 'v1.34.1+k3s1').map(({ name }) => name)).toEqual([
      'v1.34.1+k3s1/k3s',
      'images/own.tar',
    ]);
    expect(filesFor(files, 'v1.33.4+k3s1').map(({ name }) => name)).toEqual(['images/own.tar', 'k3s']);
  });

  it('has folders for charts, manifests and packages', async () => {
    for (const name of [
      'charts/a-1.tgz',
      'charts/x.txt',
      'manifests/a.yaml',
      'manifests/b.sh',
      'selinux/el9/a.rpm',
      'selinux/el9/deep/b.rpm',
      'selinux/sle/a.rpm',
    ])
      put(name, 'x');
    const files = await airgapFolder(folder).read();
    const names = (found: readonly { name: string }[]): readonly string[] => found.map(({ name }) => name);
    expect(names(chartsIn(files))).toEqual(['charts/a-1.tgz']);
    expect(names(manifestsIn(files))).toEqual(['manifests/a.yaml']);
    expect(names(selinuxFilesIn(files, 'el9'))).toEqual(['selinux/el9/a.rpm']);
    expect(imagesIn(files, 'amd64', 'v1.33.4+k3s1')).toEqual([]);
    expect((await airgapInspection(folder).read()).files.get('charts/a-1.tgz')?.sha256).toBe(sha256('x'));
  });

  it('assigns images to an architecture only by whole words in their names', async () => {
    const names = [
      'alarm.tar',
      'swarm-1.tar',
      'x-amd64.tar',
      'x-arm64.tar',
      'x-arm.tar',
      'y_armhf.tar.gz',
      'z.armv7.tar',
    ];
    for (const name of names) put(`images/${name}`, 'x');
    const files = await airgapFolder(folder).read();
    const of = (arch: 'amd64' | 'arm64' | 'arm'): readonly string[] =>
      imagesIn(files, arch, 'v1.33.4+k3s1').map(({ name }) => name.slice('images/'.length));
    expect(of('amd64')).toEqual(['alarm.tar', 'swarm-1.tar', 'x-amd64.tar']);
    expect(of('arm64')).toEqual(['alarm.tar', 'swarm-1.tar', 'x-arm64.tar']);
    expect(of('arm')).toEqual(['alarm.tar', 'swarm-1.tar', 'x-arm.tar', 'y_armhf.tar.gz', 'z.armv7.tar']);
  });

  it('detects the architecture and release of binaries', async () => {
    // A version across the border of two reads.
    const border = program(machines.amd64, '', 5_000_000);
    border.fill(0, 64);
    border.write('v1.33.4+k3s1', 4 * 1024 * 1024 - 5, 'latin1');
    put('k3s', border);
    put('k3s-arm64', program(machines.arm64, 'v1.33.4+k3s1 and v1.32.1-rc2+k3s10'));
    put('k3s-armhf', '<html>not found</html>');
    put('k3s-amd64', '#!/bin/sh\n# better than v1.32.1+k3s1\n');
    const { files } = await airgapInspection(folder).read();
    expect(files.get('k3s')).toMatchObject({ machine: 'amd64', releases: ['v1.33.4+k3s1'] });
    expect(files.get('k3s-arm64')).toMatchObject({
      machine: 'arm64',
      releases: ['v1.32.1-rc2+k3s10', 'v1.33.4+k3s1'],
    });
    expect(files.get('k3s-armhf')?.machine).toBeUndefined();
    expect(files.get('k3s-amd64')).toMatchObject({ machine: 'any', releases: [] });
  });

  it('compares files with the lists of sums in the folder, under both names', async () => {
    const binary = program(machines.amd64, 'v1.33.4+k3s1');
    put('k3s-amd64', binary);
    put('own.tar', 'x');
    put('sha256sum-amd64.txt', `${sha256(binary)}  k3s\n`);
    const { files } = await airgapInspection(folder).read();
    expect(files.get('k3s-amd64')?.published).toEqual({ sha256: sha256(binary), by: 'sha256sum-amd64.txt' });
    expect(files.get('own.tar')?.published).toBeUndefined();
  });

  it('reads a large file again if it changed while its size and time did not', async () => {
    const [one, two] = [randomBytes(9_000_000), randomBytes(9_000_000)];
    const time = new Date(1_700_000_000_000);
    for (const content of [one, two]) {
      put('a.tar', content);
      utimesSync(join(folder, 'a.tar'), time, time);
      const { files } = await airgapInspection(folder).read();
      expect(files.get('a.tar')?.sha256).toBe(sha256(content));
    }
  });

  it.each([
    ['no JSON', '{', /bundle\.json/],
    ['another form', '{"format": 2}', /bundle\.json/],
  ])('with a list that is %s is refused', async (_what, text, message) => {
    put('bundle.json', text);
    await expect(airgapInspection(folder).read()).rejects.toMatchObject({
      code: 'AIRGAP_BUNDLE',
      message: expect.stringMatching(message),
    });
  });

  it('resolves a channel without network access', async () => {
    const asked = (channel: string) => desiredRelease(channel, 'https://unused.invalid', folder).read();
    await expect(asked('stable')).rejects.toMatchObject({ code: 'CHANNEL_OFFLINE' });
    for (const version of ['v1.33.9+k3s1', 'v1.33.10+k3s1', 'v1.34.1+k3s1', 'v1.35.0-rc1+k3s1'])
      put(`${version}/k3s`, 'x');
    expect((await asked('stable')).text).toBe('v1.34.1+k3s1');
    expect((await asked('v1.33')).text).toBe('v1.33.10+k3s1');
    await expect(asked('v1.32')).rejects.toMatchObject({
      code: 'CHANNEL_OFFLINE',
      fix: expect.stringMatching(/pull --version \S*v1\.34\.1\+k3s1\S*,v1\.32 --out/),
    });
  });

  it('is to be created only if it does not exist', async () => {
    put('file', 'x');
    await expect(airgapFolder(`${folder}/none`).read()).rejects.toMatchObject({
      code: 'AIRGAP_DIR',
      message: expect.stringMatching(/does not exist$/),
      fix: expect.stringContaining('create the directory'),
    });
    await expect(airgapFolder(`${folder}/file`).read()).rejects.toMatchObject({
      message: expect.stringMatching(/cannot be read$/),
    });
  });

  it('has the releases that an upgrade leads through, or is said to lack them', async () => {
    const way = (from: string, to: string) =>
      upgradePath([mustParseVersion(from)], mustParseVersion(to), true).between;
    const [first, ...more] = way('v1.32.5+k3s1', 'v1.35.0+k3s1');
    const at = (stop = first) => releaseAt(stop as Stop, 'https://unused.invalid', folder);
    for (const version of ['v1.33.4+k3s1', 'v1.33.12+k3s1']) put(`${version}/k3s`, 'x');
    await expect(at()).rejects.toMatchObject({
      code: 'CHANNEL_OFFLINE',
      message: expect.stringMatching(/lacks v1\.33\.10\+k3s1/),
    });
    await expect(at(more[0])).rejects.toMatchObject({
      message: expect.stringMatching(/lacks a release of v1\.34/),
    });
    put('v1.33.8+k3s1/k3s', 'x');
    put('v1.34.1+k3s1/k3s', 'x');
    expect([(await at()).text, (await at(more[0])).text]).toEqual(['v1.33.8+k3s1', 'v1.34.1+k3s1']);
  });
});

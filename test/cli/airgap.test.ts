import { createHash, generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { freshBundle } from '../airgap/fresh-bundle.ts';
import { releasesIn } from '../airgap/releases-folder.ts';
import { startReleaseServer } from '../fleet/release-server.ts';
import { emptyFolder, fleet, startFleet } from './run-fleet.ts';

describe('fleet airgap pull', () => {
  it.each<[string, readonly string[], RegExp]>([
    ['an image', ['--images', 'Not/An image'], /"Not\/An image" is not the name of a container image/],
    ['a chart', ['--chart', 'shop'], /"shop" does not name a chart/],
    ['a system', ['--selinux', 'el5'], /no SELinux policy for "el5", only for el7, el8/],
    [
      'a repository without a system',
      ['--selinux', 'el9', '--rpm-repo', 'https://a.b/c'],
      /--rpm-repo takes a system/,
    ],
    ['a repository for another system', ['--selinux', 'el9', '--rpm-repo', 'el8=https://a.b/c'], /names el8/],
    ['a key for nothing', ['--rpm-key', 'x.asc'], /--selinux is missing/],
    [
      'a key that signs nothing',
      ['--sign-key', '/dev/null'],
      /\/dev\/null is not an Ed25519 or P-256 private key/,
    ],
    ['registries that are not there', ['--registries', 'nowhere.yaml'], /cannot read nowhere\.yaml/],
  ])('refuses %s before it fetches anything', (_what, flags, message) => {
    const out = join(emptyFolder(), 'bundle');
    const { code, err } = fleet(['airgap', 'pull', '--version', 'v1.33.4+k3s1', '--out', out, ...flags]);
    expect({ code, err }).toEqual({ code: 64, err: expect.stringMatching(message) });
  });
});

describe('an inventory', () => {
  it('is read only where -i names it', () => {
    const env = { FLEET_INVENTORY: 'nowhere.yml' };
    // A release and a wrong chart: the command ends before it would fetch anything.
    const wrong = ['airgap', 'pull', '--version', 'v1.33.4+k3s1', '--chart', 'shop'];
    expect(fleet(wrong, { env }).err).toMatch(/"shop" does not name a chart/);
    const { code, err } = fleet([...wrong, '-i', 'nowhere.yml']);
    expect({ code, err }).toEqual({ code: 64, err: expect.stringContaining('nowhere.yml') });
  });

  it.each([
    ['--limit', ['airgap', 'pull', '--limit', 'server-1']],
    ['--inventory', ['airgap', 'verify', '-i', 'inventory.yml']],
  ])('gives %s a meaning', (flag, args) => {
    const { code, err } = fleet(args);
    expect({ code, err }).toEqual({
      code: 64,
      err: expect.stringContaining(`${flag} applies only to fleet airgap pull with -i`),
    });
  });
});

describe('fleet airgap verify', () => {
  it('says that only the signature is missing, which pull would not fetch', () => {
    const folder = emptyFolder();
    const key = join(emptyFolder(), 'bundle.pub');
    writeFileSync(key, generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }));
    writeFileSync(join(folder, 'k3s'), '#!/bin/sh\n');
    const sum = createHash('sha256').update('#!/bin/sh\n').digest('hex');
    writeFileSync(join(folder, 'sha256sum-amd64.txt'), `${sum}  k3s\n`);
    const { code, err } = fleet(['airgap', 'verify', folder, '--verify-key', key]);
    expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('not signed by that key') });
  });
});

it('a bundle is pruned, packed and unpacked, and lists the release that stayed', async () => {
  const { root: cwd } = freshBundle();
  const [older, newer] = ['v1.33.4+k3s1', 'v1.33.5+k3s1'];
  await using server = await startReleaseServer({
    artifacts: releasesIn(join(cwd, 'releases'), [older, newer], 1000),
  });
  const sources = [
    '--artifact-url',
    `${server.releasesUrl}/download`,
    '--install-script',
    server.installScriptUrl,
  ];
  // Not `fleet`, which would keep this process from serving the releases.
  const pulled = await startFleet(['airgap', 'pull', '--version', `${older},${newer}`, ...sources], cwd)
    .ended;
  expect(pulled).toMatchObject({ code: 0 });
  const airgap = (...args: string[]): string => {
    const ended = fleet(['airgap', ...args], { cwd });
    expect(ended).toMatchObject({ code: 0 });
    return ended.out;
  };
  expect(airgap('ls')).toContain(`${older}/k3s`);
  airgap('prune', '--keep', '1');
  airgap('pack', 'airgap', '--out', 'k3s.tar');
  airgap('unpack', 'k3s.tar', '--out', 'carried');
  const listed = airgap('ls', 'carried');
  expect(listed).toContain(`${newer}/k3s`);
  expect(listed).not.toContain(older);
});

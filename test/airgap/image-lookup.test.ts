import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { archiveIndex, releasesWithout } from '../../src/airgap/image-lookup.ts';
import type { Manifest } from '../../src/airgap/registry.ts';
import { parseImageName } from '../../src/k3s/registries/rules/image-name.ts';
import { mustParseVersion } from '../../src/k3s/rules/version.ts';

const manifestOf = (text: string): Manifest => ({
  bytes: Buffer.from(text),
  mediaType: 'application/vnd.oci.image.manifest.v1+json',
  digest: `sha256:${createHash('sha256').update(text).digest('hex')}`,
  content: {},
});
const platform = manifestOf('linux/amd64');
const whole = manifestOf('all platforms');

const old = 'v1.34.2+k3s1';
const recent = 'v1.34.3+k3s1';

interface Entry {
  readonly digest: string;
  readonly annotations: Readonly<Record<string, string>>;
}
/** The names under which containerd stores the images of an archive, with the digests of their manifests. */
const stored = (indexText: string): [string, string][] =>
  (JSON.parse(indexText) as { manifests: Entry[] }).manifests.map(({ digest, annotations }) => [
    annotations['io.containerd.image.name'] ?? '',
    digest,
  ]);

describe('the index of an image archive', () => {
  it('has only the name of an image without a digest', () => {
    for (const release of [old, recent]) {
      const image = parseImageName('a.b/web:1');
      const { text, indexes } = archiveIndex(image, platform, [whole], [mustParseVersion(release)]);
      expect(stored(text)).toEqual([['a.b/web:1', platform.digest]]);
      expect(indexes).toEqual([]);
    }
  });

  it('names the index of the registry where k3s adds the digest', () => {
    const image = parseImageName(`a.b/web:1@${whole.digest}`);
    const { text, indexes } = archiveIndex(image, platform, [whole], [mustParseVersion(recent)]);
    expect(stored(text)).toEqual([
      ['a.b/web:1', platform.digest],
      [`a.b/web:1@${whole.digest}`, whole.digest],
    ]);
    expect(indexes).toEqual([whole]);
  });

  it.each([[[]], [[old]], [[recent, old]]])('has the digests themselves for releases %j', (releases) => {
    const image = parseImageName(`a.b/web:1@${whole.digest}`);
    const { text, indexes } = archiveIndex(image, platform, [whole], releases.map(mustParseVersion));
    expect(stored(text)).toEqual([
      ['a.b/web:1', platform.digest],
      [`a.b/web@${whole.digest}`, platform.digest],
      [`a.b/web@${platform.digest}`, platform.digest],
    ]);
    expect(indexes).toEqual([]);
  });
});

describe('what pods look up', () => {
  const names = [
    'a.b/web:1',
    `a.b/web:1@${whole.digest}`,
    `a.b/web@${whole.digest}`,
    `a.b/web@${platform.digest}`,
  ];
  it.each(names.flatMap((name) => [[old], [recent], [old, recent]].map((releases) => ({ name, releases }))))(
    'is there for $name and $releases',
    ({ name, releases }) => {
      const image = parseImageName(name);
      const indexes = name.includes(platform.digest) ? [] : [whole];
      const { text } = archiveIndex(image, platform, indexes, releases.map(mustParseVersion));
      expect(releasesWithout(image, text, releases)).toEqual([]);
    },
  );

  it('is missing where an archive has only the name with the tag', () => {
    const { text } = archiveIndex(parseImageName('a.b/web:1'), platform);
    const missing = (digest: string) =>
      releasesWithout(parseImageName(`a.b/web:1@${digest}`), text, [old, recent]);
    expect(missing(whole.digest)).toEqual([old, recent]);
    // k3s adds the digest of the manifest, since the later release.
    expect(missing(platform.digest)).toEqual([old]);
  });
});

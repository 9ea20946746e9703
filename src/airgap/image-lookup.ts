import { type ImageName, imageText, parseImageName } from '../k3s/registries/rules/image-name.ts';
import { hasFeature } from '../k3s/rules/k3s-features.ts';
import { type K3sVersion, parseVersion } from '../k3s/rules/version.ts';
import { hexOf, type Manifest } from './registry.ts';

const nameKey = 'io.containerd.image.name';

/** `index.json` of an image archive: the names under which containerd stores the image. */
export interface ArchiveIndex {
  readonly text: string;
  /** The indexes of the registry that the archive must contain. */
  readonly indexes: readonly Manifest[];
}

/**
 * For `name:tag@sha256:…` Kubernetes looks up `name@sha256:…`, mostly the digest of an index for several architectures. With that index in
 * the archive, k3s adds the name itself. Older versions do not, so their archives contain it. Newer versions would report an error for
 * such a name at each start.
 * @param indexes the indexes that lead to the manifest, the multi-architecture one first
 * @param releases the k3s versions that may import the archive; empty if unknown
 */
export function archiveIndex(
  image: ImageName,
  manifest: Manifest,
  indexes: readonly Manifest[] = [],
  releases: readonly K3sVersion[] = [],
): ArchiveIndex {
  const entry = (target: Manifest, name: ImageName, tag?: string): object => ({
    mediaType: target.mediaType,
    digest: target.digest,
    size: target.bytes.length,
    // containerd reads the name of the image from the first annotation, OCI tools from the second.
    annotations: {
      [nameKey]: imageText(name),
      ...(tag === undefined ? {} : { 'org.opencontainers.image.ref.name': tag }),
    },
  });
  const textOf = (manifests: readonly object[]): string =>
    JSON.stringify({
      schemaVersion: 2,
      mediaType: 'application/vnd.oci.image.index.v1+json',
      manifests,
    });
  const { tag, digest } = image;
  if (digest === undefined) return { text: textOf([entry(manifest, image, tag)]), indexes: [] };
  if (releases.length > 0 && releases.every((release) => hasFeature(release, 'digestImageNames'))) {
    // k3s adds digests only to names with a tag.
    const tagged = { ...image, tag: tag ?? `sha256-${hexOf(digest)}`, digest: undefined };
    const [whole] = indexes;
    const entries = [
      entry(manifest, tagged, tag),
      ...(whole === undefined ? [] : [entry(whole, { ...tagged, digest: whole.digest })]),
    ];
    return { text: textOf(entries), indexes };
  }
  const entries = [
    ...(tag === undefined ? [] : [entry(manifest, { ...image, digest: undefined }, tag)]),
    ...[...new Set([digest, manifest.digest])].map((each) =>
      entry(manifest, { ...image, tag: undefined, digest: each }),
    ),
  ];
  return { text: textOf(entries), indexes: [] };
}

/** The k3s versions that would not find an image after importing its archive. */
export function releasesWithout(
  image: ImageName,
  indexText: string,
  releases: readonly string[],
): readonly string[] {
  const { manifests } = JSON.parse(indexText) as {
    readonly manifests: readonly {
      readonly digest: string;
      readonly annotations?: Readonly<Record<string, string>>;
    }[];
  };
  const lookupName = imageText(image.digest === undefined ? image : { ...image, tag: undefined });
  const named = manifests.flatMap(({ digest, annotations }) => {
    const name = annotations?.[nameKey];
    return name === undefined ? [] : [{ name, digest }];
  });
  if (named.some(({ name }) => name === lookupName)) return [];
  const isAdded = named.some(({ name, digest }) => {
    const parsed = parseImageName(name);
    return parsed.tag !== undefined && imageText({ ...parsed, tag: undefined, digest }) === lookupName;
  });
  return releases.filter((text) => {
    const release = parseVersion(text);
    return !isAdded || release === undefined || !hasFeature(release, 'digestImageNames');
  });
}

import { declareError } from '../core/declare-error.ts';
import { fileUnreadable, flagTimeMalformed } from '../core/error-codes.ts';
import { fleetPlatforms } from '../core/fleet-file.ts';
import { imagesPossiblyMissing } from '../k3s/airgap/error-codes.ts';
import { bundleListName } from '../k3s/facts/airgap-bundle.ts';
import { manifestReplacesAddon } from '../k3s/rules/error-codes.ts';
import { type SelinuxTarget, selinuxTargets } from '../k3s/rules/selinux-source.ts';
import type { K3sArch } from '../k3s/rules/version.ts';
import { unsuitableIntermediateVersion } from '../k3s/upgrade/error-codes.ts';

export const bundleListMissing = declareError('NO_BUNDLE', {
  explanation:
    'The command needs an airgap bundle, and the directory has none, or only that of an unfinished pull.',
  message: ({ folder }: { folder: string }) => `${folder} has no ${bundleListName}`,
  fix: 'Specify a directory created by fleet airgap pull.',
  example: { folder: 'airgap' },
});

export const bundleFailedVerification = declareError('BUNDLE_DAMAGED', {
  explanation: 'Files of an airgap bundle are missing, damaged or not listed in it, so it is not packed.',
  message: ({ folder, files }: { folder: string; files: readonly { path: string; because: string }[] }) =>
    `${folder} failed verification: ${files.map(({ path, because }) => `${path}: ${because}`).join('; ')}`,
  fix: 'Nothing was packed. Repeat the fleet airgap pull command, then pack again.',
  example: { folder: 'airgap', files: [{ path: 'k3s-install.sh', because: 'it does not exist' }] },
});

export const bundleFileMissing = bundleFailedVerification.variant({
  message: ({ path }: { folder: string; path: string }) =>
    `${path} is listed in ${bundleListName}, but does not exist`,
  fix: ({ folder }) => `Check the bundle: fleet airgap verify ${folder}`,
  example: { folder: 'airgap', path: 'airgap/k3s-install.sh' },
});

export const duplicateBundlePath = declareError('BUNDLE_TWICE', {
  explanation: 'Two charts, manifests or fleet binaries for one bundle have the same file name.',
  message: ({ path }: { path: string }) => `two files would have the same path ${path} in the bundle`,
  fix: 'Leave one of them out, or rename it.',
  example: { path: 'manifests/install.yaml' },
});

export const archivePartMissing = fileUnreadable.variant({
  message: ({ path }: { path: string }) => `cannot read ${path}`,
  fix: 'Specify the archive written by fleet airgap pack; all parts must be in one directory.',
  example: { path: 'k3s.tar.002' },
});

const expectedKeys = {
  private: 'an Ed25519 or P-256 private key in PEM',
  public: 'a public key (Ed25519 or P-256 in PEM, or minisign)',
  readable: 'a readable key file',
};

export type ExpectedKey = keyof typeof expectedKeys;

export const invalidSigningKey = declareError('SIGN_KEY', {
  explanation: 'A key for signing or verifying a bundle cannot be read, or is not in a supported format.',
  message: ({ path, expected }: { path: string; expected: ExpectedKey }) =>
    `${path} is not ${expectedKeys[expected]}`,
  fix: 'Create a key pair: openssl genpkey -algorithm ed25519 -out bundle.key; openssl pkey -in bundle.key -pubout -out bundle.pub. Private keys of minisign and cosign only work with these tools: minisign -S -m, cosign sign-blob.',
  example: { path: 'bundle.key', expected: 'private' },
});

export const invalidFleetFileName = declareError('FLEET_FILE_NAME', {
  explanation: 'The platform of a fleet binary for a bundle is read from its file name, which names none.',
  message: ({ source }: { source: string }) => `${source} is not named like a fleet release file`,
  fix: `Keep the published file name, for example fleet-linux-x64.tar.xz. There are files for ${fleetPlatforms.join(', ')}.`,
  example: { source: 'downloads/fleet' },
});

export const notAManifestName = manifestReplacesAddon.variant({
  message: ({ source }: { source: string }) => `${source} does not have the file extension of a manifest`,
  fix: 'k3s applies files that end in .yaml, .yml or .json.',
  example: { source: 'https://example.com/install' },
});

export const upgradePathNeedsTwoVersions = unsuitableIntermediateVersion.variant({
  message: 'an upgrade path needs a first and a last version',
  fix: 'Give both: --version OLDEST,NEWEST --upgrade-path',
});

export const unknownArchitecture = flagTimeMalformed.variant({
  message: ({ name }: { name: string }) => `k3s is not released for the architecture ${JSON.stringify(name)}`,
  fix: 'Write for example --arch amd64,arm64,arm.',
  example: { name: 'x86' },
});

export const unknownSelinuxTarget = flagTimeMalformed.variant({
  message: ({ name }: { name: string }) =>
    `k3s has no SELinux policy for ${JSON.stringify(name)}, only for ${selinuxTargets.join(', ')}`,
  fix: 'Write for example --selinux el9,slemicro.',
  example: { name: 'debian' },
});

export const invalidRpmRepoFlag = flagTimeMalformed.variant({
  message: ({ value }: { value: string }) =>
    `--rpm-repo takes a system and a repository URL, not ${JSON.stringify(value)}`,
  fix: 'Write for example --rpm-repo el9=https://mirror.example.org/rocky/9/AppStream/x86_64/os.',
  example: { value: 'el9' },
});

export const rpmRepoWithoutTarget = flagTimeMalformed.variant({
  message: ({ target }: { target: SelinuxTarget }) => `--rpm-repo names ${target}, but --selinux does not`,
  fix: ({ target }) => `Write for example --selinux ${target}.`,
  example: { target: 'el9' },
});

export const selinuxFlagMissing = flagTimeMalformed.variant({
  message: '--selinux-url or --rpm-key is set, but --selinux is missing',
  fix: 'Write for example --selinux el9.',
});

export const invalidKeepCount = flagTimeMalformed.variant({
  message: '--keep takes a whole number from 1',
  fix: 'Write for example --keep 2.',
});

export const invalidChartReference = declareError('CHART_NAME', {
  explanation: 'A chart for an airgap bundle must be written with its repository, its name and its version.',
  message: ({ reference }: { reference: string }) =>
    `${JSON.stringify(reference)} does not name a chart and its version`,
  fix: 'Write for example https://charts.example.org/stable/traefik@27.0.2, oci://registry.example.org/charts/traefik@27.0.2, or REPO/traefik@27.0.2 with a REPO of helm repo list.',
  example: { reference: 'traefik' },
});

/** A chart in the index of a repository. */
interface IndexedChart {
  readonly url: string;
  readonly name: string;
  readonly version: string;
}

const traefik: IndexedChart = {
  url: 'https://charts.example.com/index.yaml',
  name: 'traefik',
  version: '27.0.2',
};
const helmRepositories = '/home/ops/.config/helm/repositories.yaml';

export const chartVersionNotFound = declareError('CHART_NOT_FOUND', {
  explanation: 'A Helm chart or its version is not in the repository, or the repository cannot be used.',
  message: ({
    url,
    name,
    version,
  }: {
    url: string;
    name: string;
    version?: string;
    available: readonly string[];
  }) =>
    version === undefined
      ? `${url} has no version of ${name}`
      : `${url} has no chart ${name} in version ${version}`,
  fix: ({ available }) =>
    available.length === 0
      ? 'Check the name of the chart.'
      : `Available versions include ${available.slice(0, 5).join(', ')}.`,
  example: { ...traefik, available: ['28.0.0', '27.0.1'] },
});

export const notAChartIndex = chartVersionNotFound.variant({
  message: ({ url }: { url: string }) => `${url} is not a Helm repository index`,
  fix: 'Check the URL: it must be the directory that contains index.yaml.',
  example: { url: traefik.url },
});

export const unknownHelmRepository = chartVersionNotFound.variant({
  message: ({ alias }: { alias: string; path: string; names: readonly string[] }) =>
    `helm has no repository named ${alias}`,
  fix: ({ path, names }) => `${path} has ${names.join(', ') || 'none'}. Add it with helm repo add.`,
  example: { alias: 'traefik', path: helmRepositories, names: ['longhorn'] },
});

export const notAChartUrl = chartVersionNotFound.variant({
  message: ({ url }: { url: string }) => `${url} is not the URL of a chart archive`,
  fix: 'Use a URL that ends in .tgz.',
  example: { url: 'https://charts.example.com/traefik' },
});

export const artifactNotAChart = chartVersionNotFound.variant({
  message: ({ url }: { url: string }) => `${url} is not a Helm chart`,
  fix: 'Check the name, or use --images for images.',
  example: { url: 'https://registry.example.com/v2/shop/web' },
});

export const chartWithoutChecksum = chartVersionNotFound.variant({
  message: ({ url, name, version }: IndexedChart) => `${url} has no sha256 for ${name} ${version}`,
  fix: 'Create the index with helm repo index, which writes the checksums, or copy the chart into the charts/ directory yourself.',
  example: traefik,
});

export const chartWithoutUrl = chartVersionNotFound.variant({
  message: ({ url, name, version }: IndexedChart) => `${url} has no valid URL for ${name} ${version}`,
  fix: 'Report it to the owner of the repository.',
  example: traefik,
});

export const invalidHelmRepositories = chartVersionNotFound.variant({
  message: ({ path }: { path: string }) => `${path} is not a list of repositories`,
  fix: 'Specify the URL of the repository instead of its name.',
  example: { path: helmRepositories },
});

export const chartImagesUnknown = imagesPossiblyMissing.variant({
  message: ({ by, because }: { by: string; because: string; isHelmMissing: boolean }) =>
    `the images of ${by} are not known: ${because}`,
  fix: ({ isHelmMissing }) =>
    isHelmMissing
      ? 'Install helm and run the same command again, or list the images with --images.'
      : 'List the images with --images.',
  example: { by: 'the chart traefik', because: 'there is no Helm on this machine', isHelmMissing: true },
});

export const chartNeedsInternet = declareError('AIRGAP_CHART_ONLINE', {
  explanation:
    'A manifest has a HelmChart that the nodes download themselves, so the bundle does not include the chart.',
  message: ({ by, chart }: { by: string; chart: string }) =>
    `${by} makes k3s install ${chart}, which nodes without internet cannot reach`,
  fix: 'List the chart under charts in the inventory instead, so that the bundle includes it.',
  example: { by: 'the manifest web.yaml', chart: 'oci://registry.example.com/charts/web' },
});

const image = 'registry.example.com/shop/web:1.4';
const repositoryUrl = 'https://registry.example.com/v2/shop/web';
const digest = 'sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08';

export const imageNotFound = declareError('IMAGE_NOT_FOUND', {
  explanation: 'A registry does not have a container image, or denies access to it.',
  message: ({ image, failures }: { image: string; failures: readonly string[] }) =>
    `cannot fetch ${image}: ${failures.join('; ')}`,
  fix: 'Check the name. For private images run docker login first; for mirrors use --registries.',
  example: { image, failures: [`${repositoryUrl}/manifests/1.4: 404 Not Found`] },
});

export const imageLacksArchitecture = declareError('IMAGE_ARCH', {
  explanation: 'A container image is not published for an architecture of the bundle.',
  message: ({ image, arch, platforms }: { image: string; arch: K3sArch; platforms: readonly string[] }) =>
    `${image} is not for linux/${arch}, but for ${[...new Set(platforms)].join(', ') || 'nothing'}`,
  fix: 'Limit --arch to the architectures of the image, or use a multi-architecture image.',
  example: { image, arch: 'arm64', platforms: ['linux/amd64'] },
});

export const manifestDigestDiffers = declareError('IMAGE_DAMAGED', {
  explanation: 'A registry or mirror sent a part of an image that does not match its digest or size.',
  message: ({ url, digest }: { url: string; digest: string }) => `${url} has the digest ${digest}`,
  fix: 'The download was discarded. Check the mirror or proxy.',
  example: { url: `${repositoryUrl}/manifests/sha256:60303ae2…`, digest },
});

export const blobSizeDiffers = manifestDigestDiffers.variant({
  message: ({
    image,
    digest,
    found,
    expected,
  }: {
    image: string;
    digest: string;
    found: number;
    expected: number;
  }) => `${digest} of ${image} has ${found} bytes, but its manifest says ${expected}`,
  fix: 'The image in the registry is damaged: push it again.',
  example: { image, digest, found: 1024, expected: 2048 },
});

export const notAnImageManifest = declareError('IMAGE_FORM', {
  explanation:
    'A registry responded with a manifest, digest or tag list in a format that fleet does not support.',
  message: ({ url }: { url: string }) => `${url} is not an image manifest in the format of OCI or Docker 2.2`,
  fix: 'Check the URL of the mirror, or push the image again with a recent tool.',
  example: { url: `${repositoryUrl}/manifests/1.4` },
});

export const tagsNotListed = notAnImageManifest.variant({
  message: ({ url }: { url: string }) => `${url} does not list its tags`,
  fix: 'Specify an exact version, so that the tag list is not needed.',
  example: { url: repositoryUrl },
});

export const digestNotSha256 = notAnImageManifest.variant({
  message: ({ digest }: { digest: string }) => `${JSON.stringify(digest)} is not a sha256 digest`,
  fix: 'Use another tool (skopeo copy) to fetch the image into the images/ directory.',
  example: { digest: 'sha512:ee26b0dd…' },
});

/** `reason` is absent if the text cannot be parsed: the parser's message can quote passwords. */
interface UnreadableSettings {
  readonly source: string;
  readonly reason?: string;
}

const loginAgain =
  'Run docker login again, or set DOCKER_CONFIG to an empty directory to use no credentials.';

export const dockerConfigUnreadable = declareError('DOCKER_CONFIG', {
  explanation:
    'The registry credentials of Docker or Helm cannot be read from their file or their credential helper.',
  message: ({ source, reason = 'it is not JSON' }: UnreadableSettings) =>
    `cannot read the Docker credentials: ${source}: ${reason}`,
  fix: loginAgain,
  example: { source: '/home/ops/.docker/config.json' },
});

export const credentialHelperFailed = dockerConfigUnreadable.variant({
  message: ({ source, reason = 'its output is not JSON' }: UnreadableSettings) =>
    `cannot read the Docker credentials: ${source}: ${reason}`,
  fix: loginAgain,
  example: { source: 'docker-credential-desktop', reason: 'no such file or directory' },
});

export const invalidRegistriesFile = declareError('REGISTRIES_FILE', {
  explanation:
    "The mirrors and credentials for pulling images are not in the format of k3s' registries.yaml.",
  message: ({ source, reason = 'it is not YAML' }: UnreadableSettings) =>
    `${source} is not a registries.yaml: ${reason}`,
  fix: 'Use the keys mirrors and configs: https://docs.k3s.io/installation/private-registry',
  example: { source: 'mirrors.yaml' },
});

export const invalidMirrorEndpoint = invalidRegistriesFile.variant({
  message: ({ registry }: { registry: string }) =>
    `the mirror of ${registry} has an endpoint that is not a plain http or https address`,
  fix: 'Write a URL such as https://mirror.example.org, and put passwords under configs.',
  example: { registry: 'registry.example.com' },
});

const rpmRepository = 'https://rpm.example.com/centos/9/noarch';
const rpmFile = 'k3s-selinux-1.6-1.el9.noarch.rpm';

export const policyPackageMissing = declareError('SELINUX_PACKAGES', {
  explanation:
    'The k3s SELinux policy or one of its dependencies is not in the RPM repositories, or the nodes would refuse its signature. --rpm-repo adds repositories.',
  message: ({ target, repository, name }: { target: SelinuxTarget; repository: string; name: string }) =>
    `${target}: ${repository} has no ${name}`,
  fix: 'Check the name of the system, and --selinux-url.',
  example: { target: 'el9', repository: rpmRepository, name: 'k3s-selinux' },
});

interface RpmRelease {
  readonly version: string;
  readonly release: string;
}

interface UnmetRequirement {
  readonly target: SelinuxTarget;
  readonly rpm: RpmRelease & { readonly name: string };
  readonly needs: { readonly name: string; readonly comparison?: string; readonly version: RpmRelease };
}

export const rpmRequirementUnmet = policyPackageMissing.variant({
  message: ({ target, rpm, needs }: UnmetRequirement) => {
    const { version, release } = needs.version;
    return `${target}: ${rpm.name} ${rpm.version}-${rpm.release} needs ${needs.name} ${needs.comparison} ${version}${release === '' ? '' : `-${release}`}, which none of its repositories has`;
  },
  fix: ({ target }) => `Add a repository that has it: --rpm-repo ${target}=URL.`,
  example: {
    target: 'el9',
    rpm: { name: 'k3s-selinux', version: '1.6', release: '1.el9' },
    needs: { name: 'container-selinux', comparison: 'GE', version: { version: '2.191.0', release: '1' } },
  },
});

export const rpmNotSigned = policyPackageMissing.variant({
  message: ({ target, file }: { target: SelinuxTarget; file: string }) =>
    `${target}: ${file} is not signed, but nodes only accept signed packages if the bundle has a key`,
  fix: 'Sign it (rpmsign --addsign), or use a repository with a signed one.',
  example: { target: 'el9', file: rpmFile },
});

export const rpmSignatureWrong = policyPackageMissing.variant({
  message: ({ target, file, reason }: { target: SelinuxTarget; file: string; reason: string }) =>
    `${target}: ${file} does not match its signature: ${reason}`,
  fix: 'Check the repository.',
  example: { target: 'el9', file: rpmFile, reason: 'its files do not match its signed header' },
});

export const invalidRpmKey = policyPackageMissing.variant({
  message: ({ target, source }: { target: SelinuxTarget; source: string }) =>
    `${target}: ${source} is not an OpenPGP public key, or it is damaged`,
  fix: 'Use the output of gpg --export --armor.',
  example: { target: 'el9', source: 'mirror.key' },
});

export const invalidRpmFileName = policyPackageMissing.variant({
  message: ({ target, url }: { target: SelinuxTarget; url: string }) =>
    `${target}: ${url} does not end in a valid RPM file name`,
  fix: 'Check the repository.',
  example: { target: 'el9', url: `${rpmRepository}/download` },
});

/** What is wrong with a file of an RPM repository. */
export type MetadataFlaw =
  | { readonly kind: 'not-mirror-list' | 'no-mirror' | 'not-as-metalink' | 'no-package-list' }
  | { readonly kind: 'unparsable'; readonly reason: string }
  | { readonly kind: 'list-checksum' | 'package-checksum'; readonly type: string; readonly hex: string }
  | { readonly kind: 'checksum-type'; readonly type: string }
  | { readonly kind: 'invalid-sha256'; readonly name: string }
  | { readonly kind: 'invalid-location'; readonly base: string | undefined; readonly href: string };

function flawText(flaw: MetadataFlaw): string {
  switch (flaw.kind) {
    case 'not-mirror-list':
      return 'it is not a list of mirrors';
    case 'no-mirror':
      return 'it lists no http or https address';
    case 'not-as-metalink':
      return 'it is not the file that the metalink describes';
    case 'no-package-list':
      return 'it has no list of packages';
    case 'unparsable':
      return flaw.reason;
    case 'list-checksum':
      return `its ${flaw.type} is not ${flaw.hex}, as repomd.xml says`;
    case 'package-checksum':
      return `its ${flaw.type} is not ${flaw.hex}`;
    case 'checksum-type':
      return `its checksums are ${flaw.type || 'missing'}, not sha256`;
    case 'invalid-sha256':
      return `its sha256 of ${flaw.name} is not valid`;
    case 'invalid-location':
      return `it has the invalid location ${JSON.stringify([flaw.base, flaw.href].filter(Boolean).join(' '))}`;
  }
}

export const invalidRpmMetadata = declareError('RPM_METADATA', {
  explanation: 'The metadata of an RPM repository cannot be parsed, or does not match its checksums.',
  message: ({ url, flaw }: { url: string; flaw: MetadataFlaw }) => `${url} cannot be used: ${flawText(flaw)}`,
  fix: 'Check the URL, and the mirror or proxy.',
  example: { url: `${rpmRepository}/repodata/repomd.xml`, flaw: { kind: 'no-package-list' } },
});

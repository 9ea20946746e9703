import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import pLimit from 'p-limit';
import { usageError } from '../core/errors.ts';
import { makeFolder } from '../core/make-folder.ts';
import { checksumIn } from '../engine/http/download.ts';
import { Web } from '../engine/http/web.ts';
import type { WebOptions } from '../engine/http/web-retry.ts';
import type { AirgapBundle, BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { bundleOf } from '../k3s/facts/airgap-inspection.ts';
import { checkedInstallScript } from '../k3s/facts/install-script.ts';
import { type ImageName, imageText } from '../k3s/registries/rules/image-name.ts';
import { isManifest } from '../k3s/rules/addons.ts';
import { binaryName, type K3sArch, type K3sVersion } from '../k3s/rules/version.ts';
import { listOf, writeList, writeWhole } from './bundle-list.ts';
import { type ChartRequest, pullCharts } from './charts.ts';
import { notAManifestName } from './error-codes.ts';
import {
  type PlannedFile,
  type PullContext,
  type PullProgress,
  pullFile,
  rejectDuplicatePaths,
  saveText,
  settled,
  textFrom,
} from './pull-context.ts';
import { type FleetRequest, pullFleet } from './pull-fleet.ts';
import { Blobs, blobsFolder, pullImages, pullOptionalImages } from './pull-images.ts';
import { pullSelinux, type SelinuxRequest } from './pull-selinux.ts';
import type { RegistriesFile } from './registries-file.ts';
import { Registries } from './registry.ts';
import { signatureName, signatureNames, signerBy } from './signature.ts';

/** The requested content of a bundle, and its sources. */
export interface PullRequest {
  readonly folder: string;
  readonly versions: readonly K3sVersion[];
  readonly architectures: readonly K3sArch[];
  /** The base URL, with a directory for each k3s version. */
  readonly artifactUrl: string;
  /** A URL or a local file. */
  readonly installScript: string;
  /** Maximum number of concurrent downloads. */
  readonly atOnce: number;
  /** A private key in PEM that signs bundle.json. */
  readonly signKeyFile?: string;
  /** Additional container images, fetched for all architectures. */
  readonly images?: readonly ImageName[];
  readonly charts?: readonly ChartRequest[];
  /** Mirrors and passwords of registries. */
  readonly registries?: RegistriesFile;
  readonly selinux?: SelinuxRequest;
  /** Kubernetes manifests: URLs or local files. */
  readonly manifests?: readonly string[];
  readonly fleet?: readonly FleetRequest[];
  /** The architectures are a guess: neither the options nor all hosts gave them. */
  readonly areArchitecturesAssumed?: boolean;
  /** Finds further images, after k3s, charts and manifests are downloaded. */
  readonly moreImages?: (files: readonly BundleFile[]) => Promise<MoreImages>;
}

/** Images that charts and manifests in the bundle reference. */
export interface MoreImages {
  readonly sure: readonly ImageName[];
  /** The registries may not have them. */
  readonly optional: readonly ImageName[];
}

export interface PullListener {
  readonly onProgress?: (progress: PullProgress) => void;
  readonly onNote?: (text: string) => void;
}

/** Smallest first. Releases have `.zst` files since 2023. */
const imageEndings = ['tar.zst', 'tar.gz', 'tar'] as const;

/**
 * Fetches k3s and the other requested files into a directory. bundle.json is written last, so a directory that has it is complete. Intact files
 * are not fetched again, and entries for other versions are kept.
 * @throws FleetError, or FleetErrors for everything that failed; bundle.json is then unchanged
 */
export async function pullBundle(
  request: PullRequest,
  options: WebOptions,
  { onProgress = () => {}, onNote = () => {} }: PullListener = {},
): Promise<AirgapBundle> {
  // Reports a wrong key before the downloads.
  const signed = request.signKeyFile === undefined ? undefined : await signerBy(request.signKeyFile);
  makeFolder(request.folder);
  const before = await bundleOf(request.folder);
  const web = new Web(options);
  const registries = new Registries(request.registries ?? {}, options);
  const pull: PullContext = {
    folder: request.folder,
    before: new Map(before?.files.map((file) => [file.path, file])),
    limit: pLimit(request.atOnce),
    onProgress,
    onNote,
  };
  const { images = [], charts = [], manifests = [], selinux, fleet = [] } = request;
  const targets = {
    architectures: request.architectures,
    allowsMissingArchitectures: request.areArchitecturesAssumed === true,
    versions: request.versions,
  };
  const blobs = new Blobs(pull);
  const first = await settled([
    pullReleases(request, web, pull),
    pullImages(images, targets, registries, blobs, pull),
    pullCharts(charts, registries, options, pull),
    pullManifests(manifests, web, pull),
    pullFleet(fleet, web, pull),
    ...(selinux === undefined ? [] : [pullSelinux(selinux, web, pull)]),
  ]);
  const more = (await request.moreImages?.(first.flat())) ?? { sure: [], optional: [] };
  const known = new Set(images.map(imageText));
  const isNew = (image: ImageName): boolean => !known.has(imageText(image));
  const someOf = { ...targets, allowsMissingArchitectures: true };
  const second = await settled([
    pullImages(more.sure.filter(isNew), someOf, registries, blobs, pull),
    pullOptionalImages(more.optional.filter(isNew), someOf, registries, blobs, pull),
  ]);
  const files = [...first, ...second].flat();
  const paths = new Set(files.map(({ path }) => path));
  const others = (before?.files ?? []).filter(({ path }) => !paths.has(path));
  // The packages for a system must match each other, so earlier ones are removed. So is an earlier fleet binary for the same platform.
  const outdated = others.filter(
    (file) =>
      selinux?.targets.some((target) => target === file.system) === true ||
      fleet.some(({ platform }) => platform === file.platform),
  );
  const kept = others.filter((file) => !outdated.includes(file));
  const bundle = listOf([...kept, ...files], request.artifactUrl, new Date());
  // An earlier signature does not match the new bundle.json.
  for (const name of signatureNames) await rm(join(request.folder, name), { force: true });
  const text = await writeList(request.folder, bundle);
  if (signed !== undefined) await writeWhole(join(request.folder, signatureName), signed(text));
  for (const { path } of outdated) await rm(join(request.folder, path), { force: true });
  await rm(join(request.folder, blobsFolder), { recursive: true, force: true });
  return bundle;
}

async function pullReleases(
  request: PullRequest,
  web: Web,
  pull: PullContext,
): Promise<readonly BundleFile[]> {
  const script = await pullScript(request.installScript, web, pull);
  const pairs = request.versions.flatMap(({ text }) =>
    request.architectures.map((arch) => [text, arch] as const),
  );
  const lists = await settled(pairs.map(([version, arch]) => pullSums(request, web, pull, version, arch)));
  const planned = lists.flatMap(({ files }) => files);
  const files = await settled(
    planned.map((file) =>
      pullFile(pull, file, (target, onBytes) => web.file(file.origin, target, file.sha256, onBytes)),
    ),
  );
  return [script, ...lists.map(({ list }) => list), ...files];
}

async function pullManifests(
  manifests: readonly string[],
  web: Web,
  pull: PullContext,
): Promise<readonly BundleFile[]> {
  const files = manifests.map((origin) => ({
    path: `manifests/${manifestName(origin)}`,
    kind: 'manifest' as const,
    origin,
  }));
  rejectDuplicatePaths(files.map(({ path }) => path));
  return settled(
    files.map(async (file) =>
      saveText(pull, file, await textFrom(file.origin, web, pull, 'Specify a path or a URL.')),
    ),
  );
}

function manifestName(from: string): string {
  const name = basename(/^https?:/.test(from) ? decodeURIComponent(new URL(from).pathname) : from);
  if (isManifest(name)) return name;
  throw usageError(notAManifestName({ source: from }));
}

async function pullScript(origin: string, web: Web, pull: PullContext): Promise<BundleFile> {
  const fix = 'Specify the path or URL of the k3s install script.';
  const text = checkedInstallScript(await textFrom(origin, web, pull, fix), { from: origin });
  return saveText(pull, { path: 'k3s-install.sh', kind: 'install-script', origin }, text, 0o755);
}

/** Fetches the checksum file of a k3s version, and plans the downloads of its binary and images. */
async function pullSums(
  { artifactUrl }: PullRequest,
  web: Web,
  pull: PullContext,
  version: string,
  arch: K3sArch,
): Promise<{ readonly list: BundleFile; readonly files: readonly PlannedFile[] }> {
  const base = `${artifactUrl.replace(/\/+$/, '')}/${encodeURIComponent(version)}`;
  const fileOf = (kind: BundleFile['kind'], name: string) => ({
    path: `${version}/${name}`,
    kind,
    version,
    arch,
    origin: `${base}/${name}`,
  });
  const list = fileOf('sums', `sha256sum-${arch}.txt`);
  const text = await pull.limit(() => web.text(list.origin));
  const imageNames = imageEndings.map((ending) => `k3s-airgap-images-${arch}.${ending}`);
  const images =
    imageNames.find((name) => text.split(/\s+/).includes(name)) ?? `k3s-airgap-images-${arch}.tar.zst`;
  const plan = (kind: BundleFile['kind'], name: string): PlannedFile => ({
    ...fileOf(kind, name),
    sha256: checksumIn(text, name, list.origin),
  });
  const files = [plan('binary', binaryName(arch)), plan('images', images)];
  return { list: await saveText(pull, list, text), files };
}

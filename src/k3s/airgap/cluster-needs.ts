import { asDict, type Dict } from '../../core/dict.ts';
import type { ControlFact } from '../../engine/fact.ts';
import { type HostView, viewOf } from '../../engine/step.ts';
import { type AirgapFile, airgapFolder, imagesIn } from '../facts/airgap-folder.ts';
import { type AirgapInspection, airgapInspection } from '../facts/airgap-inspection.ts';
import { desiredRelease } from '../facts/release.ts';
import { isAlreadyProvided } from '../facts/techno-tim-services.ts';
import { airgapManifests, localManifests } from '../manifests/facts/local-manifests.ts';
import { type K3sNodeView, k3sNode } from '../node/node.ts';
import { configOf } from '../rules/config-text.ts';
import { type ImageName, parseImageName } from '../rules/image-name.ts';
import type { K3sArch } from '../rules/version.ts';
import { k3sArchitectures } from '../rules/version.ts';
import { type ClusterNeeds, chartLabel, clusterNeeds, type DesiredImage } from './desired-images.ts';
import { imagesInArchive, isAmong } from './facts/archived-images.ts';
import { localHelm, localK3sArch } from './facts/local-helm.ts';

/** The dependencies of a cluster's charts and manifests, and the images in airgap_dir. */
export interface FolderNeeds extends ClusterNeeds {
  /** The images in each archive, by file name. Unreadable archives are omitted. */
  readonly archives: ReadonlyMap<string, ReadonlySet<string>>;
}

/** Reads the charts and manifests of the first server; all servers have the same ones. */
export function needsOfCluster(node: K3sNodeView, host: HostView): ControlFact<FolderNeeds> {
  const [name = host.name] = node.servers;
  const { airgapDir } = node.settings;
  return {
    key: `airgap-needs:${name}:${airgapDir ?? ''}`,
    lasts: 'until-local-action',
    read: async () => {
      const first = host.fleet.hosts.get(name);
      const server =
        first === undefined ? host : { ...host, ...viewOf(first, host.fleet), searchPath: host.searchPath };
      const { charts, extraManifests, k3sVersion, channelsUrl } = k3sNode(server).settings;
      const manifests = [
        ...(await localManifests(extraManifests, server).read()),
        ...(await airgapManifests(airgapDir).read()),
      ];
      if (airgapDir === undefined || charts.length + manifests.length === 0)
        return { images: [], missingCharts: [], unknown: [], online: [], archives: new Map() };
      const files = await airgapFolder(airgapDir).read();
      const release = (await desiredRelease(k3sVersion, channelsUrl, airgapDir).read()).text;
      const needs = await clusterNeeds({
        charts,
        manifests,
        files,
        release,
        host: server,
        helm: async () => localHelm(helmArchive(files, await airgapInspection(airgapDir).read(), release)),
      });
      const isAsked = needs.images.length + needs.unknown.length > 0;
      return { ...needs, archives: isAsked ? await archivedImages(files, release) : new Map() };
    },
  };
}

/** Drops charts whose services techno-tim's playbook has already installed. @param served see `playbookServices` */
export function withoutServed(needs: FolderNeeds, served: readonly string[]): FolderNeeds {
  const words = served.map(chartLabel);
  return {
    ...needs,
    images: needs.images.filter(({ by }) => !isAlreadyProvided(by, words)),
    missingCharts: needs.missingCharts.filter(({ name }) => !isAlreadyProvided(name, served)),
    unknown: needs.unknown.filter(({ by }) => !isAlreadyProvided(by, words)),
  };
}

/** k3s' image archive for this machine, only if it matches its published checksum: a binary from it is executed. */
function helmArchive(
  files: readonly AirgapFile[],
  inspection: AirgapInspection,
  release: string,
): string | undefined {
  const arch = localK3sArch();
  if (arch === undefined) return undefined;
  return imagesIn(files, arch, release).find(({ name }) => {
    const found = inspection.files.get(name);
    return (
      name.includes('k3s-airgap-images-') && found?.published?.sha256 === found?.sha256 && found !== undefined
    );
  })?.path;
}

async function archivedImages(
  files: readonly AirgapFile[],
  release: string,
): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const archives = k3sArchitectures.flatMap((arch) => imagesIn(files, arch, release));
  const found = await Promise.all(
    [...new Map(archives.map((file) => [file.name, file])).values()].map(async ({ name, path }) => {
      const images = await imagesInArchive(path).catch(() => undefined);
      return images === undefined ? [] : [[name, new Set(images)] as const];
    }),
  );
  return new Map(found.flat());
}

interface NodeImages {
  readonly files: readonly AirgapFile[];
  readonly arch: K3sArch;
  readonly release: string;
  /** The text of registries.yaml. */
  readonly registries: string | undefined;
}

interface AirgapGaps {
  /** Definitely missing. */
  readonly lacks: readonly string[];
  /** Possibly missing, or possibly not needed. */
  readonly possiblyMissing: readonly string[];
  /** Images that could not be checked. */
  readonly unread: string | undefined;
}

/**
 * The charts and images that a node needs and airgap_dir lacks.
 * @param node.runs whether the cluster is already running; if so, unknown images cause no warning
 */
export function airgapGaps(
  needs: FolderNeeds,
  node: NodeImages & { readonly runs: boolean; readonly isServer: boolean },
): AirgapGaps {
  const compared = missingImages(needs, node);
  // An image that airgap_dir has only for another architecture is not published for this one: its pods run on other nodes.
  const isElsewhere = ({ name }: DesiredImage): boolean =>
    [...needs.archives.values()].some((names) => isAmong(names, parseImageName(name)));
  const elsewhere = (compared ?? []).filter(isElsewhere);
  const missing = (compared ?? []).filter((image) => !isElsewhere(image));
  // Only a warning for manifests: nodes may get their images in other ways, and did before fleet had this check.
  const isRequired = ({ isSure, from }: DesiredImage): boolean => isSure && from === 'chart';
  const unknown = needs.unknown.map(({ by, because }) => `the images of ${by} are unknown: ${because}`);
  // Where no archive can be read, nothing could be compared either.
  const isNew = !node.runs && needs.archives.size > 0;
  const unread = [
    ...(compared === undefined ? ['fleet cannot read the names of its images'] : []),
    ...describeImages(elsewhere).map((words) => `${words}, which is missing for ${node.arch}`),
    ...(isNew ? [] : unknown),
  ];
  return {
    lacks: [
      ...(node.isServer ? needs.missingCharts : []).map(({ shown }) => `${chartLabel(shown)} is missing`),
      ...describeImages(missing.filter(isRequired)).map((words) => `${words} for ${node.arch}`),
    ],
    possiblyMissing: [
      ...describeImages(missing.filter((image) => !isRequired(image))),
      ...(isNew ? unknown : []),
    ],
    unread: unread.length === 0 ? undefined : unread.join('; '),
  };
}

/** `undefined` if an archive cannot be read, because it may have the images. */
function missingImages(
  needs: FolderNeeds,
  { files, arch, release, registries }: NodeImages,
): readonly DesiredImage[] | undefined {
  if (needs.images.length === 0) return [];
  const own = imagesIn(files, arch, release).map(({ name }) => needs.archives.get(name));
  if (own.includes(undefined)) return undefined;
  const there = new Set(own.flatMap((names) => [...(names ?? [])]));
  const configured = configOf(registries);
  return needs.images.filter(({ name }) => {
    const image = parseImageName(name);
    return !isAmong(there, image) && !isConfigured(configured, image);
  });
}

/** For each chart and manifest: `the chart shop needs the images docker.io/shop/web:2, docker.io/shop/api:2`. */
function describeImages(images: readonly DesiredImage[]): readonly string[] {
  return [...new Set(images.map(({ by }) => by))].map((by) => {
    const names = new Set(images.flatMap((image) => (image.by === by ? [image.name] : [])));
    return `${by} needs the ${names.size === 1 ? 'image' : 'images'} ${[...names].join(', ')}`;
  });
}

/**
 * Whether registries.yaml has a mirror, credentials or TLS settings for the image's registry.
 * @param registries the parsed file
 * @see https://docs.k3s.io/installation/private-registry
 */
function isConfigured(registries: Dict, { registry }: ImageName): boolean {
  const { mirrors, configs } = registries;
  const mirror = asDict(mirrors)[registry] ?? asDict(mirrors)['*'];
  const endpoints = asDict(mirror).endpoint;
  return (Array.isArray(endpoints) && endpoints.length > 0) || Object.hasOwn(asDict(configs), registry);
}

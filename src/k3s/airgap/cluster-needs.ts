import type { ControlFact } from '../../engine/fact.ts';
import { type HostView, viewOf } from '../../engine/step.ts';
import { type AirgapFile, airgapFolder, imagesIn } from '../facts/airgap-folder.ts';
import { type AirgapInspection, airgapInspection } from '../facts/airgap-inspection.ts';
import { desiredRelease } from '../facts/release.ts';
import { isAlreadyProvided } from '../facts/techno-tim-services.ts';
import { airgapManifests, localManifests } from '../manifests/facts/local-manifests.ts';
import { k3sNode } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { parseImageName } from '../registries/rules/image-name.ts';
import { configOf } from '../rules/config-text.ts';
import type { K3sArch } from '../rules/version.ts';
import { type ClusterNeeds, chartLabel, clusterNeeds, type DesiredImage } from './desired-images.ts';
import { type ArchiveContents, isAmong, namesOf } from './facts/archived-images.ts';
import { localHelm, localK3sArch } from './facts/local-helm.ts';
import { isConfigured } from './registries.ts';
import { runsOn } from './rules/image-platforms.ts';

/** Reads the charts and manifests of the first server; all servers have the same ones. */
export function needsOfCluster(node: K3sNodeView, host: HostView): ControlFact<ClusterNeeds> {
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
        ...(await airgapManifests(airgapDir, server).read()),
      ];
      if (airgapDir === undefined || charts.length + manifests.length === 0)
        return { images: [], missingCharts: [], unknown: [], online: [] };
      const files = await airgapFolder(airgapDir).read();
      const release = (await desiredRelease(k3sVersion, channelsUrl, airgapDir).read()).text;
      return clusterNeeds({
        charts,
        manifests,
        files,
        release,
        host: server,
        helm: async () => localHelm(helmArchive(files, await airgapInspection(airgapDir).read(), release)),
      });
    },
  };
}

/** Drops charts whose services techno-tim's playbook has already installed. @param served see `playbookServices` */
export function withoutServed(needs: ClusterNeeds, served: readonly string[]): ClusterNeeds {
  const isNeeded = ({ chart }: { readonly chart?: string }): boolean =>
    chart === undefined || !isAlreadyProvided(chart, served);
  return {
    ...needs,
    images: needs.images.filter(isNeeded),
    missingCharts: needs.missingCharts.filter(({ name }) => !isAlreadyProvided(name, served)),
    unknown: needs.unknown.filter(isNeeded),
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

interface NodeImages {
  readonly files: readonly AirgapFile[];
  readonly contents: ArchiveContents;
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
  /** In airgap_dir, but pulled at every start of a container. */
  readonly pulled: readonly string[];
  /** Images that could not be checked. */
  readonly unread: string | undefined;
}

/**
 * The charts and images that a node needs and airgap_dir lacks.
 * @param node.runs whether the cluster is already running; if so, unknown images cause no warning
 */
export function airgapGaps(
  needs: ClusterNeeds,
  node: NodeImages & { readonly runs: boolean; readonly isServer: boolean },
): AirgapGaps {
  const compared = missingImages(needs, node);
  // An image that airgap_dir has only for another architecture is not published for this one: its pods run on other nodes.
  const anywhere = namesOf(
    needs.images.length === 0 ? [] : [...node.contents.values()].flatMap(({ images }) => images),
  );
  const isElsewhere = ({ name }: DesiredImage): boolean => isAmong(anywhere, parseImageName(name));
  const elsewhere = (compared ?? []).filter(isElsewhere);
  const missing = (compared ?? []).filter((image) => !isElsewhere(image));
  // Only a warning for manifests: nodes may get their images in other ways, and did before fleet had this check.
  const isRequired = ({ isSure, from }: DesiredImage): boolean => isSure && from === 'chart';
  const unknown = needs.unknown.map(({ by, because }) => `the images of ${by} are unknown: ${because}`);
  // Where no archive can be read, nothing could be compared either.
  const isNew = !node.runs && [...node.contents.values()].some(({ problem }) => problem === undefined);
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
    pulled: alwaysPulled(needs.images.filter(isElsewhere), node),
    unread: unread.length === 0 ? undefined : unread.join('; '),
  };
}

/** `undefined` if an archive cannot be read, because it may have the images. */
function missingImages(
  needs: ClusterNeeds,
  { files, contents, arch, release, registries }: NodeImages,
): readonly DesiredImage[] | undefined {
  if (needs.images.length === 0) return [];
  const own = imagesIn(files, arch, release).map(({ name }) => contents.get(name));
  if (own.some((content) => content === undefined || content.problem !== undefined)) return undefined;
  const there = namesOf(
    own.flatMap((content) => content?.images ?? []).filter((image) => runsOn(image, arch)),
  );
  const configured = configOf(registries);
  return needs.images.filter(({ name }) => {
    const image = parseImageName(name);
    return !isAmong(there, image) && !isConfigured(configured, image.registry);
  });
}

/** `app.yaml uses docker.io/shop/web:2 with imagePullPolicy: Always`, unless nodes reach its registry. */
function alwaysPulled(images: readonly DesiredImage[], { registries }: NodeImages): readonly string[] {
  return images.flatMap(({ name, by, pullsAlways }) => {
    if (pullsAlways === undefined || isConfigured(configOf(registries), parseImageName(name).registry))
      return [];
    const why = pullsAlways === 'by-default' ? ', the default for latest or no tag' : '';
    return [`${by} uses ${name} with imagePullPolicy: Always${why}`];
  });
}

/** For each chart and manifest: `the chart shop needs the images docker.io/shop/web:2, docker.io/shop/api:2`. */
function describeImages(images: readonly DesiredImage[]): readonly string[] {
  return [...new Set(images.map(({ by }) => by))].map((by) => {
    const names = new Set(images.flatMap((image) => (image.by === by ? [image.name] : [])));
    return `${by} needs the ${names.size === 1 ? 'image' : 'images'} ${[...names].join(', ')}`;
  });
}

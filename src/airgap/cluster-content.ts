import type { HostView } from '../engine/step.ts';
import { type ClusterNeeds, clusterNeeds } from '../k3s/airgap/desired-images.ts';
import { archiveContent, isAmong, namesOf } from '../k3s/airgap/facts/archived-images.ts';
import { localHelm, localK3sArch } from '../k3s/airgap/facts/local-helm.ts';
import { chartFiles, fileOf } from '../k3s/charts/chart-files.ts';
import type { BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { isRemote, namedChart } from '../k3s/facts/airgap-charts.ts';
import { airgapFolder } from '../k3s/facts/airgap-folder.ts';
import type { Chart } from '../k3s/inventory/charts/chart.ts';
import { airgapManifests, localManifests } from '../k3s/manifests/facts/local-manifests.ts';
import { parseImageName } from '../k3s/registries/rules/image-name.ts';
import type { ChartRequest } from './charts.ts';
import type { MoreImages } from './pull.ts';

/** The settings of one cluster that matter for a bundle. */
export interface ClusterContent {
  readonly charts: readonly Chart[];
  /** `extra_manifests`, as written. */
  readonly manifests: readonly string[];
  /** The cluster's first server. */
  readonly host: HostView;
}

/** The charts that have to be downloaded for a cluster. @throws FleetError FILE_UNREADABLE */
export async function chartsOf({ charts, host }: ClusterContent): Promise<readonly ChartRequest[]> {
  const files = await chartFiles(charts, host).read();
  return charts.flatMap((chart): readonly ChartRequest[] => {
    const { source, access, state } = chart;
    if (state === 'absent' || !isRemote(source)) return [];
    const { username, password, caFile } = access;
    const login = {
      credentials: username === undefined || password === undefined ? undefined : { username, password },
      caFile: caFile === undefined ? undefined : fileOf(caFile, chart, files).path,
    };
    if (source.from === 'address') return [{ ...login, url: source.url }];
    const named = namedChart(source);
    return source.from === 'repository'
      ? [{ ...login, ...named, repository: source.url }]
      : [{ ...login, ...named, oci: source.name.replace(/:[^/:]*$/, '') }];
  });
}

/** Removes duplicates: several clusters or Helm releases may use the same chart. */
export function uniqueCharts(charts: readonly ChartRequest[]): readonly ChartRequest[] {
  return [
    ...new Map(
      charts.map((chart) => [JSON.stringify({ ...chart, credentials: undefined, caFile: undefined }), chart]),
    ).values(),
  ];
}

/**
 * Finds the images that the charts and manifests of clusters reference.
 * @param files the files already in the bundle, including k3s' image archives
 * @param release the k3s version, for charts that depend on the Kubernetes version
 */
export async function imagesOfClusters(
  clusters: readonly ClusterContent[],
  folder: string,
  files: readonly BundleFile[],
  release: string | undefined,
): Promise<MoreImages & Pick<ClusterNeeds, 'unknown' | 'online'>> {
  const k3sArchives = files
    .filter(({ kind }) => kind === 'images')
    .map((file) => ({ ...file, at: `${folder}/${file.path}` }));
  const helmArchive = k3sArchives.findLast(({ arch }) => arch === localK3sArch())?.at;
  const bundleFiles = await airgapFolder(folder).read();
  const needs = await Promise.all(
    clusters.map(async ({ charts, manifests, host }) =>
      clusterNeeds({
        charts,
        manifests: [
          ...(await localManifests(manifests, host).read()),
          ...(await airgapManifests(folder, host).read()),
        ],
        files: bundleFiles,
        release,
        host,
        helm: () => localHelm(helmArchive),
      }),
    ),
  );
  const images = needs.flatMap((each) => each.images);
  const sure = new Set(images.flatMap(({ name, isSure }) => (isSure ? [name] : [])));
  const optional = new Set(images.flatMap(({ name }) => (sure.has(name) ? [] : [name])));
  const inAll = await imagesInAll(images.length === 0 ? [] : k3sArchives.map(({ at }) => at));
  const missing = (names: ReadonlySet<string>) =>
    [...names].map(parseImageName).filter((image) => !isAmong(inAll, image));
  return {
    sure: missing(sure),
    optional: missing(optional),
    unknown: needs.flatMap(({ unknown }) => unknown),
    online: needs.flatMap(({ online }) => online),
  };
}

/** The images that are in every one of these k3s image archives. */
async function imagesInAll(archives: readonly string[]): Promise<ReadonlySet<string>> {
  const contents = await Promise.all(archives.map(archiveContent));
  const [first = [], ...others] = contents.map(({ images }) => namesOf(images));
  return new Set([...first].filter((name) => others.every((names) => names.has(name))));
}

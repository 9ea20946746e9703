import { reveal, type Secret, withSecretsAs } from '../../core/secrets/secret.ts';
import type { HostView } from '../../engine/step.ts';
import { type ChartFiles, chartFiles, unreadable } from '../charts/chart-files.ts';
import { valuesOf } from '../charts/chart-values.ts';
import { chartIn, isRemote, namedChart } from '../facts/airgap-charts.ts';
import { type AirgapFile, baseName, chartsIn } from '../facts/airgap-folder.ts';
import type { Chart } from '../inventory/charts/chart.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { mergedValues } from '../inventory/charts/merged-values.ts';
import { type Rendering, renderedChart } from './facts/rendered-chart.ts';
import {
  imagesOf,
  type KubernetesObject,
  type NamedImage,
  objectsIn,
  valuesIn,
} from './rules/object-images.ts';

/** An image that a chart or manifest uses. */
export interface DesiredImage extends NamedImage {
  /** `the chart shop`, `shop.yaml`. */
  readonly by: string;
  readonly from: 'chart' | 'manifest';
  /** Set for a chart of the inventory. */
  readonly chart?: string;
}

/** How messages refer to a chart. */
export function chartLabel(name: string): string {
  return `the chart ${name}`;
}

/** The dependencies of a cluster's charts and manifests, besides k3s itself. */
export interface ClusterNeeds {
  readonly images: readonly DesiredImage[];
  /** Charts that are missing from airgap_dir, with their version: `shop 1.4.0`. */
  readonly missingCharts: readonly { readonly name: string; readonly shown: string }[];
  /** Charts whose images cannot be known, and why. */
  readonly unknown: readonly {
    readonly by: string;
    readonly because: string;
    /** Set for a chart of the inventory. */
    readonly chart?: string;
    readonly isHelmMissing?: true;
  }[];
  /** HelmCharts in manifests that the nodes download, with their URL or name. */
  readonly online: readonly { readonly by: string; readonly chart: string }[];
}

export interface NeedsSource {
  readonly charts: readonly Chart[];
  /** Manifests from the inventory and from airgap_dir. */
  readonly manifests: readonly { readonly path: string; readonly content: string | Secret }[];
  /** The files in airgap_dir. */
  readonly files: readonly AirgapFile[];
  readonly release: string | undefined;
  readonly host: HostView;
  /** Finds a Helm binary. Called only if a chart has to be rendered. */
  readonly helm: () => Promise<string | undefined>;
}

const nothing: ClusterNeeds = { images: [], missingCharts: [], unknown: [], online: [] };

/** Finds the images that the cluster will pull. @throws FleetError if a file that the inventory references is missing */
export async function clusterNeeds(source: NeedsSource): Promise<ClusterNeeds> {
  const local = await chartFiles(source.charts, source.host).read();
  const parts = await Promise.all([
    ...source.charts
      .filter(({ state }) => state === 'present')
      .map(async (chart) => withChartName(await needsOfChart(chart, local, source), chart.name)),
    ...source.manifests.flatMap(({ path, content }) => {
      const by = baseName({ name: path });
      const objects = objectsIn(reveal(content));
      return [
        withImages(imagesOf(objects), by, 'manifest'),
        ...objects
          .filter(({ kind }) => kind === 'HelmChart')
          .map((object) => needsOfHelmChart(object, by, source)),
      ];
    }),
  ]);
  return {
    images: parts.flatMap(({ images }) => images),
    missingCharts: parts.flatMap(({ missingCharts }) => missingCharts),
    unknown: parts.flatMap(({ unknown }) => unknown),
    online: parts.flatMap(({ online }) => online),
  };
}

function withChartName(needs: ClusterNeeds, chart: string): ClusterNeeds {
  return {
    ...needs,
    images: needs.images.map((image) => ({ ...image, chart })),
    unknown: needs.unknown.map((entry) => ({ ...entry, chart })),
  };
}

async function needsOfChart(chart: Chart, local: ChartFiles, source: NeedsSource): Promise<ClusterNeeds> {
  const { name, namespace } = chart;
  const by = chartLabel(name);
  if (chart.source.from === 'objects') {
    const objects = withSecretsAs(chart.source.objects, (secret) => secret.plain);
    return withImages(imagesOf(objects as readonly KubernetesObject[]), by, 'chart');
  }
  const path = isRemote(chart.source)
    ? chartIn(source.files, chart.source)?.path
    : pathOf(chart.source.path, chart, local);
  if (path === undefined) return { ...nothing, missingCharts: [{ name, shown: shownChart(chart) }] };
  const values = valuesOf(chart, local, source.host);
  const needs = await rendered(
    { path, name, namespace, values, release: source.release },
    by,
    'chart',
    source,
  );
  if (!hasChart([chart], 'rancher')) return needs;
  const version = /-v?(\d[^/]*)\.tgz$/.exec(path)?.[1] ?? 'VERSION';
  const because = `Rancher installs more by itself, which it lists in https://github.com/rancher/rancher/releases/download/v${version}/rancher-images.txt`;
  return { ...needs, unknown: [...needs.unknown, { by, because }] };
}

function pathOf(path: string, chart: Chart, files: ChartFiles): string {
  const found = files.get(path);
  if (found === undefined || found.kind === 'missing') throw unreadable(path, chart, found);
  return found.path;
}

function shownChart({ name, source }: Chart): string {
  if (source.from === 'address') return `${name} (${source.url})`;
  if (!isRemote(source)) return name;
  const desired = namedChart(source);
  const called = desired.name === name ? name : `${name} (${desired.name})`;
  return desired.version === undefined ? called : `${called} ${desired.version}`;
}

/** For a HelmChart object in a manifest. The servers serve the charts of airgap_dir under `/static/charts`. */
async function needsOfHelmChart(
  object: KubernetesObject,
  by: string,
  source: NeedsSource,
): Promise<ClusterNeeds> {
  const { spec = {}, metadata } = object as {
    readonly spec?: Readonly<Partial<Record<'chart' | 'repo' | 'chartContent' | 'targetNamespace', unknown>>>;
    readonly metadata?: { readonly name?: unknown };
  };
  const name = String(metadata?.name);
  if (typeof spec.chartContent === 'string')
    return {
      ...nothing,
      unknown: [{ by: `the chart ${name} in ${by}`, because: 'the manifest contains it' }],
    };
  const chart = String(spec.chart ?? '');
  const [, file] = /^https:\/\/%\{KUBERNETES_API\}%\/static\/charts\/(.+)$/.exec(chart) ?? [];
  if (file === undefined)
    return { ...nothing, online: [{ by, chart: [spec.repo, chart].filter(Boolean).join(' ') }] };
  const path = chartsIn(source.files).find((one) => baseName(one) === file)?.path;
  // Otherwise the chart is packaged with k3s.
  if (path === undefined) return nothing;
  const namespace = String(spec.targetNamespace ?? 'default');
  const values = valuesIn(object).reduce(mergedValues, {});
  return rendered({ path, name, namespace, values, release: source.release }, by, 'manifest', source);
}

async function rendered(
  rendering: Rendering,
  by: string,
  from: DesiredImage['from'],
  { helm }: NeedsSource,
): Promise<ClusterNeeds> {
  const program = await helm();
  if (program === undefined)
    return {
      ...nothing,
      unknown: [{ by, because: 'there is no Helm on this machine', isHelmMissing: true }],
    };
  try {
    return withImages(imagesOf(objectsIn(await renderedChart(program, rendering))), by, from);
  } catch (error) {
    return { ...nothing, unknown: [{ by, because: error instanceof Error ? error.message : String(error) }] };
  }
}

function withImages(images: readonly NamedImage[], by: string, from: DesiredImage['from']): ClusterNeeds {
  return { ...nothing, images: images.map((image) => ({ ...image, by, from })) };
}

import type { Network } from '../../../../core/ip.ts';
import { hasFeature, k3sFeatures } from '../../../rules/k3s-features.ts';
import type { K3sVersion } from '../../../rules/version.ts';
import type { Chart } from '../chart.ts';
import { type AddressRange, addressRange, rangeOf, rangesOverlap, rangeText } from './address-range.ts';
import { hasChart } from './has-chart.ts';

/** A chart setting that would fail, or harm the cluster. */
export interface ChartProblem {
  readonly severity: 'error' | 'warning';
  /** A clause that begins with the name of the chart. */
  readonly because: string;
  readonly fix: string;
}

/** An address or network that must not be given to a Service. */
export interface TakenNetwork {
  /** `the address of node2`. */
  readonly what: string;
  readonly network: Network;
}

/** The cluster settings that charts are checked against. */
export interface ChartContext {
  readonly release: K3sVersion | undefined;
  /** The disabled packaged components of k3s. */
  readonly disabled: ReadonlySet<string>;
  readonly taken: readonly TakenNetwork[];
  /** The values of `kube-proxy-arg`. */
  readonly proxyArgs: readonly string[];
}

/** Compares the charts of a cluster with each other and with the cluster. */
export function chartProblems(charts: readonly Chart[], context: ChartContext): readonly ChartProblem[] {
  const present = charts.filter(({ state }) => state === 'present');
  return [
    ...poolProblems(present, context.taken),
    ...present.flatMap((chart, index) => orderProblems(chart, present.slice(0, index), present)),
    ...present.flatMap((chart) => componentProblems(chart, context.disabled)),
    ...releaseProblems(present, context.release),
    ...(hasChart(present, 'metallb') ? proxyProblems(context.proxyArgs) : []),
  ];
}

export interface Pool {
  readonly chart: string;
  readonly range: AddressRange;
}

/** The addresses that MetalLB may give to Services. */
export function poolsOf(charts: readonly Chart[]): readonly Pool[] {
  return charts.flatMap((chart) =>
    objectsOf(chart).flatMap((object) => {
      const { addresses } = { ...(object.spec as { readonly addresses?: unknown } | undefined) };
      if (object.kind !== 'IPAddressPool' || !Array.isArray(addresses)) return [];
      return (
        addresses
          .flatMap((text: unknown) => addressRange(String(text)) ?? [])
          // Report the entry that the user wrote, not its companion chart.
          .map((range) => ({ chart: chart.name.replace(/-addresses$/, ''), range }))
      );
    }),
  );
}

function poolProblems(charts: readonly Chart[], taken: readonly TakenNetwork[]): readonly ChartProblem[] {
  const pools = poolsOf(charts);
  const fix = 'Give it free addresses that nothing else uses and no DHCP server hands out.';
  return pools.flatMap(({ chart, range }, index): readonly ChartProblem[] => {
    const overlapping = pools.slice(0, index).find((other) => rangesOverlap(other.range, range));
    const clash = taken.find(({ network }) => rangesOverlap(rangeOf(network), range));
    const shown = rangeText(range);
    return [
      ...(overlapping === undefined
        ? []
        : [
            chartError(
              `${chart} has ${shown} and ${rangeText(overlapping.range)}, which overlap`,
              'Write each address once.',
            ),
          ]),
      ...(clash === undefined
        ? []
        : [chartError(`${chart} has ${shown}, which contains ${clash.what}`, fix)]),
    ];
  });
}

/** The charts that define the kinds of an API group. */
const providers: Readonly<Record<string, string>> = {
  'cert-manager.io': 'cert-manager',
  'acme.cert-manager.io': 'cert-manager',
  'metallb.io': 'metallb',
  'longhorn.io': 'longhorn',
};

function orderProblems(
  chart: Chart,
  before: readonly Chart[],
  all: readonly Chart[],
): readonly ChartProblem[] {
  const groups = objectsOf(chart).map(({ apiVersion }) => String(apiVersion).split('/')[0] ?? '');
  const needed = new Set([
    ...groups.flatMap((group) => providers[group] ?? []),
    ...(needsIssuer(chart) ? ['cert-manager'] : []),
  ]);
  return [...needed]
    .filter((provider) => !hasChart(before, provider))
    .map((provider) =>
      hasChart(all, provider)
        ? chartError(`${chart.name} needs ${provider}, which comes after it`, `Move ${provider} before it.`)
        : {
            severity: 'warning',
            because: `${chart.name} needs ${provider}, which is not in the list`,
            fix: `Add it before ${chart.name}, unless it is installed in another way.`,
          },
    );
}

/** Rancher gets its certificate from cert-manager, unless it has one in a Secret or a proxy terminates TLS. */
function needsIssuer({ source, values, valuesFiles }: Chart): boolean {
  if (source.from !== 'repository' || source.chart !== 'rancher' || valuesFiles.length > 0) return false;
  const { ingress, tls } = values as { ingress?: { tls?: { source?: unknown } }; tls?: unknown };
  return tls !== 'external' && ingress?.tls?.source !== 'secret';
}

function componentProblems(chart: Chart, disabled: ReadonlySet<string>): readonly ChartProblem[] {
  return objectsOf(chart).flatMap(({ kind, metadata }) => {
    const { name } = { ...(metadata as { readonly name?: string } | undefined) };
    return kind === 'HelmChartConfig' && name !== undefined && disabled.has(name)
      ? [
          chartError(
            `${chart.name} configures ${name}, which is disabled in k3s`,
            `Remove ${name} from disable, or from charts.`,
          ),
        ]
      : [];
  });
}

/**
 * The first Kubernetes minor version that each version of Rancher refuses.
 * @see kubeVersion in chart/Chart.yaml of https://github.com/rancher/rancher
 */
const firstUnsupportedByRancher: Readonly<Record<string, number>> = {
  '2.10': 32,
  '2.11': 33,
  '2.12': 34,
  '2.13': 35,
  '2.14': 36,
  '2.15': 37,
};

/** Charts that do not support the Kubernetes version of this k3s release. */
export function releaseProblems(
  charts: readonly Chart[],
  release: K3sVersion | undefined,
): readonly ChartProblem[] {
  return charts.flatMap(({ name, source, state }) => {
    if (source.from !== 'repository' || source.chart !== 'rancher' || state === 'absent') return [];
    const limit = firstUnsupportedByRancher[minorVersionOf(source.version)];
    if (limit === undefined || release === undefined || release.minor < limit) return [];
    return [
      chartError(
        `${name} ${source.version} refuses Kubernetes 1.${limit} and newer, and k3s would be ${release.text}`,
        `Choose a newer version of Rancher, or k3s_version: v1.${limit - 1}.`,
      ),
    ];
  });
}

/** @see https://github.com/metallb/metallb/issues/3034 */
export function bgpProblems(
  charts: readonly Chart[],
  release: K3sVersion | undefined,
): readonly ChartProblem[] {
  const present = charts.filter(({ state }) => state === 'present');
  const hasPeer = present
    .flatMap(objectsOf)
    .some(({ kind, apiVersion }) => kind === 'BGPPeer' && String(apiVersion).startsWith('metallb.io/'));
  if (!hasPeer || release === undefined || !hasFeature(release, 'strictIntegerFormats')) return [];
  const { since } = k3sFeatures.strictIntegerFormats;
  return present.flatMap(({ name, source }) =>
    source.from === 'repository' &&
    source.chart === 'metallb' &&
    /^0\.(?:\d|1[0-5])$/.test(minorVersionOf(source.version))
      ? [
          chartError(
            `${name} ${source.version} cannot create or change a BGPPeer on Kubernetes ${since} and newer, and k3s would be ${release.text}`,
            `Choose version 0.16.1 or newer of MetalLB, or a k3s_version before ${since}.`,
          ),
        ]
      : [],
  );
}

/** `2.14` of `2.14.4`, and of ranges that stay within one minor version: `~2.14`, `2.14.x`, `^0.15.1`. Otherwise empty. */
function minorVersionOf(version: string | undefined): string {
  return /^(?:[~=]|\^(?=v?0))?v?(\d+\.\d+)(?:\.\S+)?$/.exec(version ?? '')?.[1] ?? '';
}

/** @see https://metallb.io/installation/#preparation */
function proxyProblems(args: readonly string[]): readonly ChartProblem[] {
  if (!args.includes('proxy-mode=ipvs') || args.includes('ipvs-strict-arp=true')) return [];
  return [
    chartError(
      'metallb does not work with kube-proxy in ipvs mode, where all nodes answer ARP requests for its addresses',
      'Add ipvs-strict-arp=true to kube-proxy-arg on all nodes, or remove proxy-mode=ipvs.',
    ),
  ];
}

function objectsOf({ source }: Chart): readonly Readonly<Record<string, unknown>>[] {
  return source.from === 'objects' ? source.objects : [];
}

function chartError(because: string, fix: string): ChartProblem {
  return { severity: 'error', because, fix };
}

import { FleetError } from '../core/errors.ts';
import { groupBy } from '../core/grouping.ts';
import { count, nameList, oneLine } from '../core/wording.ts';
import { willLast } from '../k3s/charts/chart-faults.ts';
import { describedManifests, manifestFailure } from '../k3s/manifests/applied-manifests.ts';
import type { ManifestState } from '../k3s/manifests/facts/manifest-states.ts';
import type { ApiAddress } from '../k3s/status/api-address.ts';
import type { ServedAddress } from '../k3s/status/facts/cluster-services-addresses.ts';
import type { NotRunning } from '../k3s/status/facts/pods.ts';
import type { ClusterSeen, SeenChart, SeenServices } from '../k3s/status/observe-cluster.ts';
import type { Palette, Style } from './color.ts';

/** Of pods and addresses; the others are counted. */
const mostLines = 10;
/** The longest reason that is shown in full. */
const longestReason = 160;

/** What `fleet status` prints below the nodes: a few lines about what the cluster is there for. */
export function servicesText({ api, services }: ClusterSeen, palette: Palette): string {
  const { charts = [], manifests = [], pods = [], addresses = [] } = services ?? {};
  return [
    ...section('API', apiLines(api, palette)),
    ...section('Charts', chartLines(charts, palette)),
    ...section('Manifests', manifestLines(manifests, palette)),
    ...section('Pods', atMost(podLines(shownPods(pods), palette.red), 'workload')),
    ...section(
      'Addresses',
      atMost(
        addresses.map((one) => addressLine(one, palette)),
        'service',
      ),
    ),
  ].join('\n');
}

/** Pods that were just made or replaced are left out. */
export function shownPods(pods: readonly NotRunning[]): readonly NotRunning[] {
  return pods.filter(({ isStarting }) => !isStarting);
}

/** The title stands before the first line only. */
function section(title: string, lines: readonly string[]): readonly string[] {
  return lines.map((line, index) => `${(index === 0 ? title : '').padEnd(11)}${line}`);
}

/** The first lines, and how many others there are. */
export function atMost(lines: readonly string[], noun: string): readonly string[] {
  const rest = lines.length - mostLines;
  return rest <= 0
    ? lines
    : [...lines.slice(0, mostLines), `and ${rest} more ${noun}${rest === 1 ? '' : 's'}`];
}

function apiLines({ url, server, virtual }: ApiAddress, palette: Palette): readonly string[] {
  if (url === undefined) return [];
  const places = virtual.map(({ address, heldBy }) => {
    const where =
      heldBy === undefined
        ? palette.yellow('on no server that answers')
        : heldBy.length === 0
          ? palette.red('on no server')
          : heldBy.length === 1
            ? `on ${heldBy[0]}`
            : palette.red(`on ${nameList(heldBy)} at once`);
    return hostIn(url) === address ? where : `${address} ${where}`;
  });
  if (places.length === 0) return [server === undefined ? url : `${url} on ${server}`];
  return [`${url} ${places.join(', ')}`];
}

/** Charts that k3s brings along are only shown if something is wrong with them. */
function chartLines(charts: readonly SeenChart[], palette: Palette): readonly string[] {
  const shown = charts.filter(({ owner, state }) => owner !== 'k3s' || state === 'failed');
  return groupBy(shown, ({ state, reason }) => `${state} ${reason}`).map((alike) => {
    const [{ state, reason }] = alike;
    const names = alike.map(({ name, version }) => [name, version ?? []].flat().join(' ')).join(', ');
    const paint = state === 'deployed' ? palette.green : state === 'failed' ? palette.red : palette.yellow;
    return `${oneLine(names)}: ${paint(state)}${reason === '' ? '' : `: ${short(reason)}`}`;
  });
}

/** Applied ones are left out. The reason for a failure is in its error. */
function manifestLines(manifests: readonly ManifestState[], palette: Palette): readonly string[] {
  return groupBy(
    manifests.filter(({ state }) => state !== 'applied'),
    ({ state }) => state,
  ).map((alike) => {
    const [{ state }] = alike;
    const paint = state === 'failed' ? palette.red : palette.yellow;
    return `${oneLine(nameList(alike.map(({ name }) => name)))}: ${paint(state)}`;
  });
}

/** Whether no other try of Helm can help. In a new cluster, k3s' Traefik fails until its second chart is installed. */
export function hasFailedForGood({ state, reason }: SeenChart): boolean {
  return state === 'failed' && willLast(reason) && !reason.includes('Required CRDs are missing');
}

/** The manifests and charts that have failed, with the whole reason. */
export function serviceErrors({ charts, manifests = [] }: SeenServices): readonly FleetError[] {
  const isFailed = (chart: SeenChart): boolean =>
    chart.owner === 'k3s' ? hasFailedForGood(chart) : chart.state === 'failed';
  return [
    ...manifests
      .filter(({ state }) => state === 'failed')
      .map((one) => manifestFailure(describedManifests([one]))),
    ...charts.filter(isFailed).map(({ name, namespace, reason }) => ({
      code: 'CHART_FAILED',
      message: `Helm could not install ${name}: ${reason}`,
      fix: `Correct the chart or its values, and run fleet up. Helm's log: kubectl logs -n ${namespace} job/helm-install-${name}`,
    })),
  ].map((fault) => new FleetError(fault));
}

/** A line for each workload, and one for all that only lack the same node. */
export function podLines(pods: readonly NotRunning[], paint: Style = (text) => text): readonly string[] {
  const byNode = groupBy(pods, ({ node, namespace, name, kind }) => node ?? `${namespace}/${name} ${kind}`);
  return byNode.map((alike) => {
    const [first] = alike;
    if (first.node !== undefined && alike.length > 1)
      return `${count(alike.length, 'workload')}: ${paint(short(first.reason))}`;
    const { namespace, name, ready, wanted, reason } = first;
    const runs = wanted === undefined ? '' : `${ready} of ${wanted} run, `;
    return `${oneLine(`${namespace}/${name}`)}: ${runs}${paint(short(reason))}`;
  });
}

/** `shop/web: https://shop.example.org (10.0.0.40)` */
function addressLine({ namespace, name, urls, addresses }: ServedAddress, palette: Palette): string {
  const others = addresses.filter((address) => !urls.some((url) => hostIn(url) === address));
  const also = addresses.length === 0 ? palette.yellow('no address yet') : oneLine(nameList(others, 3));
  const where = oneLine(nameList(urls));
  const both = where === '' || also === '' ? `${where}${also}` : `${where} (${also})`;
  return `${oneLine(`${namespace}/${name}`)}: ${both}`;
}

/** The name or address in `https://[fd00::1]:8443/path`. */
function hostIn(url: string): string {
  const [, ipv6, name = ''] = /^(?:\w+:\/\/)?(?:\[([^\]]*)\]|([^:/]*))/.exec(url) ?? [];
  return ipv6 ?? name;
}

/** On one line. The cause stands at the end of most reasons, and what was tried at the beginning. */
export function short(reason: string): string {
  const line = oneLine(reason);
  if (line.length <= longestReason) return line;
  return `${line.slice(0, longestReason / 2)} … ${line.slice(-longestReason / 2)}`;
}

import { groupBy } from '../core/grouping.ts';
import { shortReason } from '../core/shortened.ts';
import { atMost, count, nameList, oneLine } from '../core/wording.ts';
import { isListed } from '../k3s/health/not-running.ts';
import type { ManifestState } from '../k3s/manifests/facts/manifest-states.ts';
import type { ApiAddress } from '../k3s/status/api-address.ts';
import type { ServedAddress } from '../k3s/status/facts/served-addresses.ts';
import type { ObservedCluster } from '../k3s/status/observe-cluster.ts';
import type { ObservedChart } from '../k3s/status/observe-services.ts';
import { podLines } from '../k3s/status/problems.ts';
import type { Palette } from './color.ts';

/** The lines of `fleet status` below the nodes: API, pod network, charts, manifests, pods and addresses. */
export function servicesText(observed: ObservedCluster, palette: Palette): string {
  const { api, services } = observed;
  const { charts = [], manifests = [], pods = [], addresses = [] } = services ?? {};
  return [
    ...section('API', apiLines(api, palette)),
    ...section('Network', networkLines(observed, palette)),
    ...section('Charts', chartLines(charts, palette)),
    ...section('Manifests', manifestLines(manifests, palette)),
    ...section(
      'Pods',
      atMost(
        podLines(pods.filter(isListed), (reason, { isStarting }) =>
          (isStarting ? palette.yellow : palette.red)(reason),
        ),
        'workload',
      ),
    ),
    ...section(
      'Addresses',
      atMost(
        addresses.map((one) => addressLine(one, palette)),
        'service',
      ),
    ),
  ].join('\n');
}

/** Only the first line has the title. */
function section(title: string, lines: readonly string[]): readonly string[] {
  return lines.map((line, index) => `${(index === 0 ? title : '').padEnd(11)}${line}`);
}

function apiLines(
  { url, server, virtual, answers, servers }: ApiAddress,
  palette: Palette,
): readonly string[] {
  if (url === undefined) return [];
  const places = virtual.map(({ address, heldBy }) => {
    const where =
      heldBy === undefined
        ? palette.yellow('on no reachable server')
        : heldBy.length === 0
          ? palette.red('on no server')
          : heldBy.length === 1
            ? `on ${heldBy[0]}`
            : palette.red(`on ${nameList(heldBy)} at once`);
    return hostIn(url) === address ? where : `${address} ${where}`;
  });
  const where = places.length > 0 ? ` ${places.join(', ')}` : server === undefined ? '' : ` on ${server}`;
  if (answers !== false) return [`${url}${where}`];
  return [
    `${url}${where}: ${palette.red('does not answer')}`,
    ...servers.filter((one) => one.answers).map((one) => `${one.host} answers at ${one.url}`),
  ];
}

/** The failed paths are printed with the error. */
function networkLines({ podNetwork }: ObservedCluster, palette: Palette): readonly string[] {
  if (typeof podNetwork !== 'object') return [];
  const { passed, failures, untested } = podNetwork;
  const results = [
    ...(passed.length === 0 ? [] : [palette.green(`${count(passed.length, 'path')} passed`)]),
    ...(failures.length === 0 ? [] : [palette.red(`${failures.length} failed`)]),
    ...(untested === undefined ? [] : [`${palette.yellow('untested')}: ${oneLine(untested)}`]),
  ];
  return results.length === 0 ? [] : [results.join(', ')];
}

/** Charts that are packaged with k3s are shown only if they have failed or Helm retries them. */
function chartLines(charts: readonly ObservedChart[], palette: Palette): readonly string[] {
  const shown = charts.filter(
    ({ owner, state, reason }) => owner !== 'k3s' || state === 'failed' || reason !== '',
  );
  return groupBy(shown, ({ state, reason }) => `${state} ${reason}`).map((alike) => {
    const [{ state, reason }] = alike;
    const names = alike.map(({ name, version }) => [name, version ?? []].flat().join(' ')).join(', ');
    const paint = state === 'deployed' ? palette.green : state === 'failed' ? palette.red : palette.yellow;
    return `${oneLine(names)}: ${paint(state)}${reason === '' ? '' : `: ${shortReason(reason)}`}`;
  });
}

/** Applied manifests are omitted. The reason for a failure is printed with its error. */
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

import { FleetError } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { shortReason } from '../../core/shortened.ts';
import { count, oneLine } from '../../core/wording.ts';
import { isPermanent } from '../charts/chart-errors.ts';
import { manifestFailed } from '../manifests/error-codes.ts';
import { chartHasFailed } from './error-codes.ts';
import type { NotRunning } from './facts/pods.ts';
import { lacksK3s } from './node-status.ts';
import type { ObservedChart, ObservedCluster, ObservedServices } from './observe-cluster.ts';

const inWords = {
  installing: 'is being installed',
  failed: 'has failed',
  removing: 'is being uninstalled',
} as const;

/** The reasons why a cluster is unhealthy, in the order of `fleet status`. */
export function healthProblems(observed: ObservedCluster): readonly string[] {
  const { nodes, services, servicesError, apiAnswers, api, podNetwork } = observed;
  return [
    ...nodes.flatMap(({ host, ready, reason, error }) => {
      if (error !== undefined) return `${host} does not answer`;
      if (ready === true || (ready === undefined && !apiAnswers)) return [];
      return reason === undefined ? `the state of ${host} is unknown` : `${host} is not ready: ${reason}`;
    }),
    ...(apiAnswers ? [] : [isNotInstalled(observed) ? 'k3s is not installed' : 'no API server answers']),
    ...api.virtual.flatMap(({ address, heldBy }) =>
      heldBy?.length === 1
        ? []
        : `${address} is on ${heldBy && heldBy.length > 1 ? 'several servers' : 'no server'}`,
    ),
    ...(typeof podNetwork === 'object' && podNetwork.failures.length > 0 ? [podNetwork.scope] : []),
    ...(servicesError === undefined ? [] : [`the API cannot list the workloads: ${servicesError}`]),
    ...(services?.charts ?? []).flatMap(({ name, state, reason }) =>
      state === 'deployed'
        ? []
        : `the chart ${name} ${inWords[state]}${reason === '' ? '' : `: ${shortReason(reason)}`}`,
    ),
    ...(services?.manifests ?? []).flatMap(({ name, state, reason }) =>
      state === 'applied'
        ? []
        : `the manifest ${name} ${state === 'failed' ? `has failed: ${shortReason(reason)}` : 'is not applied yet'}`,
    ),
    ...podLines(services?.pods ?? []),
    ...(services?.addresses ?? []).flatMap(({ kind, namespace, name, addresses }) =>
      kind === 'Service' && addresses.length === 0
        ? `the load balancer ${namespace}/${name} has no address`
        : [],
    ),
  ];
}

/** Without the pods that are just starting while their workload has all its replicas, and those of Jobs. */
export function shownPods(pods: readonly NotRunning[]): readonly NotRunning[] {
  return pods.filter(
    ({ isStarting, kind, ready = 0, wanted = 1 }) => !isStarting || (kind !== 'Job' && ready < wanted),
  );
}

/** Whether no retry of Helm can help. */
export function hasFailedPermanently({ state, reason }: ObservedChart): boolean {
  return state === 'failed' && isPermanent(reason);
}

/** The manifests and charts that have failed, with the whole reason. */
export function serviceErrors({ charts, manifests = [] }: ObservedServices): readonly FleetError[] {
  const isFailed = (chart: ObservedChart): boolean =>
    chart.owner === 'k3s' ? hasFailedPermanently(chart) : chart.state === 'failed';
  return [
    ...manifests
      .filter(({ state }) => state === 'failed')
      .map(({ name, reason }) => manifestFailed({ name, reason })),
    ...charts
      .filter(isFailed)
      .map(({ name, namespace, reason }) => chartHasFailed({ chart: name, namespace, reason })),
  ].map((problem) => new FleetError(problem));
}

/** A line for each workload; those that wait for the same node share one. */
export function podLines(
  pods: readonly NotRunning[],
  paint: (text: string) => string = (text) => text,
): readonly string[] {
  const byNode = groupBy(pods, ({ node, namespace, name, kind }) => node ?? `${namespace}/${name} ${kind}`);
  return byNode.map((alike) => {
    const [first] = alike;
    if (first.node !== undefined && alike.length > 1)
      return `${count(alike.length, 'workload')}: ${paint(shortReason(first.reason))}`;
    const { namespace, name, ready, wanted, reason } = first;
    const runs = wanted === undefined ? '' : `${ready} of ${wanted} run, `;
    return `${oneLine(`${namespace}/${name}`)}: ${runs}${paint(shortReason(reason))}`;
  });
}

/** The limit for lists of pods and addresses; further lines are only counted. */
const maxLines = 10;

/** The first lines, and how many others there are. */
export function atMost(lines: readonly string[], noun: string): readonly string[] {
  const rest = lines.length - maxLines;
  return rest <= 0
    ? lines
    : [...lines.slice(0, maxLines), `and ${rest} more ${noun}${rest === 1 ? '' : 's'}`];
}

/** Whether every server is known to have no k3s, as before the first `fleet up`. */
export function isNotInstalled({ nodes }: Pick<ObservedCluster, 'nodes'>): boolean {
  const servers = nodes.filter(({ role }) => role === 'server');
  return servers.length > 0 && servers.every(lacksK3s);
}

import { FleetError, type Problem } from '../../core/errors.ts';
import { globMatcher } from '../../core/glob.ts';
import { groupBy } from '../../core/grouping.ts';
import { shortReason } from '../../core/shortened.ts';
import { atMost, oneLine } from '../../core/wording.ts';
import { isCoreDns } from '../addons/dns-state.ts';
import { releaseMissing } from '../charts/facts/helm-charts.ts';
import type { Condition } from '../history/operation-table.ts';
import { manifestFailed } from '../manifests/error-codes.ts';
import { podNetworkBroken } from '../network/probe/error-codes.ts';
import { startGraceS } from '../pods/pod-verdict.ts';
import { volumeDataMissing, volumesBegunAnew } from '../volumes/error-codes.ts';
import {
  chartHasFailed,
  chartWithoutRelease,
  clusterUnhealthy,
  objectsGone,
  secondNode,
} from './error-codes.ts';
import type { ObservedCluster } from './observe-cluster.ts';
import type { ObservedChart, ObservedServices } from './observe-services.ts';
import { isNotInstalled, podLines } from './problems.ts';

/** The one verdict of `status`, with and without a wait. */
export interface Health {
  /** Nothing has failed. */
  readonly isHealthy: boolean;
  /** What has failed, and may recover or be repaired during a wait. */
  readonly failures: readonly string[];
  /** What is starting or rolling out, and has not failed yet. */
  readonly starting: readonly string[];
  /** The causes, except for nodes and the API: the report has those with each node. */
  readonly errors: readonly FleetError[];
}

interface Finding {
  readonly text: string;
  readonly isStarting?: boolean;
  /** The error that reports it in full. */
  readonly problem?: Problem;
}

/** An open operation makes a cluster unhealthy too, but its advice is a warning. */
export function isWarning({ name, operation }: Condition): boolean {
  return operation !== undefined || name === 'two clusters';
}

export function healthOf(observed: ObservedCluster): Health {
  const { conditions = [], dataErrors = [], expiry = [], snapshotErrors = [] } = observed;
  const findings = clusterFindings(observed);
  const failed = findings.filter(({ isStarting }) => !isStarting);
  const withoutError = failed.flatMap(({ text, problem }) => (problem === undefined ? oneLine(text) : []));
  const problems = [
    ...conditions.flatMap((condition) => (isWarning(condition) ? [] : condition.problem)),
    ...dataErrors,
    ...expiry.flatMap(({ problem, isFailure }) => (isFailure ? problem : [])),
    ...failed.flatMap(({ problem }) => problem ?? []),
    ...(withoutError.length === 0 ? [] : [clusterUnhealthy({ problems: atMost(withoutError, 'problem') })]),
    ...(observed.backupProblem === undefined ? [] : [observed.backupProblem]),
  ];
  const errors = [...problems.map((problem) => new FleetError(problem)), ...snapshotErrors];
  const failures = [...nodeFailures(observed), ...failed.map(({ text }) => text)];
  return {
    isHealthy: errors.length + failures.length === 0 && !conditions.some(({ operation }) => operation),
    failures,
    starting: findings.flatMap(({ text, isStarting }) => (isStarting ? text : [])),
    errors,
  };
}

function nodeFailures(observed: ObservedCluster): readonly string[] {
  const { nodes, apiAnswers } = observed;
  return [
    ...nodes.flatMap(({ host, ready, reason, error }) => {
      if (error !== undefined) return `${host} does not answer`;
      if (ready === true || (ready === undefined && !apiAnswers)) return [];
      return reason === undefined ? `the state of ${host} is unknown` : `${host} is not ready: ${reason}`;
    }),
    ...(apiAnswers ? [] : [isNotInstalled(observed) ? 'k3s is not installed' : 'no API server answers']),
  ];
}

function clusterFindings(observed: ObservedCluster): readonly Finding[] {
  const { api, apiAnswers, podNetwork, services, servicesError } = observed;
  const seconds = (services?.secondNodes ?? []).map((one) => secondNode(one));
  // A second Node also breaks paths, and their advice would mislead.
  const network = typeof podNetwork === 'object' && seconds.length === 0 ? podNetwork : undefined;
  return [
    ...seconds.map((problem) => ({ text: problem.message, problem })),
    ...(apiAnswers ? api.virtual : []).flatMap(({ address, heldBy }) =>
      heldBy === undefined || heldBy.length === 1
        ? []
        : { text: `${address} is on ${heldBy.length > 1 ? 'several servers' : 'no server'}` },
    ),
    ...(network?.failures.length ? [{ text: network.scope, problem: podNetworkBroken(network) }] : []),
    ...(network?.starting === undefined ? [] : [{ text: network.starting, isStarting: true }]),
    ...(servicesError === undefined ? [] : [{ text: `the API cannot list the workloads: ${servicesError}` }]),
    ...(services === undefined ? [] : serviceFindings(services)),
  ];
}

function serviceFindings(services: ObservedServices): readonly Finding[] {
  const { dns, charts, manifests = [], lostVolumes = [], begunAnew = [], addresses, exempt = [] } = services;
  const matchers = exempt.map(globMatcher);
  const counts = (name: string): boolean => !matchers.some((matches) => matches(name));
  const volumes = lostVolumes.filter(({ claim }) => counts(claim));
  const anew = begunAnew.filter(({ claim }) => counts(claim));
  const gone = (services.gone ?? []).filter(({ name }) => counts(name));
  const noDns =
    dns === undefined || dns.kind === 'running' || (dns.kind === 'off' && !dns.hasFailed) ? undefined : dns;
  const coreDns = services.pods.find(isCoreDns);
  const pods = services.pods.filter(
    (one) => counts(`${one.namespace}/${one.name}`) && !(noDns && one === coreDns),
  );
  return [
    ...(noDns === undefined
      ? []
      : [
          {
            text: `cluster DNS has no ready pod: ${shortReason(coreDns?.reason ?? noDns.because)}`,
            isStarting: !noDns.hasFailed && coreDns?.isStarting !== false,
          },
        ]),
    ...(volumes.length === 0
      ? []
      : [
          {
            text: `the data of ${volumes.map(({ claim }) => claim).join(', ')} is missing`,
            problem: volumeDataMissing({ volumes }),
          },
        ]),
    ...(anew.length === 0
      ? []
      : [
          {
            text: `the content of ${anew.map(({ claim }) => claim).join(', ')} is not that of the last backup`,
            problem: volumesBegunAnew({ volumes: anew }),
          },
        ]),
    ...groupBy(gone, ({ source, isOfChart }) => `${isOfChart} ${source}`).map((objects) => {
      const problem = objectsGone({ ...objects[0], objects });
      return { text: problem.message, problem };
    }),
    ...charts.flatMap(chartFinding),
    ...manifests.flatMap(({ name, state, reason }): Finding | [] => {
      if (state === 'applied') return [];
      return state === 'failed'
        ? {
            text: `the manifest ${name} has failed: ${shortReason(reason)}`,
            problem: manifestFailed({ name, reason }),
          }
        : { text: `the manifest ${name} is not applied yet`, isStarting: true };
    }),
    ...[false, true].flatMap((isStarting) =>
      podLines(pods.filter((one) => one.isStarting === isStarting)).map((text) => ({ text, isStarting })),
    ),
    ...addresses.flatMap(({ kind, namespace, name, addresses, ageS }) =>
      kind === 'Service' && addresses.length === 0 && counts(`${namespace}/${name}`)
        ? { text: `the load balancer ${namespace}/${name} has no address`, isStarting: ageS < startGraceS }
        : [],
    ),
  ];
}

const inWords = {
  installing: 'is being installed',
  failed: 'has failed',
  removing: 'is being uninstalled',
} as const;

function chartFinding({ name, namespace, state, reason, isOverdue }: ObservedChart): readonly Finding[] {
  if (state === 'deployed') return [];
  const text = `the chart ${name} ${inWords[state]}${reason === '' ? '' : `: ${shortReason(reason)}`}`;
  if (reason === releaseMissing) return [{ text, problem: chartWithoutRelease({ chart: name }) }];
  return state === 'failed'
    ? [{ text, problem: chartHasFailed({ chart: name, namespace, reason }) }]
    : [{ text, isStarting: !isOverdue }];
}

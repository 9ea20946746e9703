import type { ErrorCode } from '../../core/declare-error.ts';
import { FleetError, type Problem, usageError } from '../../core/errors.ts';
import { atMost, oneLine } from '../../core/wording.ts';
import { changesByHost } from '../../engine/events/plan-counts.ts';
import type { LastBackup } from '../backups/last-backup.ts';
import { isListed } from '../health/not-running.ts';
import { type HistoryEntry, publicEntry } from '../history/history.ts';
import { historyWarningIn, warningOf } from '../history/warnings.ts';
import { hostDriftCodes } from '../node/overrides.ts';
import { prepareClusterRun } from '../operation/cluster-run.ts';
import { connectionsTo } from '../operation/connect.ts';
import { Interrupted, note, type OperationContext, withNoticesOnly } from '../operation/context.ts';
import { type LoadedCluster, withConnection } from '../operation/loaded-cluster.ts';
import { withHostQueries } from '../operation/query-hosts.ts';
import { maskProblem } from '../operation/quoted-secrets.ts';
import { planRun } from '../operation/run.ts';
import { type ApiAddress, withProbe } from './api-address.ts';
import { backupMissing, stillUnhealthy, waitWithoutServer } from './error-codes.ts';
import type { ServedAddress } from './facts/served-addresses.ts';
import { type Health, healthOf, isWarning } from './health.ts';
import type { NodeStatus } from './node-status.ts';
import { ClusterObserver, type ObservedCluster } from './observe-cluster.ts';
import type { ObservedServices } from './observe-services.ts';
import { type PodNetworkStatus, podNetworkStatus } from './pod-network-status.ts';
import { isHopeless, untilHealthy } from './wait.ts';

/** Long enough for one lost packet, which TCP retransmits after a second. */
export const statusDialTimeoutMs = 2_000;

/** Warnings of a plan about objects and files that differ from the inventory and that `fleet up` leaves alone. */
const driftWarnings: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'CHART_KEPT',
  'MANIFEST_DATA_KEPT',
  'MANIFEST_LEFT',
  'MANIFEST_NAME',
  'API_VIP_NOT_DEPRECATED',
  ...hostDriftCodes,
]);

export interface StatusOptions {
  /** Wait this long until nothing has failed and nothing is starting. */
  readonly waitMs?: number;
  readonly forks?: number;
  /** The tasks of `up` that do not count as drift. */
  readonly skipTags?: readonly string[];
}

/** The document of `fleet status --output json`. Secrets are masked. */
export interface StatusReport
  extends Partial<Pick<ObservedServices, 'charts' | 'manifests' | 'pods' | 'keptDirectories'>> {
  readonly cluster: string;
  readonly apiAnswers: boolean;
  /** `initial`, or the ID that the last restore gave the cluster. */
  readonly generation?: string;
  /** The open operation. A warning says how to finish it. */
  readonly operation?: { readonly name: string; readonly phase: string };
  readonly nodes: readonly NodeStatus[];
  /** Nodes that are not in the inventory. */
  readonly strangers: readonly string[];
  readonly warnings: readonly Problem[];
  /** Why the cluster is unhealthy, besides its nodes and its API. */
  readonly errors: readonly Problem[];
  readonly api: ApiAddress;
  readonly podNetwork: PodNetworkStatus;
  readonly addresses?: readonly Omit<ServedAddress, 'ageS'>[];
  /** The problems that `waitMs` waits for. */
  readonly missing: readonly string[];
  /** Those of them that are no failure yet. */
  readonly starting: readonly string[];
  /** The last entry of the history. */
  readonly lastChange?: HistoryEntry;
  /** The last complete one. `null` if there is none, and absent if no server answers. */
  readonly lastBackup?: LastBackup | null;
}

export interface ClusterStatus {
  readonly isHealthy: boolean;
  readonly report: StatusReport;
  readonly observed: ObservedCluster;
  /** False if no plan could be made. */
  readonly isDriftKnown: boolean;
  /** Set if the wait timed out. */
  readonly timeout: FleetError | undefined;
}

/** The nodes of a cluster with their versions, etcd state, certificates and drift, and its workloads. Changes nothing. */
export async function clusterStatus(
  given: LoadedCluster,
  options: StatusOptions,
  context: OperationContext,
): Promise<ClusterStatus> {
  const { connection = {}, redactor } = given.options;
  const dialTimeoutMs = connection.dialTimeoutMs ?? connection.timeoutMs ?? statusDialTimeoutMs;
  const { waitMs } = options;
  const loaded = { ...given, options: withConnection(given.options, { dialTimeoutMs }) };
  const observing = withHostQueries(loaded, context, { asRoot: true }, (queries) => {
    const observer = new ClusterObserver(loaded, queries);
    if (waitMs === undefined) return observer.observe();
    if (!observer.reachesApi) throw usageError(waitWithoutServer());
    return untilHealthy(observer, { forMs: waitMs, signal: context.signal }, (text) => note(context, text));
  });
  if (waitMs !== undefined) await observing;
  const planning = driftOf(loaded, options, context);
  const probing = observing.then(async (found): Promise<ObservedCluster> => {
    const unreachable = found.nodes.flatMap(({ host, error }) => (error === undefined ? [] : host));
    const connections = () => connectionsTo(loaded, context);
    return { ...found, api: await withProbe(found.api, unreachable, connections) };
  });
  // Both must have ended before either error is thrown.
  await Promise.allSettled([probing, planning]);
  const [observed, drift] = [await probing, await planning];
  const health = healthOf(observed);
  const report = redactor.maskDeep(reportOf(loaded, observed, health, drift), () => 'own');
  const { missing } = report;
  const isWaitOpen = waitMs !== undefined && missing.length > 0;
  const hasTimedOut = isWaitOpen && !isHopeless(observed);
  return {
    isHealthy: health.isHealthy && !isWaitOpen,
    report,
    observed,
    isDriftKnown: drift.changes !== undefined,
    timeout: hasTimedOut
      ? new FleetError(stillUnhealthy({ waitMs, problems: atMost(missing.map(oneLine), 'problem') }))
      : undefined,
  };
}

function reportOf(
  loaded: LoadedCluster,
  observed: ObservedCluster,
  health: Health,
  drift: Drift,
): StatusReport {
  const { apiAnswers, record, conditions = [], quorum, services, selinuxWarnings = [] } = observed;
  const isStarting = ({ service }: NodeStatus): boolean => service === 'activating';
  const isApiStarting = !apiAnswers && observed.nodes.some((one) => one.role === 'server' && isStarting(one));
  const { expiry = [], dataErrors = [], dataWarnings = [] } = observed;
  const open = conditions.findLast(({ operation }) => operation);
  return {
    cluster: loaded.cluster().name,
    apiAnswers,
    generation: record?.generation,
    operation: open?.operation,
    // A plan counts a k3s that is still starting, and all objects that its API cannot list yet, as changes.
    nodes: observed.nodes.map((one) =>
      one.error === undefined && !isStarting(one) && !isApiStarting
        ? { ...one, drift: drift.changes && (drift.changes.get(one.host) ?? 0) }
        : one,
    ),
    strangers: observed.unmanagedNodes,
    warnings: [
      ...conditions.filter(isWarning).map(({ problem }) => problem),
      ...dataWarnings,
      ...(observed.passwordWarnings ?? []),
      // Its advice would compete with theirs.
      ...(quorum === undefined
        ? []
        : [dataErrors.length > 0 || open ? { code: quorum.code, message: quorum.message } : quorum]),
      // Their cures are refused while the data has a problem or an operation is open.
      ...(dataErrors.length + conditions.length > 0 ? [] : (observed.agentWarnings ?? [])),
      ...(observed.pressureWarnings ?? []),
      ...(observed.releasedPodWarnings ?? []),
      ...expiry.flatMap(({ problem, isFailure }) => (isFailure ? [] : problem)),
      ...selinuxWarnings,
      ...(observed.lastBackup?.isMissing ? [backupMissing(observed.lastBackup)] : []),
      ...drift.warnings,
    ],
    errors: health.errors.map((error) => maskProblem(error.toFault(), loaded.options.redactor)),
    api: observed.api,
    podNetwork: podNetworkStatus(observed),
    charts: services?.charts,
    manifests: services?.manifests,
    pods: services?.pods.filter(isListed),
    addresses: services?.addresses.map(({ ageS: _age, ...address }) => address),
    keptDirectories: services?.keptDirectories,
    missing: [...health.failures, ...health.starting],
    starting: health.starting,
    lastChange: drift.lastChange,
    lastBackup: observed.lastBackup,
  };
}

interface Drift {
  /** How many steps would change or are overridden, by host. Absent if the plan fails. */
  readonly changes?: ReadonlyMap<string, number>;
  readonly lastChange: HistoryEntry | undefined;
  readonly warnings: readonly Problem[];
}

/** Plans `up` without the unreachable hosts. */
async function driftOf(
  loaded: LoadedCluster,
  { forks, skipTags }: StatusOptions,
  context: OperationContext,
): Promise<Drift> {
  const run = await prepareClusterRun(
    loaded,
    { command: 'status', playbook: 'site', inputs: { reports_drift: true } },
    { forks, skipTags, tolerateDown: true },
    context,
  );
  const { status, plan } = await planRun(run, withNoticesOnly(context));
  if (status === 'interrupted') throw new Interrupted();
  const lastChange = run.recorder?.entries.map(publicEntry).at(-1);
  const ofHistory = plan.flatMap((event) => historyWarningIn(event) ?? []);
  // With --all, warnings are collected from events.
  for (const event of plan) if (historyWarningIn(event) !== undefined) context.emit(event);
  const errors = plan.flatMap((event) =>
    event.kind === 'run-failed' || event.kind === 'host-failed' ? event.error : [],
  );
  // Without agents, only the kubeconfig shows that empty servers may replace lost ones.
  const taken = errors.filter(({ code }) => code === 'CONTEXT_TAKEN').map(warningOf);
  if (errors.length > 0) return { lastChange, warnings: [...ofHistory, ...taken] };
  const warnings = plan.flatMap((event) =>
    event.kind === 'warning' && driftWarnings.has(event.code) ? [warningOf(event)] : [],
  );
  const changes = new Map(changesByHost(plan));
  for (const { code, host } of warnings)
    if (host !== undefined && hostDriftCodes.has(code)) changes.set(host, (changes.get(host) ?? 0) + 1);
  return { changes, lastChange, warnings: [...ofHistory, ...warnings] };
}

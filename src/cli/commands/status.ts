import { formatDeadline } from '../../core/duration-text.ts';
import { type Fault, FleetError, usageError } from '../../core/errors.ts';
import { oneLine } from '../../core/wording.ts';
import { changesByHost } from '../../engine/plan-counts.ts';
import { type OpenedFleet, openFleet } from '../../k3s/load/load-cluster.ts';
import { clusterRun } from '../../k3s/operation/cluster-run.ts';
import { accessTo } from '../../k3s/operation/connect.ts';
import { asRoot, HostAsker } from '../../k3s/operation/query-hosts.ts';
import { quietPlan } from '../../k3s/operation/run.ts';
import type { NodeStatus } from '../../k3s/status/node-status.ts';
import { ClusterLook, type ClusterSeen } from '../../k3s/status/observe-cluster.ts';
import { missingIn } from '../../k3s/status/problems.ts';
import { isHopeless, untilWell, usualWaitMs } from '../../k3s/status/wait.ts';
import { atMost, serviceErrors, servicesText, shownPods } from '../../ui/status-services.ts';
import { statusTable } from '../../ui/status-table.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Long enough for one lost packet, whose repetition TCP sends after a second. */
const DIAL_TIMEOUT_MS = 2_000;
/** With --all this process works on other clusters meanwhile, and sees an answer later than it comes. */
const DIAL_TIMEOUT_AMONG_OTHERS_MS = 5_000;

/** Warnings of a plan about objects in the cluster that differ from the inventory and that `fleet up` leaves alone. */
const clusterDrift: ReadonlySet<string> = new Set([
  'CHART_KEPT',
  'MANIFEST_DATA_KEPT',
  'MANIFEST_LEFT',
  'MANIFEST_NAME',
  'ADDON_NOT_RUNNING',
]);

/** The pods below the nodes say the same, and why. */
const toldByPods = 'ADDON_NOT_RUNNING';

/** Shows nodes with their role, version, service, etcd state, certificates and drift, and below them what runs in the cluster. */
export const status: RunCommand = async (asInvoked) => {
  const { flags } = asInvoked;
  const isWaiting = flags.has('wait');
  const { timeoutMs } = asInvoked.settings;
  // With --wait it is the time for all.
  const connectTimeoutMs = isWaiting ? undefined : timeoutMs;
  const patienceMs = asInvoked.within === undefined ? DIAL_TIMEOUT_MS : DIAL_TIMEOUT_AMONG_OTHERS_MS;
  const settings = {
    ...asInvoked.settings,
    timeoutMs: connectTimeoutMs,
    dialTimeoutMs: connectTimeoutMs ?? patienceMs,
  };
  const invocation = { ...asInvoked, settings };
  const { console } = invocation;
  if (flags.text('out') !== undefined && !settings.all && invocation.within === undefined) {
    throw usageError({
      code: 'FLAG_MEANINGLESS',
      message: '--out writes a page of all clusters, and this shows one',
      fix: 'Add --all, or leave --out out.',
    });
  }
  const opened = await openFleet(invocation, { needsCluster: true });
  const asker = new HostAsker(await accessTo(opened, invocation), asRoot);
  try {
    const look = new ClusterLook(opened, asker);
    if (!isWaiting) {
      const [seen, drift] = await Promise.all([look.look(), driftOf(invocation, opened)]);
      show(invocation, opened.cluster().name, seen, drift);
      const areReady = seen.nodes.every(({ ready, error }) => ready === true && error === undefined);
      return seen.apiAnswers && areReady && errorsIn(seen).length === 0 ? exit.ok : exit.failed;
    }
    if (!look.asksServer)
      throw usageError({
        code: 'FLAG_MEANINGLESS',
        message: '--wait asks a server of the cluster, and --limit leaves out all of them',
        fix: 'Leave --limit out, or add a server to it.',
      });
    const forMs = timeoutMs ?? usualWaitMs;
    const seen = await untilWell(look, { forMs }, (text) => console.note(text));
    const missing = missingIn(seen);
    show(invocation, opened.cluster().name, seen, await driftOf(invocation, opened));
    if (missing.length === 0) return errorsIn(seen).length === 0 ? exit.ok : exit.failed;
    if (!isHopeless(seen)) console.errors([notWell(missing, forMs)]);
    return exit.failed;
  } finally {
    await asker.close();
  }
};

/** What has failed besides the nodes. */
function errorsIn({ snapshotErrors = [], services }: ClusterSeen): readonly FleetError[] {
  return [...snapshotErrors, ...(services === undefined ? [] : serviceErrors(services))];
}

function notWell(missing: readonly string[], forMs: number): FleetError {
  return new FleetError({
    code: 'NOT_WELL',
    message: `the cluster is not well after ${formatDeadline(forMs)}:\n${atMost(missing.map(oneLine), 'fault').join('\n')}`,
    fix: 'Mend what is named, then run the same command again. --timeout 30m waits longer.',
  });
}

function show(invocation: Invocation, cluster: string, seen: ClusterSeen, drift: Drift | undefined): void {
  const { console, settings } = invocation;
  const { apiAnswers, strangers, several, failures, services, servicesError, api } = seen;
  const isStarting = ({ service }: NodeStatus): boolean => service === 'activating';
  const isApiStarting = !apiAnswers && seen.nodes.some((one) => one.role === 'server' && isStarting(one));
  // A plan takes a k3s that is still starting, and all that its API cannot list yet, for changes.
  const nodes = seen.nodes.map((one) =>
    one.error === undefined && !isStarting(one) && !isApiStarting
      ? { ...one, drift: drift?.changes.get(one.host) ?? (drift && 0) }
      : one,
  );
  const warnings: readonly Fault[] = [
    ...(several === undefined ? [] : [{ code: 'TWO_CLUSTERS', message: several.because, fix: several.fix }]),
    ...(seen.quorum === undefined ? [] : [seen.quorum]),
    ...(drift?.warnings ?? []),
  ];
  if (settings.output === 'json') {
    const { charts, manifests, pods, addresses } = services ?? {};
    console.json({
      cluster,
      apiAnswers,
      nodes,
      strangers,
      warnings,
      errors: errorsIn(seen).map((error) => console.withoutSecrets(error.toFault())),
      api,
      charts,
      manifests,
      pods: pods && shownPods(pods).map(({ isStarting: _never, ...pod }) => pod),
      addresses,
      missing: missingIn(seen),
    });
    return;
  }
  const note = (text: string): void => console.note(console.errPalette.yellow(text));
  console.result(statusTable(nodes, console.outPalette));
  const below = servicesText(seen, console.outPalette);
  if (below !== '') console.result(`\n${below}`);
  if (!apiAnswers) note('No API server answers.');
  if (servicesError !== undefined) note(`The API does not tell what runs in the cluster: ${servicesError}.`);
  for (const { host, reason } of nodes) if (reason !== undefined) note(`${host} is not ready: ${reason}.`);
  if (drift === undefined) note('The drift is unknown; `fleet plan` shows why.');
  for (const warning of warnings)
    if (services === undefined || warning.code !== toldByPods) console.warn(warning);
  for (const name of strangers) note(`${name} is in the cluster and not in the inventory.`);
  const errors = [...failures, ...errorsIn(seen)];
  if (errors.length > 0) console.errors(errors);
}

interface Drift {
  /** How many steps would change, by host. */
  readonly changes: ReadonlyMap<string, number>;
  readonly warnings: readonly Fault[];
}

/** What a plan finds; `undefined` if no plan can be made. Hosts that do not answer are left out. */
async function driftOf(invocation: Invocation, opened: OpenedFleet): Promise<Drift | undefined> {
  const wanted = await clusterRun(
    invocation,
    { command: 'status', playbook: 'site', toleratesDown: true },
    opened,
  );
  const events = await quietPlan(invocation, wanted);
  if (events === undefined) return undefined;
  const warnings = events.flatMap((event) =>
    event.kind === 'warning' && clusterDrift.has(event.code)
      ? [{ code: event.code, host: event.host, message: event.message, fix: event.fix }]
      : [],
  );
  return { changes: changesByHost(events), warnings };
}

import { inputsOf } from '../../clusters/inputs.ts';
import { machineOf } from '../../clusters/shared-machines.ts';
import type { ErrorCode } from '../../core/declare-error.ts';
import type { Problem } from '../../core/errors.ts';
import { version } from '../../core/fleet-version.ts';
import { KeyedDigests } from '../../core/secrets/keyed-digest.ts';
import { type Decision, decisionsOf } from '../../engine/approval/decisions.ts';
import type { StampedEvent } from '../../engine/event.ts';
import { problemIn, type ShownProblem } from '../../engine/events/event-error.ts';
import { stepNamed } from '../../k3s/all-steps/step-library.ts';
import { historyWarningIn } from '../../k3s/history/warnings.ts';
import { wholeCluster } from '../../k3s/inventory/cluster.ts';
import { hostDriftCodes } from '../../k3s/node/overrides.ts';
import { type ClusterRun, prepareClusterRun } from '../../k3s/operation/cluster-run.ts';
import { Interrupted, type OperationContext } from '../../k3s/operation/context.ts';
import type { LoadedCluster } from '../../k3s/operation/loaded-cluster.ts';
import { planRun } from '../../k3s/operation/run.ts';
import { ClusterDigests } from '../cluster-digests.ts';
import { decisionKey } from '../decision-key.ts';
import { compareWithBaseline, type DriftCheck, type FoundItem } from './compare.ts';
import type { Baseline } from './report-file.ts';

/** A cluster whose plan is prepared, before any connection. */
export interface DriftTarget {
  readonly loaded: LoadedCluster;
  readonly run: ClusterRun;
  readonly digests: ClusterDigests;
  /** How the report identifies the cluster. `key` and `settings` lack the servers' token, which only the plan reads. */
  readonly about: Omit<Baseline, 'drift' | 'at'>;
}

export interface PrepareOptions {
  readonly name: string;
  /** Of the report. */
  readonly salt: string;
  readonly forks?: number;
  /** A temporary directory with the inventory. Its path is no part of the settings, although `inventory_dir` has it. */
  readonly checkout?: string;
}

/** Prepares the plan of `up`, in which hosts may be down. */
export async function prepareDrift(
  loaded: LoadedCluster,
  { name, salt, forks, checkout }: PrepareOptions,
  context: OperationContext,
): Promise<DriftTarget> {
  const run = await prepareClusterRun(
    loaded,
    { command: 'drift', playbook: 'site', inputs: { reports_drift: true } },
    { forks, tolerateDown: true },
    context,
  );
  const cluster = wholeCluster(loaded.fleet, loaded.cluster());
  const digests = new ClusterDigests(salt, run);
  const [first] = cluster.nodes;
  const settings = inputsOf(cluster, String(first?.vars.get('inventory_dir') ?? '.'), undefined, checkout);
  const machines = cluster.nodes.flatMap((host) => machineOf(host, ''));
  return {
    loaded,
    run,
    digests,
    about: {
      name,
      fleet: version,
      key: digests.ofInventory.of('token', []),
      // The hash counts as a secret, because a guessed password could be tested against it.
      settings: digests.ofInventory.of('settings', [settings]),
      machines: machines.map(({ key }) => publicDigests(salt).of(key, [])),
    },
  };
}

/** Identifies machines regardless of the token. Cached, because deriving a key takes about 50 ms. */
let machineDigests: KeyedDigests | undefined;

function publicDigests(salt: string): KeyedDigests {
  if (machineDigests?.salt !== salt) machineDigests = new KeyedDigests(salt, '');
  return machineDigests;
}

/** Whether the report is about this cluster: it has one of its machines, or its token. */
export function isSameCluster(
  last: Baseline,
  { about, run }: Pick<DriftTarget, 'about'> & { readonly run: Pick<ClusterRun, 'digestKey'> },
): boolean {
  const hasToken = run.digestKey !== '' && last.key === about.key;
  return hasToken || last.machines.some((machine) => about.machines.includes(machine));
}

/** Plans what `fleet up` would change, and compares that with the last check. Changes nothing. Unreachable hosts are left out. */
export async function driftSince(
  last: Baseline | undefined,
  target: DriftTarget,
  context: OperationContext,
): Promise<ReturnType<typeof compareWithBaseline>> {
  const now = await detectDrift(target, context);
  const { digests, about } = target;
  // An earlier version has stored the digests of an inventory without a token as they are.
  return compareWithBaseline(last?.key === about.key ? withServerToken(last, digests) : last, now);
}

function withServerToken(last: Baseline, digests: ClusterDigests): Baseline {
  return {
    ...last,
    key: digests.withServerToken(last.key),
    settings: digests.withServerToken(last.settings),
    drift: last.drift.map((item) =>
      item.digest === undefined ? item : { ...item, digest: digests.withServerToken(item.digest) },
    ),
  };
}

async function detectDrift(
  { loaded, run, digests, about }: DriftTarget,
  context: OperationContext,
): Promise<DriftCheck> {
  const { status, plan: events } = await planRun({ ...run, digests }, context);
  if (status === 'interrupted') throw new Interrupted();
  const checked = new Set(run.plays.flatMap(({ hosts }) => hosts.map(({ name }) => name)));
  // Unreachable hosts come first, because they may cause other errors.
  const errors = [...unreached(events, checked), ...events.flatMap((event) => problemIn(event) ?? [])];
  const nodes = new Set(wholeCluster(loaded.fleet, loaded.cluster()).nodes.map(({ name }) => name));
  const found = foundIn(events);
  return {
    ...about,
    key: digests.mask === undefined ? digests.withServerToken(about.key) : '',
    settings: digests.mask === undefined ? digests.withServerToken(about.settings) : '',
    isKeyOfServers: run.digestKey === '',
    at: new Date().toISOString(),
    found,
    isOver: resolvedIn(events, { nodes, checked, errors }),
    errors,
    warnings: events.flatMap((event) => historyWarningIn(event) ?? []),
  };
}

/** Errors for the unreachable hosts that the plan skipped. */
function unreached(events: readonly StampedEvent[], checked: ReadonlySet<string>): readonly ShownProblem[] {
  const reached = new Set(events.flatMap((event) => (event.kind === 'host-connected' ? event.host : [])));
  const errors = new Map<string, Problem>();
  for (const event of events) {
    if (event.kind !== 'warning' || event.host === undefined) continue;
    const { host } = event;
    const { code, fix, message } = event.leftOut ?? event;
    if (!checked.has(host) || reached.has(host) || errors.has(host)) continue;
    errors.set(host, { code, host, fix, message });
  }
  return [...errors.values()];
}

/** Warnings about nodes and objects in the cluster that are not in the inventory, and that `fleet up` leaves alone. */
const unmanagedCodes: ReadonlySet<ErrorCode> = new Set([
  'CHART_KEPT',
  'MANIFEST_DATA_KEPT',
  'MANIFEST_LEFT',
  'MANIFEST_NAME',
  'NODE_NOT_IN_INVENTORY',
]);

/** The definite changes. Tasks that are known only after apply are consequences of those, and do not count as drift. */
function foundIn(events: readonly StampedEvent[]): readonly FoundItem[] {
  const relevant = events.filter(
    (event) => event.kind !== 'task-finished' || stepNamed(event.step)?.k3s?.prepares !== true,
  );
  const reasons = new Map<string, string>();
  for (const event of relevant)
    if (event.kind === 'task-finished') reasons.set(decisionKey(event), event.because);
  const changes = decisionsOf(relevant).filter(({ digest }) => digest !== undefined);
  return [
    ...changes.map((change) => ({ ...change, because: reasons.get(decisionKey(change)) ?? '' })),
    ...events.flatMap((event) =>
      event.kind === 'warning' && unmanagedCodes.has(event.code)
        ? { host: '', play: '', task: event.message }
        : [],
    ),
    ...events.flatMap((event) =>
      event.kind === 'warning' && hostDriftCodes.has(event.code)
        ? { host: event.host ?? '', play: '', task: event.message }
        : [],
    ),
  ];
}

function resolvedIn(
  events: readonly StampedEvent[],
  scope: {
    /** All nodes of the inventory. */
    readonly nodes: ReadonlySet<string>;
    readonly checked: ReadonlySet<string>;
    readonly errors: readonly ShownProblem[];
  },
): (item: Decision) => boolean {
  const isWhole = scope.errors.length === 0;
  // Without the API server, the nodes and objects of the cluster are unknown.
  const startsServers = events.some(
    (event) =>
      event.kind === 'waves-planned' &&
      event.waves.some(({ wave, role }) => wave === 'start' && role !== 'agent'),
  );
  const failed = new Set(scope.errors.map(({ host }) => host));
  const ends = new Map<string, boolean>();
  for (const event of events) {
    if (event.kind !== 'task-finished') continue;
    const isDone = event.status === 'unchanged' || event.status === 'skipped';
    // A playbook may have several tasks of one name.
    ends.set(decisionKey(event), isDone && ends.get(decisionKey(event)) !== false);
  }
  return (item) => {
    if (item.host === '')
      return isWhole && !startsServers && [...scope.nodes].every((name) => scope.checked.has(name));
    if (!scope.nodes.has(item.host)) return true;
    if (!scope.checked.has(item.host) || failed.has(item.host)) return false;
    // An error on one host may have ended the plan for all, before the task was checked.
    return ends.get(decisionKey(item)) ?? isWhole;
  };
}

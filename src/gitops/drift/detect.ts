import type { Invocation } from '../../cli/command.ts';
import { inputsOf } from '../../clusters/inputs.ts';
import { machineOf } from '../../clusters/shared-machines.ts';
import type { Fault } from '../../core/errors.ts';
import { version } from '../../core/fleet-version.ts';
import { KeyedDigests } from '../../core/keyed-digest.ts';
import { type Decision, decisionsOf } from '../../engine/approval/decisions.ts';
import type { StampedEvent } from '../../engine/event.ts';
import { faultIn, type ShownFault } from '../../engine/event-error.ts';
import { openRun } from '../../engine/run.ts';
import { wholeCluster } from '../../k3s/inventory/cluster.ts';
import { type OpenedFleet, openFleet } from '../../k3s/load/load-cluster.ts';
import { type ClusterRun, clusterRun } from '../../k3s/operation/cluster-run.ts';
import { type FoundItem, keyOf, type Look } from './compare.ts';
import type { LastLook } from './report-file.ts';

/** A cluster whose inventory and playbook are read, before any connection. */
export interface ReadCluster {
  readonly opened: OpenedFleet;
  readonly run: ClusterRun;
  readonly digests: KeyedDigests;
  /** What the report says of a cluster besides its drift. */
  readonly about: Omit<LastLook, 'drift' | 'at'>;
}

/** Reads what is needed to plan `up`, as for `fleet plan`. Hosts may be down. */
export async function readCluster(invocation: Invocation): Promise<Pick<ReadCluster, 'opened' | 'run'>> {
  const opened = await openFleet(invocation, { needsCluster: true });
  const run = await clusterRun(
    invocation,
    { command: 'drift', playbook: 'site', toleratesDown: true },
    opened,
  );
  return { opened, run };
}

/** @param salt that of the report */
export function describeCluster(
  name: string,
  salt: string,
  { opened, run }: Pick<ReadCluster, 'opened' | 'run'>,
): ReadCluster {
  const cluster = wholeCluster(opened.fleet, opened.cluster());
  const digests = new KeyedDigests(salt, run.digestKey);
  const [first] = cluster.nodes;
  const settings = inputsOf(cluster, String(first?.vars.get('inventory_dir') ?? '.'), undefined);
  const machines = cluster.nodes.flatMap((host) => machineOf(host, ''));
  return {
    opened,
    run,
    digests,
    about: {
      name,
      fleet: version,
      key: digests.of('token', []),
      // The hash is the secret here: who guesses a password could test it against the hash.
      settings: digests.of('settings', [settings]),
      machines: machines.map(({ key }) => publicDigests(salt).of(key, [])),
    },
  };
}

/** Machines are known again whatever their token is. Kept, because making a key takes some 50 ms. */
let ofMachines: KeyedDigests | undefined;

function publicDigests(salt: string): KeyedDigests {
  if (ofMachines?.salt !== salt) ofMachines = new KeyedDigests(salt, '');
  return ofMachines;
}

/** Whether the report is about this cluster: it has one of its machines, or its token. */
export function isAbout(
  last: LastLook,
  { about, run }: Pick<ReadCluster, 'about'> & { readonly run: Pick<ClusterRun, 'digestKey'> },
): boolean {
  const hasToken = run.digestKey !== '' && last.key === about.key;
  return hasToken || last.machines.some((machine) => about.machines.includes(machine));
}

/** Plans what `fleet up` would change, and changes nothing. Hosts that do not answer are left out. */
export async function lookAt(
  { within, console }: Invocation,
  { opened, run, digests, about }: ReadCluster,
): Promise<Look> {
  const events: StampedEvent[] = [];
  const planned = openRun({
    ...run,
    digests,
    emit: (event) => {
      events.push(event);
      within?.renderer.handle(event);
    },
    redactor: console.redactor,
    signal: within?.signal ?? new AbortController().signal,
  });
  try {
    await planned.plan();
  } finally {
    await planned.close();
  }
  const looked = new Set(run.plays.flatMap(({ hosts }) => hosts.map(({ name }) => name)));
  // Hosts that do not answer come first, because other errors may follow from that.
  const errors = [...unreached(events, looked), ...events.flatMap((event) => faultIn(event) ?? [])];
  const nodes = new Set(wholeCluster(opened.fleet, opened.cluster()).nodes.map(({ name }) => name));
  const found = foundIn(events);
  return {
    ...about,
    at: new Date().toISOString(),
    found,
    isOver: overIn(events, { nodes, looked, errors }),
    errors,
  };
}

/** Hosts without which the plan was made. */
function unreached(events: readonly StampedEvent[], looked: ReadonlySet<string>): readonly ShownFault[] {
  const reached = new Set(events.flatMap((event) => (event.kind === 'host-connected' ? event.host : [])));
  const faults = new Map<string, Fault>();
  for (const event of events) {
    if (event.kind !== 'warning' || event.host === undefined) continue;
    const { code, host, fix, message } = event;
    if (!looked.has(host) || reached.has(host) || faults.has(host)) continue;
    faults.set(host, { code, host, fix, message: message.replace(/^left out: /, '') });
  }
  return [...faults.values()];
}

/** Warnings about nodes and objects in the cluster that are not in the inventory, and that `fleet up` leaves alone. */
const leftAlone: ReadonlySet<string> = new Set([
  'CHART_KEPT',
  'MANIFEST_DATA_KEPT',
  'MANIFEST_LEFT',
  'MANIFEST_NAME',
  'NODE_NOT_IN_INVENTORY',
]);

/** Steps that only prepare another change, which is told by itself. */
const preparing: ReadonlySet<string> = new Set(['k3s_keep', 'k3s_saved_before', 'k3s_drain']);

/** Changes that are decided. What is known only after another change is a consequence of that one. */
function foundIn(events: readonly StampedEvent[]): readonly FoundItem[] {
  const own = events.filter((event) => event.kind !== 'task-finished' || !preparing.has(event.step));
  const reasons = new Map<string, string>();
  for (const event of own) if (event.kind === 'task-finished') reasons.set(keyOf(event), event.because);
  const changes = decisionsOf(own).filter(({ digest }) => digest !== undefined);
  return [
    ...changes.map((change) => ({ ...change, because: reasons.get(keyOf(change)) ?? '' })),
    ...events.flatMap((event) =>
      event.kind === 'warning' && leftAlone.has(event.code)
        ? { host: '', play: '', task: event.message }
        : [],
    ),
  ];
}

function overIn(
  events: readonly StampedEvent[],
  seen: {
    /** All of the inventory. */
    readonly nodes: ReadonlySet<string>;
    readonly looked: ReadonlySet<string>;
    readonly errors: readonly ShownFault[];
  },
): (item: Decision) => boolean {
  const isWhole = seen.errors.length === 0;
  // Without the API nobody knows which nodes and objects the cluster has.
  const startsServers = events.some(
    (event) =>
      event.kind === 'waves-planned' &&
      event.waves.some(({ wave, role }) => wave === 'start' && role !== 'agent'),
  );
  const away = new Set(seen.errors.map(({ host }) => host));
  const ends = new Map<string, boolean>();
  for (const event of events) {
    if (event.kind !== 'task-finished') continue;
    const isDone = event.status === 'unchanged' || event.status === 'skipped';
    // A playbook may have several tasks of one name.
    ends.set(keyOf(event), isDone && ends.get(keyOf(event)) !== false);
  }
  return (item) => {
    if (item.host === '')
      return isWhole && !startsServers && [...seen.nodes].every((name) => seen.looked.has(name));
    if (!seen.nodes.has(item.host)) return true;
    if (!seen.looked.has(item.host) || away.has(item.host)) return false;
    // An error on one host may have ended the plan for all, before the task was looked at.
    return ends.get(keyOf(item)) ?? isWhole;
  };
}

import { amended, type DeclaredProblem } from '../../core/declare-error.ts';
import { isRestoreOfRollback, unfinishedRollback } from '../facts/cluster-record.ts';
import type { DataState } from '../facts/server-data.ts';
import {
  type ClusterIdentity,
  hostsThatAre,
  type IdentifiedServer,
  withLostDatabase,
} from '../planner/cluster-identity.ts';
import { clusterDataLost, clusterElsewhere } from '../planner/error-codes.ts';
import { twoClusters } from '../rules/error-codes.ts';
import {
  allDatabasesLost,
  allServersSilent,
  bindingUnfinished,
  caRotationInterrupted,
  clusterReplaced,
  databaseLost,
  dataNotMounted,
  generationsDiverged,
  movedPodsNotReady,
  moveUnfinished,
  recordFormatNewer,
  recoveryUnfinished,
  resetPending,
  resetsCompete,
  restoreNotJoined,
  restoreUnfinished,
  rollbackUnfinished,
  rotationUnfinished,
  serversStale,
} from './error-codes.ts';

/** The one table of what each command does while an operation is open, or while the servers do not hold exactly one cluster. */

/** Commands that the table treats alike. */
export const activities = [
  /** `snapshot ls`, `get`, `delete` and `schedule`, and `check`. */
  'read',
  'save',
  'kubeconfig',
  /** Also `plan`, `upgrade`, and the plans of `status` and `drift`. */
  'up',
  'start',
  'stop',
  /** Also `reboot`, `rotate certs` and the upgrade of the operating system. */
  'restart',
  'repair',
  'remove',
  /** `remove` of hosts that are unreachable or not Ready, which no operation could finish with. */
  'remove lost',
  'reset',
  'restore',
  'back',
  'recover',
  'rollback',
  'rotate token',
  'rotate ca',
  'rotate encryption-keys',
] as const;

export type Activity = (typeof activities)[number];

/**
 * - `precede`: proceed, because the operation may need it first.
 * - `spare`: proceed unless the run includes one of the servers concerned.
 */
type Verdict = 'proceed' | 'precede' | 'spare' | 'finish' | 'supersede' | 'refuse';

/** An activity that a row does not list is refused. */
type Row = Readonly<Partial<Record<Activity, Verdict>>>;

const always: Row = { read: 'proceed', stop: 'proceed', reset: 'proceed' };
const meanwhile: Row = {
  ...always,
  save: 'proceed',
  kubeconfig: 'proceed',
  'remove lost': 'proceed',
  reset: 'supersede',
  restore: 'supersede',
  rollback: 'supersede',
};
const duringRotation: Row = { ...meanwhile, start: 'proceed', recover: 'precede' };
const replacingData: Row = { restore: 'supersede', rollback: 'supersede', back: 'proceed' };
const removing: Row = { remove: 'proceed', 'remove lost': 'proceed' };
const unhindered: Row = Object.fromEntries(activities.map((activity) => [activity, 'proceed']));
const endingMove: Row = { reset: 'supersede', remove: 'finish', repair: 'finish' };

export const operationTable = {
  rollback: { ...meanwhile, rollback: 'finish' },
  restore: { ...meanwhile, restore: 'finish', back: 'finish' },
  recovery: { ...meanwhile, recover: 'finish', back: 'finish' },
  'restore started': { ...meanwhile, up: 'finish', start: 'proceed', back: 'finish', recover: 'finish' },
  'rotate token': { ...duringRotation, 'rotate token': 'finish' },
  'rotate ca': { ...duringRotation, 'rotate ca': 'finish' },
  'rotate encryption-keys': { ...duringRotation, 'rotate encryption-keys': 'finish' },
  move: {
    ...meanwhile,
    ...endingMove,
    start: 'proceed',
    restore: 'proceed',
    rollback: 'proceed',
    back: 'proceed',
    recover: 'precede',
  },
  // The volumes are in use again, and it may take `up` to repair their workload.
  'move started': { ...unhindered, ...endingMove },
  'newer record': always,
  'two clusters': { ...always, ...removing, start: 'proceed' },
  diverged: { ...always, recover: 'finish' },
  replaced: { ...always, ...replacingData },
  unmounted: { ...always, ...removing, save: 'proceed', kubeconfig: 'proceed', start: 'spare' },
  'old copy': { ...always, 'remove lost': 'proceed', start: 'spare' },
  'pending reset': { ...always, ...replacingData, start: 'spare', recover: 'finish' },
  lost: { ...always, ...replacingData, recover: 'finish' },
  stale: {
    ...always,
    ...replacingData,
    ...removing,
    save: 'proceed',
    kubeconfig: 'proceed',
    start: 'spare',
    recover: 'finish',
  },
  missing: {
    ...unhindered,
    ...replacingData,
    up: 'finish',
    recover: 'finish',
  },
} satisfies Record<string, Row>;

export type ConditionName = keyof typeof operationTable;

export interface Condition {
  readonly name: ConditionName;
  /** Names the way out. */
  readonly problem: DeclaredProblem;
  /** Set for an open operation, with the command that has begun it. */
  readonly operation?: { readonly name: string; readonly phase: string };
  readonly servers?: readonly string[];
}

/** The rows of the table that apply. The first one that refuses a command is the first to resolve. */
export function conditionsOf(identity: ClusterIdentity): readonly Condition[] {
  const { servers, shared, split, replaced, pendingReset } = identity;
  const newer = servers.find(({ unreadable }) => typeof unreadable === 'number');
  if (newer !== undefined)
    return [
      {
        name: 'newer record',
        problem: recordFormatNewer({ host: newer.host, format: Number(newer.unreadable) }),
      },
    ];
  const inState = (state: DataState): readonly IdentifiedServer[] =>
    servers.filter((one) => one.state === state);
  const missing = withLostDatabase(identity);
  const hasOldCopy = servers.some((server) => server.hasOldCopy);
  const unmounted = ofServers(hasOldCopy ? 'old copy' : 'unmounted', inState('unmounted'), (places) =>
    dataNotMounted({ places }),
  );
  if (split !== undefined) {
    const [largest = [], ...others] = split.sides;
    return [
      ...unmounted,
      split.of === 'clusters'
        ? { name: 'two clusters', problem: twoClusters({ largest, others }) }
        : { name: 'diverged', problem: generationsDiverged({ sides: split.sides }) },
    ];
  }
  const { restore } = shared.operation;
  const current = hostsThatAre(identity, 'current');
  const hasDatabase = servers.some(({ state, database }) => state === 'current' && database !== undefined);
  const isLost = !hasDatabase && unmounted.length === 0 && servers.length === identity.observed.size;
  // A restore moves the databases away on purpose.
  const isReplacing = restore !== undefined && restore.phase !== 'started';
  const lost =
    isLost && !isReplacing
      ? [...ofOrphans(identity), ...ofServers('lost', missing, (places) => allDatabasesLost({ places }))]
      : [];
  return [
    ...unmounted,
    ...(replaced.length === 0
      ? []
      : [{ name: 'replaced', problem: clusterReplaced({ servers: replaced }) } as const]),
    ...lost,
    ...(pendingReset === undefined ? [] : [resetCondition(pendingReset)]),
    ...operationConditions(identity),
    ...ofServers('stale', inState('stale'), (places) =>
      serversStale({ places, current, generation: shared.generation }),
    ),
    ...(isLost || restore !== undefined
      ? []
      : ofServers('missing', missing, (places) => databaseLost({ places }))),
  ];
}

/** A new cluster has another CA, so the agents could not join it, and nothing that runs on them would be in it. */
function ofOrphans({ orphans, servers }: ClusterIdentity): readonly Condition[] {
  if (orphans === undefined) return [];
  const lost = clusterDataLost({ ...orphans, servers: servers.map(({ host }) => host) });
  return [{ name: 'lost', problem: orphans.areServed ? clusterElsewhere() : lost }];
}

function ofServers(
  name: ConditionName,
  servers: readonly IdentifiedServer[],
  problem: (places: Parameters<typeof dataNotMounted>[0]['places']) => DeclaredProblem,
): readonly Condition[] {
  const places = servers.map(({ host, directories, record, hasOldCopy }) => ({
    host,
    directory: directories.k3sServerLocation,
    mount: record?.server.mount ?? '/',
    hasOldCopy,
  }));
  return places.length === 0
    ? []
    : [{ name, problem: problem(places), servers: places.map(({ host }) => host) }];
}

function resetCondition({ reset, oldMembers }: NonNullable<ClusterIdentity['pendingReset']>): Condition {
  const name = 'pending reset';
  const [on = ''] = reset;
  return reset.length === 1
    ? { name, problem: resetPending({ on, oldMembers }), servers: oldMembers }
    : { name, problem: resetsCompete({ servers: reset }), servers: [...reset, ...oldMembers] };
}

/** Two only if a restore supersedes a rollback, which can still be finished until that restore starts k3s. */
function operationConditions({
  shared: { operation },
  observed,
  servers,
}: ClusterIdentity): readonly Condition[] {
  const { restore, rotation, move, binding } = operation;
  const rollback = unfinishedRollback(operation);
  const open: Condition[] = [];
  if (rollback !== undefined)
    open.push({
      name: 'rollback',
      problem: rollbackUnfinished(rollback),
      operation: { name: 'rollback', phase: rollback.phase },
    });
  if (restore?.recovery !== undefined) {
    const gone = restore.recovery.gone.flatMap(({ host }) => (observed.get(host) === undefined ? host : []));
    // `up` would delete the Node of a server that has yet to join.
    const haveJoined =
      restore.phase === 'started' && servers.every((one) => one.state === 'current' || !one.isInstalled);
    open.push({
      name: haveJoined ? 'restore started' : 'recovery',
      problem: recoveryUnfinished({ on: restore.on, gone }),
      operation: { name: 'recover', phase: restore.phase },
    });
  } else if (restore !== undefined && !isRestoreOfRollback(operation))
    open.push({
      name: restore.phase === 'started' ? 'restore started' : 'restore',
      problem: (restore.phase === 'started' ? restoreNotJoined : restoreUnfinished)(restore),
      operation: { name: 'snapshot restore', phase: restore.phase },
    });
  if (rotation !== undefined && open.length === 0)
    open.push({
      name: `rotate ${rotation.of}`,
      problem: rotationUnfinished(rotation),
      operation: { name: `rotate ${rotation.of}`, phase: rotation.phase },
    });
  if (open.length > 0) return open;
  if (binding !== undefined)
    return [{ name: 'move', problem: bindingUnfinished(), operation: { name: 'repair', phase: 'binding' } }];
  if (move !== undefined)
    open.push({
      name: move.phase === 'started' ? 'move started' : 'move',
      problem: move.phase === 'started' ? movedPodsNotReady({ move }) : moveUnfinished(move),
      operation: { name: `remove ${move.from.host}`, phase: move.phase },
    });
  return open;
}

/** No row of the table, because each command reports the failed logins itself. It says what to do if they stay so. */
export function whyAllSilent({ observed, servers }: ClusterIdentity): DeclaredProblem | undefined {
  return servers.length === 0 && observed.size > 0
    ? allServersSilent({ servers: [...observed.keys()] })
    : undefined;
}

export interface Admission {
  readonly refusal: DeclaredProblem | undefined;
  readonly warnings: readonly DeclaredProblem[];
}

/** Whether a command may run. @param hosts those that it works on; default: all */
export function admission(
  activity: Activity,
  identity: ClusterIdentity,
  hosts?: readonly string[],
): Admission {
  const warnings: DeclaredProblem[] = [];
  for (const condition of conditionsOf(identity)) {
    const { name, problem, operation } = condition;
    const verdict = verdictOf(activity, condition, hosts);
    if (verdict === 'refuse')
      return { refusal: inEarlierWords(name, activity, identity) ?? problem, warnings: [] };
    if (verdict === 'proceed') warnings.push(problem);
    else if (verdict === 'precede')
      warnings.push(
        amended(problem, ({ message }) => ({ message, fix: `Afterwards run \`fleet ${operation?.name}\`.` })),
      );
    // A plan of `up` may have nothing else to say.
    else if (operation !== undefined && (verdict === 'supersede' || activity === 'up'))
      warnings.push(
        amended(problem, ({ message }) => ({
          message,
          fix: verdict === 'finish' ? 'fleet up finishes it.' : 'This command supersedes it.',
        })),
      );
  }
  return { refusal: undefined, warnings };
}

/** The state of the data for which a command would be refused now. A reboot or a start in its own run may have brought that to light. */
export function dataRefusal(
  activity: Activity,
  identity: ClusterIdentity,
  hosts: readonly string[],
): DeclaredProblem | undefined {
  return conditionsOf(identity).find(
    (condition) => condition.operation === undefined && verdictOf(activity, condition, hosts) === 'refuse',
  )?.problem;
}

function verdictOf(
  activity: Activity,
  { name, servers = [] }: Condition,
  hosts: readonly string[] | undefined,
): Exclude<Verdict, 'spare'> {
  const verdict = (operationTable[name] as Row)[activity] ?? 'refuse';
  if (verdict !== 'spare') return verdict;
  return servers.some((server) => hosts?.includes(server) ?? true) ? 'refuse' : 'proceed';
}

/** Scripts know this code from `up`. */
function inEarlierWords(
  name: ConditionName,
  activity: Activity,
  { shared }: ClusterIdentity,
): DeclaredProblem | undefined {
  const server = shared.operation.rotation?.on ?? '';
  return name === 'rotate ca' && activity === 'up' ? caRotationInterrupted({ server }) : undefined;
}

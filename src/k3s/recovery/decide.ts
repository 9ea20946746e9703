import type { DeclaredProblem } from '../../core/declare-error.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { scaled } from '../../core/timeout-factor.ts';
import { snapshotNotInBackup } from '../backups/error-codes.ts';
import type { RestoreRecord } from '../facts/cluster-record.ts';
import { conditionsOf, whyAllSilent } from '../history/operation-table.ts';
import { admit } from '../operation/admit.ts';
import {
  agentsUnreachable,
  goneHostReachable,
  noInterruptedRestore,
  noServerToRestoreOn,
  serversUnreachable,
  snapshotAlreadyRestored,
} from '../restore/error-codes.ts';
import { type Declared, goneMachines } from '../restore/gone.ts';
import { machinesOf, type Observation, workingServer } from '../restore/observation.ts';
import { canGoBack } from '../restore/restore-back.ts';
import { decideRollback, type RollbackRequest, withK3s } from '../rollback/decide.ts';
import { nodesOutsideInventory } from '../rollback/error-codes.ts';
import type { RecoverRequest } from '../rules/recovery-advice.ts';
import { externalDatastoreHasNoSnapshots, noApiReady, noClusterYet } from '../snapshots/error-codes.ts';
import { areServersEmpty } from '../snapshots/lost-servers.ts';
import { withoutEncryptedSuffix } from '../snapshots/sealed-token.ts';
import { goneHostsAnswer, membersUnreachable } from './error-codes.ts';
import { type Cure, findCure } from './etcd-cure.ts';
import { machineStages } from './machine-stages.ts';
import type { Reset, Way } from './stages.ts';
import { type BackupWish, lossesOfReset, volumeStages } from './volume-stages.ts';

export type Wish = { readonly gone?: readonly string[] | undefined } & Command;

type Command =
  /** What `recover` would do if the unreachable servers stayed away. */
  | { readonly command: 'advice' }
  | ({ readonly command: 'recover' } & RecoverRequest)
  /** `finishes`: it names the snapshot of `startedRestore`. */
  | { readonly command: 'snapshot restore'; readonly finishes: boolean }
  | { readonly command: 'back' }
  | ({ readonly command: 'rollback' } & RollbackRequest)
  | BackupWish;

/**
 * The one decision of every way back: the least that gives the user what they wish, and loses no more than they have named. A pure function.
 * @throws FleetError if the command cannot go on whatever the servers do next
 */
export function decide(observation: Observation, wish: Wish): Way {
  if (wish.command === 'advice') {
    const diagnosis = whyAllSilent(observation.identity);
    return diagnosis ? { stages: [], gone: [], diagnosis } : { ...wayOf(findCure(observation)), gone: [] };
  }
  if (wish.command === 'recover') return recovery(observation, wish);
  if (wish.command === 'backup restore') return fromBackup(observation, wish);
  const gone = goneMachines(observation, { ...refusals, gone: wish.gone ?? [], known: [] });
  if (observation.servers.length === 0) throw usageError(noServerToRestoreOn());
  admit(wish.command === 'snapshot restore' ? 'restore' : wish.command, observation.identity);
  if (wish.command !== 'rollback' && observation.isExternal)
    throw new FleetError(externalDatastoreHasNoSnapshots());
  const reset =
    wish.command === 'rollback'
      ? toVersion(observation, wish, gone)
      : wish.command === 'back'
        ? toEarlier(observation)
        : ({ data: wish.finishes && startedRestore(observation) ? 'restored' : 'snapshot' } as const);
  return { stages: reset === undefined ? [] : [{ kind: 'reset', ...reset }], gone };
}

const refusals: Pick<Declared, 'ifAnswering' | 'ifSilent'> = {
  ifAnswering: ([host]) => goneHostReachable({ host }),
  ifSilent: (servers, reason) => serversUnreachable({ servers, reason }),
};

/** k3s needs about 15 s to start etcd and fail, and an election up to 10 s. */
const patienceMs = scaled(60_000);

function wayOf(cure: Cure): Omit<Way, 'gone'> {
  return {
    stages: cure.next === 'recover' ? [{ kind: 'reset', data: 'member', plan: cure.plan }] : [],
    diagnosis: cure.next === 'nothing' ? undefined : cure.problem,
    awaits: cure.awaits === undefined ? undefined : { what: cure.awaits, forMs: patienceMs },
  };
}

/** A lost server may have been taken out of the inventory already. It is then named by its Node. */
function recovery(observation: Observation, { gone: names = [], from }: RecoverRequest): Way {
  const cure = findCure(observation, { gone: names, from });
  const needed = cure.next === 'recover' ? cure.plan.gone.map(({ host }) => host) : [];
  const ifSilent = (servers: readonly string[], reason: string): DeclaredProblem =>
    membersUnreachable({ servers, reason, gone: names, from });
  const gone = goneMachines(observation, {
    gone: names,
    // Only a recovery that can begin knows the members outside the inventory.
    known: cure.next === 'refuse' || cure.awaits ? names : [...needed, ...observation.identity.shared.gone],
    ifAnswering: (hosts) => goneHostsAnswer({ hosts, gone: names.filter((name) => !hosts.includes(name)) }),
    ifSilent,
  });
  const unnamed = needed.filter((name) => !gone.some(({ host }) => host === name));
  const way = { ...wayOf(cure), gone };
  return unnamed.length === 0
    ? way
    : { ...way, stages: [], diagnosis: ifSilent(unnamed, 'the inventory has no such server') };
}

/** The open restore of a snapshot, if k3s has been started with it and still has that data, which may have newer writes. */
export function startedRestore({ identity: { shared, servers } }: Observation): RestoreRecord | undefined {
  const { restore, rollback } = shared.operation;
  const isOwn =
    restore?.phase === 'started' && restore.recovery === undefined && rollback?.stamp !== restore.stamp;
  const hasData = servers.some(
    ({ host, state, database }) => host === restore?.on && state === 'current' && database,
  );
  return isOwn && hasData ? restore : undefined;
}

function toEarlier({ identity }: Observation): Reset {
  const { restore } = identity.shared.operation;
  if (restore === undefined) throw new FleetError(noInterruptedRestore());
  const unfinished = restore.recovery && conditionsOf(identity).find(({ operation }) => operation)?.problem;
  if (!canGoBack(restore)) throw new FleetError(unfinished ?? snapshotAlreadyRestored(restore));
  return { data: 'earlier' };
}

/** `undefined` if no node runs a newer version than that of the inventory. */
function toVersion(observation: Observation, request: RollbackRequest, gone: Way['gone']): Reset | undefined {
  const away = observation.silent.filter(({ host }) => !gone.some((one) => one.host === host));
  const reason = away[0]?.failed?.message ?? 'a query has failed';
  if (away.length > 0)
    throw new FleetError(agentsUnreachable({ agents: away.map(({ host }) => host), reason }));
  const nodes = machinesOf(observation).flatMap(({ host, isInOtherRole }) => (isInOtherRole ? host : []));
  if (nodes.length > 0) throw new FleetError(nodesOutsideInventory({ nodes }));
  if (!observation.servers.some(({ isInstalled }) => isInstalled)) throw new FleetError(noClusterYet());
  const work = decideRollback(withK3s(observation), request);
  return work && { data: 'version', work };
}

/** The one answer to whether the cluster is lost: no reachable server has intact data of it. */
function isClusterLost(observation: Observation, gone: readonly string[]): boolean {
  if (observation.isExternal || workingServer(observation) !== undefined) return false;
  if (areServersEmpty(observation.identity)) return true;
  const cure = findCure(observation, { gone });
  return cure.next === 'refuse' && cure.problem.code === 'CLUSTER_DATA_LOST';
}

/** A cluster that lives is never reset. */
function fromBackup(observation: Observation, wish: BackupWish & Pick<Wish, 'gone'>): Way {
  const { identity, nodes = [], isExternal } = observation;
  const {
    gone: names = [],
    backups: [newest],
  } = wish;
  const { restore, binding } = identity.shared.operation;
  const isWorking = workingServer(observation) !== undefined;
  const isBegun =
    restore !== undefined &&
    restore.phase !== 'started' &&
    restore.snapshot === withoutEncryptedSuffix(newest.snapshot?.name ?? '-');
  const isStarted = startedRestore(observation) !== undefined;
  const resets = !isStarted && (isBegun || isClusterLost(observation, names));
  const gone = goneMachines(observation, {
    ...refusals,
    ...(isWorking && !isStarted && { ifSilent: undefined }),
    gone: names,
    known: [...nodes.map(({ name }) => name), ...newest.nodes.map(({ node }) => node)],
  });
  if (observation.servers.length === 0) throw usageError(noServerToRestoreOn());
  const joinsFirst = isExternal && observation.servers.some(({ hasJoined }) => !hasJoined);
  if (!isWorking && !resets && !isStarted && !joinsFirst) {
    const { diagnosis = noApiReady({ reason: undefined }), awaits } = wayOf(
      findCure(observation, { gone: names }),
    );
    return { stages: [], gone, diagnosis, awaits };
  }
  if (resets && newest.snapshot === undefined) throw usageError(snapshotNotInBackup(newest));
  admit(resets || isStarted ? 'restore' : binding === undefined ? 'up' : 'repair', identity);
  // Only `recover` and `rollback` know what is left of their own work.
  const open = conditionsOf(identity).find(({ name }) => name === 'restore started');
  if (open !== undefined && !resets && !isStarted) throw new FleetError(open.problem);
  const machines = machineStages(observation, wish, gone, resets || isStarted);
  const volumes = volumeStages(observation, wish, machines.lostNodes);
  const first: Way['stages'] = resets
    ? [{ kind: 'reset', data: 'snapshot', backup: newest, losses: lossesOfReset(wish, volumes.stages) }]
    : isStarted
      ? [{ kind: 'reset', data: 'restored' }]
      : binding === undefined
        ? []
        : [{ kind: 'finish binding' }];
  return {
    ...volumes,
    stages: [...first, ...machines.stages, ...volumes.stages],
    gone,
    awaits: machines.awaits ?? volumes.awaits,
  };
}

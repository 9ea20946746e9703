import type { DeclaredProblem } from '../../core/declare-error.ts';
import { FleetError } from '../../core/errors.ts';
import { isRestoreOfRollback, type RollbackRecord } from '../facts/cluster-record.ts';
import { hasEtcdFiles } from '../facts/server-data.ts';
import { rollbackUnfinished } from '../history/error-codes.ts';
import { agentDowngrade } from '../planner/error-codes.ts';
import { machinesOf, type Observation } from '../restore/observation.ts';
import { nextStamp } from '../restore/restore-target.ts';
import { etcdMinorOf, hasOutgrownEtcd, precedesEtcdUpgrade } from '../rules/etcd-path.ts';
import { compareVersions, type K3sVersion, parseVersion } from '../rules/version.ts';
import { upgradeNamedIn } from '../snapshots/before-upgrade.ts';
import { snapshotsOn } from '../snapshots/list.ts';
import { isSqliteSnapshot } from '../snapshots/rules/sqlite-snapshot.ts';
import {
  datastoreAwaitsRestore,
  datastoreRestoredEarly,
  downgradeSuffices,
  nodesOutsideInventory,
} from './error-codes.ts';

export interface RollbackRequest {
  readonly version: K3sVersion;
  /** The one that the user has named, as the servers call it. */
  readonly snapshot?: string | undefined;
  readonly datastoreRestored?: boolean | undefined;
  readonly now: Date;
}

/** The work that is left of a rollback with a record. */
export interface RemainingWork {
  /**
   * - `restore`: the snapshot is not in place yet.
   * - `start`: the data is restored, and not all nodes run.
   * - `finish`: all nodes run, and the workloads were not seen to be back.
   * - `abandon`: the data is not replaced yet, and the inventory names the earlier version again.
   */
  readonly next: 'restore' | 'start' | 'finish' | 'nothing' | 'abandon';
  readonly record: RollbackRecord;
}

type Decision =
  | RemainingWork
  | { readonly next: 'begin'; readonly from: string }
  | { readonly next: 'revert the inventory' }
  | { readonly next: 'refuse'; readonly problem: DeclaredProblem };

/** Hosts without k3s take no part in a rollback. */
export function withK3s(observation: Observation): Observation {
  const servers = observation.servers.filter(({ isInstalled }) => isInstalled);
  return {
    ...observation,
    servers,
    agents: observation.agents.filter(({ isInstalled }) => isInstalled),
    stores: observation.stores.filter(({ host }) => servers.some((one) => one.host === host.name)),
  };
}

/**
 * What `fleet rollback` does with a cluster. A pure function.
 * @returns `undefined` if the inventory has not been reverted
 * @throws FleetError if no rollback is needed or possible
 */
export function decideRollback(cluster: Observation, request: RollbackRequest): RemainingWork | undefined {
  const decision = fromRecord(cluster, request) ?? fromVersions(cluster, request);
  if (decision.next === 'refuse') throw new FleetError(decision.problem);
  if (decision.next === 'revert the inventory') return undefined;
  const isEarly = decision.next === 'begin' || decision.next === 'restore';
  if (isEarly && request.datastoreRestored) throw new FleetError(datastoreRestoredEarly());
  if (decision.next !== 'begin') return decision;
  const { restore, rollback } = cluster.identity.shared.operation;
  const [stamp, serial] = [nextStamp(restore, request.now), rollback?.serial ?? 0];
  const versions = { from: decision.from, to: request.version.text };
  return { next: 'restore', record: { format: 1, serial, phase: 'begun', stamp, ...versions, departed: [] } };
}

function refusal(problem: DeclaredProblem): Decision {
  return { next: 'refuse', problem };
}

function fromRecord(
  cluster: Observation,
  { version, snapshot, datastoreRestored }: RollbackRequest,
): Decision | undefined {
  const { identity, history, isExternal } = cluster;
  const [record, nodes] = [identity.shared.operation.rollback, machinesOf(cluster)];
  if (record === undefined) return undefined;
  const { from, to, stamp, phase } = record;
  const isSame = to === version.text && (snapshot === undefined || snapshot === record.snapshot?.name);
  const isInstalled = nodes.every((node) => node.version?.text === to);
  if (phase === 'started') {
    const last = history.at(-1);
    if (!isSame || !isInstalled || last?.command !== 'rollback') return undefined;
    return { next: last.outcome === 'succeeded' ? 'nothing' : 'finish', record };
  }
  const open = identity.shared.operation.restore;
  const restore = open?.stamp === stamp ? open : undefined;
  const isRestored =
    phase === 'restored' || (isRestoreOfRollback(identity.shared.operation) && restore?.phase !== 'begun');
  // The restored data was lost with its server. The databases of those that had joined it must be moved aside under a new stamp.
  const isLost = !identity.servers.some(
    ({ host, database }) => host === restore?.on && database !== undefined,
  );
  if (restore?.phase === 'started' && isLost && version.text !== from) return { next: 'begin', from };
  if (isSame) {
    if (isRestored && (isExternal || !isLost)) return { next: 'start', record };
    if (!isExternal || !isInstalled || !nodes.every(({ isStopped }) => isStopped))
      return { next: 'restore', record };
    return datastoreRestored
      ? { next: 'start', record: { ...record, phase: 'restored' } }
      : refusal(datastoreAwaitsRestore({ running: from, version: to }));
  }
  const hasPresentData =
    phase === 'begun' && (restore === undefined || (restore.phase === 'begun' && !restore.isHalfReset));
  if (hasPresentData && snapshot === undefined && version.text === from) return { next: 'abandon', record };
  if (snapshot === undefined && !isExternal) return refusal(rollbackUnfinished(record));
  return { next: 'begin', from: isRestored && version.text !== to ? to : from };
}

function fromVersions(cluster: Observation, request: RollbackRequest): Decision {
  const { version } = request;
  const from = versionOfData(cluster, request);
  if (from !== undefined) {
    const nodes = cluster.unmanaged
      .filter(
        (one) =>
          one.ready &&
          (one.controlPlane ||
            one.etcdVoter !== undefined ||
            (parseVersion(one.version)?.minor ?? 0) > version.minor),
      )
      .map(({ name }) => name);
    return nodes.length > 0 ? refusal(nodesOutsideInventory({ nodes })) : { next: 'begin', from: from.text };
  }
  const [newest] = machinesOf(cluster)
    .flatMap(({ host, version: running }) =>
      running && compareVersions(running, version) > 0 ? { host, running } : [],
    )
    .sort((a, b) => compareVersions(b.running, a.running));
  if (newest === undefined) return { next: 'revert the inventory' };
  const downgrade = { host: newest.host, running: newest.running.text, version: version.text };
  return refusal(
    newest.running.minor > version.minor ? agentDowngrade(downgrade) : downgradeSuffices(downgrade),
  );
}

/** The version that the present data belongs to, if only a restore leads from there to the request. */
function versionOfData(cluster: Observation, { version, snapshot }: RollbackRequest): K3sVersion | undefined {
  const installed = cluster.stores.flatMap(({ binary }) => binary?.version ?? []).sort(compareVersions);
  const [oldest = version, newest = version] = [installed[0], installed.at(-1)];
  const members = cluster.stores
    .filter(({ data }) => hasEtcdFiles(data))
    .map(({ binary, data, etcdMinor }) => ({
      installed: binary?.version,
      running: data?.running,
      clusterMinor: etcdMinor,
    }));
  if (newest.minor > version.minor) return newest;
  if (newest.text !== version.text && precedesEtcdUpgrade(version) && hasOutgrownEtcd(members, version))
    return newest;
  // The way to undo a rollback. In the middle of an upgrade, its own snapshot shows that the user has forgotten to revert the inventory.
  if (
    snapshot !== undefined &&
    isOneWay(oldest, version, snapshot) &&
    upgradeNamedIn(snapshot)?.text !== version.text
  )
    return newest;
  return compareVersions(newest, version) === 0 ? failedUpgrade(cluster, version) : undefined;
}

/** The last upgrade, if its server has got the old binary back and no API answers since: the new one may have changed the data. */
function failedUpgrade(
  { stores: servers, history }: Observation,
  version: K3sVersion,
): K3sVersion | undefined {
  const snapshot =
    snapshotsOn(servers).findLast(({ name }) => upgradeNamedIn(name) !== undefined)?.name ?? '';
  const target = upgradeNamedIn(snapshot);
  if (target === undefined || !isOneWay(version, target, snapshot) || servers.some(({ api }) => api === true))
    return undefined;
  const since = history.slice(history.findLastIndex(({ k3sVersion }) => k3sVersion === target.text) + 1);
  return since.some(({ command, outcome }) => outcome === 'succeeded' && command !== 'stop')
    ? undefined
    : target;
}

/** Whether no plain downgrade undoes an upgrade. @param snapshot its name shows the kind of datastore */
export function isOneWay(from: K3sVersion, to: K3sVersion, snapshot: string): boolean {
  return to.minor > from.minor || (!isSqliteSnapshot(snapshot) && etcdMinorOf(to) > etcdMinorOf(from));
}

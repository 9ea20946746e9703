import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { change, type Plan, refuseWith, unchanged } from '../../engine/step.ts';
import { asideFolder, nextDatabase, sharedBootstrapFiles } from '../facts/aside-folders.ts';
import type { ClusterRecord, RestoreRecord } from '../facts/cluster-record.ts';
import { type InUse, isStopped } from '../facts/in-use.ts';
import { askIdentities, recordOf, writeRecords } from '../node/record-writes.ts';
import { copyCredentialsBack, emptyServer, endMove, serverDataFunctions } from '../node/set-aside.ts';
import { stopAction } from '../node/stop-action.ts';
import { k3sNode } from '../node-view/node.ts';
import { askService } from '../node-view/queries.ts';
import {
  type ClusterIdentity,
  generationWithout,
  identifyCluster,
  type ObservedIdentities,
} from '../planner/cluster-identity.ts';
import { withOperation } from '../planner/desired-records.ts';
import { unitName } from '../rules/paths.ts';
import { isSqliteSnapshot } from '../snapshots/rules/sqlite-snapshot.ts';
import { snapshotAlreadyRestored } from './error-codes.ts';
import { restoreStep } from './restore-step.ts';
import { disableAction } from './restore-stopped.ts';
import type { RestorePlan } from './rules/restore-plan.ts';

interface Observed {
  readonly service: InUse;
  readonly identities: ObservedIdentities;
}

/** Once etcd has the snapshot, other servers may have joined it. A single server on SQLite can go back until the restore is finished. */
export function canGoBack({ phase, snapshot, isOnEmpty, isHalfReset }: RestoreRecord): boolean {
  return phase === 'begun' ? isHalfReset !== true : isSqliteSnapshot(snapshot) && isOnEmpty !== true;
}

export const k3sRestoreBackStep = restoreStep<RestorePlan, Observed>({
  name: 'k3s_restore_back',
  nodeEffect: 'restart',
  summary:
    'The server has its old database again after a restore was abandoned. A database that the restore has made is kept as server/db-discarded-TIME.',
  does: 'put the old database back',
  part: (plan) => plan,
  look(_plan, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      identities: askIdentities(node),
    };
  },
  plan({ service, identities }, { stamp }, host): Plan<Observed> {
    const folder = k3sNode(host).settings.k3sServerLocation;
    const identity = identifyCluster(identities);
    const { record, markers } = identities.get(host.name) ?? {};
    // Another server may have closed the restore already.
    const restore = [identity.shared.operation.restore, record?.operation.restore].find(
      (one) => one?.stamp === stamp,
    );
    if (restore !== undefined && !canGoBack(restore)) return refuseWith(snapshotAlreadyRestored(restore));
    const own = identity.servers.find((one) => one.host === host.name);
    const isMoved =
      restore !== undefined && own !== undefined && (own.movedAside.includes(stamp) || own.isHalfMoved);
    const isRecorded = [record?.operation.restore?.stamp, markers?.restore?.stamp].includes(stamp);
    // A rollback holds the servers of an external database without a restore.
    const isHeld = record?.server.isHeld === true && record.operation.restore === undefined;
    if (!isMoved && !isRecorded && !isHeld) return unchanged('this restore moved nothing');
    const unit = unitName('server');
    const isInstalled = service.state !== 'absent';
    const stops = isMoved && isInstalled && !isStopped(service);
    // There is no cluster to go back to, and a start would create one.
    const disables = restore?.isOnEmpty === true && service.enabled;
    const aside = asideFolder(folder, stamp);
    const records = writeRecords(
      identity,
      host.name,
      new Map([[host.name, released(identity, host.name, restore)]]),
    );
    const [first, ...rest] = [
      ...(disables ? [disableAction(unit)] : []),
      ...(stops ? [stopAction(unit)] : []),
      ...(isMoved ? [moveBack(folder, aside, restore.isOnEmpty === true)] : []),
      ...records.actions,
    ];
    if (first === undefined) return unchanged('this restore moved nothing');
    return change('the restore was abandoned', [first, ...rest], {
      does: !isMoved
        ? ['cancel the restore']
        : restore.isOnEmpty
          ? ['move the restored data aside']
          : undefined,
      touches: isMoved ? ['k3s:server-data:*', 'k3s:snapshots:*', 'k3s:ca-rotation:*'] : [],
      after: {
        service: {
          ...service,
          ...(stops ? { state: 'inactive' } : {}),
          ...(disables ? { enabled: false } : {}),
        },
        identities: records.identities,
      },
    });
  },
});

function moveBack(folder: string, aside: string, isOnEmpty: boolean): Action {
  return {
    kind: 'run',
    what: isOnEmpty ? 'move what the restore has written aside' : 'move the old database back',
    danger: 'removes',
    subject: dangerSubject(isOnEmpty ? 'restored-data' : 'restore-rollback'),
    survives: true,
    deadlineMs: 900_000,
    script: sh`${serverDataFunctions}
set -e; umask 077; aside=${aside}
if [ -d "$aside" ]; then
  ${emptyServer(folder)}
  ${copyCredentialsBack(folder, sharedBootstrapFiles)}
  copy_own database "$aside" "$server/db"
  # Until this rename an interrupted run begins again.
  sync; mv "$aside" ${nextDatabase(folder)}
fi
${endMove(folder)}
sync`,
  };
}

/**
 * The record of the server without the restore. If the restore may have succeeded on a server that is unreachable now, the servers
 * that go back begin a generation, so that they stay the cluster when it returns.
 */
function released(
  identity: ClusterIdentity,
  host: string,
  restore: RestoreRecord | undefined,
): ClusterRecord | undefined {
  const closed = recordOf(withOperation(identity, { restore: undefined }), host);
  const own = identity.observed.get(host)?.record;
  if (closed === undefined || own === undefined)
    return closed && { ...closed, server: { ...closed.server, isHeld: false } };
  const { generation, ancestors } = own;
  const record = { ...closed, generation, ancestors, server: { ...own.server, isHeld: false } };
  if (restore === undefined || identity.observed.get(restore.on) !== undefined) return record;
  const next = generationWithout(restore.generation);
  const wereAllStopped = identity.servers.every(
    (one) => one.record === undefined || one.record.server.isHeld || one.record.generation === next,
  );
  const { shared } = identity;
  const isOfCluster = generation === (shared.generation === next ? shared.ancestors[1] : shared.generation);
  if (!wereAllStopped || !isOfCluster || generation === next) return record;
  return { ...record, generation: next, ancestors: [restore.generation, generation, ...ancestors] };
}

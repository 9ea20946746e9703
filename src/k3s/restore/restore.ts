import { FleetError, usageError } from '../../core/errors.ts';
import { oneLine } from '../../core/wording.ts';
import { isBlank } from '../facts/server-data.ts';
import { conditionsOf } from '../history/operation-table.ts';
import { namedRelease } from '../node-view/queries.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { confirmByNameAndApply, type RunOutcome, succeeded } from '../operation/run.ts';
import { compareVersions, type K3sVersion } from '../rules/version.ts';
import { snapshotSkipped } from '../snapshots/error-codes.ts';
import { inspectSnapshot, requireRestorable } from '../snapshots/inspect.ts';
import { unlockSnapshot } from '../snapshots/local-snapshot.ts';
import { areAllLost } from '../snapshots/lost-servers.ts';
import { isSqliteSnapshot } from '../snapshots/rules/sqlite-snapshot.ts';
import { type ServerState, savingServer, withRoomToSave } from '../snapshots/server-states.ts';
import {
  noInterruptedRestore,
  snapshotAlreadyRestored,
  snapshotTokenUnknown,
  snapshotUnverified,
} from './error-codes.ts';
import { participants, tokenSource, withoutHosts } from './participants.ts';
import { canGoBack } from './restore-back.ts';
import { type KeptState, keptState, newestSnapshot, prepareRestore } from './restore-run.ts';
import { restoreTargetOf } from './restore-target.ts';
import type { RestoreRequest } from './rules/restore-plan.ts';
import { requireUsableTarget, snapshotSource } from './snapshot-source.ts';
import {
  fileForToken,
  namedToken,
  type TokenOptions,
  tokenFor,
  tokensForLostCluster,
} from './snapshot-token.ts';

export interface RestoreOptions extends PlaybookOptions, TokenOptions {
  /** The name of a snapshot, or a local file. */
  readonly snapshot?: string;
  /** The snapshot is in the object store. */
  readonly s3?: boolean;
  /** Hosts that are permanently lost. Their Nodes leave the cluster. */
  readonly gone?: readonly string[];
  /** Unreachable agents that take no part, and keep their Nodes. */
  readonly away?: readonly string[];
}

export interface RestoreOutcome extends RunOutcome {
  /** Set after a successful restore. */
  readonly restored?: KeptState & {
    /** Hosts without k3s, which took no part. */
    readonly skippedHosts: readonly string[];
    /** The local file with the restored token, if the inventory may have another one. */
    readonly tokenFile: string | undefined;
  };
}

/** The prefix of the snapshot of the state before a restore. */
const undoLabel = 'before-restore';

/** Resets the whole cluster to a snapshot. Requires the name of the cluster. */
export async function restoreSnapshot(
  loaded: LoadedCluster,
  options: RestoreOptions,
  context: OperationContext,
): Promise<RestoreOutcome> {
  const { gone = [], away = [] } = options;
  const { states, withoutK3s } = await participants(loaded, 'restore', gone, context);
  const { servers, identity } = states;
  const isLost = areAllLost(identity);
  const unlocked = await unlockSnapshot(options);
  const found = restoreTargetOf(options.snapshot, options.s3 === true, states, new Date(), unlocked);
  const { target, snapshot } = found;
  const targetName = target.host.name;
  const skippedHosts = withoutK3s.filter((name) => name !== targetName);
  requireUsableTarget(found, identity);
  const tokens = isLost
    ? await tokensForLostCluster(loaded, found, options, context)
    : { named: await namedToken(found, options) };
  const content = await inspectSnapshot(loaded, found, context);
  const token = tokenFor(found, servers, content, tokens);
  if ((token ?? target.data?.token) === undefined)
    throw usageError(snapshotTokenUnknown({ snapshot: oneLine(snapshot), server: targetName }));
  if (token !== undefined) loaded.options.redactor.add(token);
  if (!found.isRestored) {
    const reader = { release: await oldestRelease(servers, target), token: token ?? target.data?.token };
    if ('unreadable' in content) warn(context, snapshotUnverified({ snapshot, reason: content.unreadable }));
    else requireRestorable(options.snapshot ?? snapshot, content, reader, context);
  }
  const tokenFile = fileForToken(target, loaded, token);
  const mayHaveEtcdSettings =
    isLost && isSqliteSnapshot(snapshot) && target.data !== undefined && isBlank(target.data);
  const open = identity.shared.operation.restore;
  // A held server has saved its snapshot before it stopped, and its database may not be the cluster's any more.
  const isHeld = open !== undefined && identity.servers.some(({ record }) => record?.server.isHeld);
  const able = isHeld ? servers.filter(({ api }) => api === true) : servers;
  const saver = savingServer(withRoomToSave(able, snapshot));
  if (saver === undefined && savingServer(able) !== undefined)
    warn(context, snapshotSkipped({ when: 'before the restore' }));
  const needsK3s = target.installed?.args === undefined || mayHaveEtcdSettings;
  const request: RestoreRequest = {
    stamp: found.stamp,
    source: { ...snapshotSource(found, token), needsK3s },
    isOnEmpty: isLost,
    gone,
    undo: saver && { server: saver.host.name, name: undoLabel, isRequired: false },
    tokenFile,
  };
  const run = await prepareRestore(
    withoutHosts(loaded, [...gone, ...away, ...skippedHosts]),
    { activity: 'restore', request, mayBeDown: [...gone, ...away] },
    // All unreachable servers are in `gone`.
    isLost ? { ...options, forceBootstrap: true } : options,
    context,
  );
  const texts = {
    summary: 'fleet snapshot restore resets a whole cluster',
    question: isLost
      ? `This restores ${oneLine(snapshot)} on ${targetName}, which has no data, and restarts the agents: all later changes are undone.`
      : `This stops the servers and resets the cluster to ${oneLine(snapshot)} on ${targetName}: all later changes are undone. k3s' present datastore is kept aside.`,
  };
  const outcome = await confirmByNameAndApply(run, texts, options, context);
  if (options.dryRun || !succeeded(outcome)) return outcome;
  const kept = await keptState(withoutHosts(loaded, gone), undoLabel, context);
  // The newest one has the state of an interrupted restore.
  const earlier =
    open?.phase === 'started' && open.snapshot === snapshot ? newestSnapshot(servers, undoLabel) : undefined;
  return {
    ...outcome,
    restored: {
      ...kept,
      // If this restore has saved none, the newest one belongs to an earlier restore.
      undoSnapshot: saver === undefined && open === undefined ? undefined : (earlier ?? kept.undoSnapshot),
      skippedHosts,
      tokenFile: tokenFile || undefined,
    },
  };
}

/** Every server must read the restored data. A new server gets the version of the inventory. */
async function oldestRelease(servers: readonly ServerState[], target: ServerState): Promise<K3sVersion> {
  const [oldest] = servers
    .flatMap(({ binary, installed }) => (installed?.args && binary?.version) ?? [])
    .sort(compareVersions);
  return oldest ?? namedRelease(target.node).read();
}

/** Undoes a restore that failed before it replaced any data. */
export async function undoRestore(
  loaded: LoadedCluster,
  options: RestoreOptions,
  context: OperationContext,
): Promise<RunOutcome> {
  const { gone = [] } = options;
  const { states, withoutK3s } = await participants(loaded, 'back', gone, context);
  const { restore, rotation } = states.identity.shared.operation;
  if (restore === undefined) throw new FleetError(noInterruptedRestore());
  const unfinished =
    restore.recovery && conditionsOf(states.identity).find(({ operation }) => operation)?.problem;
  if (!canGoBack(restore)) throw new FleetError(unfinished ?? snapshotAlreadyRestored(restore));
  const skipped = withoutK3s.filter((name) => name !== restore.on);
  const request: RestoreRequest = {
    stamp: restore.stamp,
    source: { data: 'earlier', server: tokenSource(states, [rotation?.on, restore.on]) },
    isOnEmpty: restore.isOnEmpty === true,
  };
  const remaining = withoutHosts(loaded, [...gone, ...skipped]);
  const run = await prepareRestore(remaining, { activity: 'back', request }, options, context);
  const texts = {
    summary: 'fleet snapshot restore --back starts the previous cluster again',
    question: `This puts the databases back that were moved aside for ${oneLine(restore.snapshot) || 'the recovery'}.`,
  };
  return confirmByNameAndApply(run, texts, options, context);
}

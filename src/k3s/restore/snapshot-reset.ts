import { usageError } from '../../core/errors.ts';
import { oneLine } from '../../core/wording.ts';
import { isBlank } from '../facts/server-data.ts';
import { namedRelease } from '../node-view/queries.ts';
import type { ClusterRun } from '../operation/cluster-run.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { compareVersions, type K3sVersion } from '../rules/version.ts';
import { snapshotSkipped } from '../snapshots/error-codes.ts';
import { inspectSnapshot, requireRestorable } from '../snapshots/inspect.ts';
import { areServersEmpty } from '../snapshots/lost-servers.ts';
import { isSqliteSnapshot } from '../snapshots/rules/sqlite-snapshot.ts';
import { type ServerState, savingServer, withRoomToSave } from '../snapshots/server-states.ts';
import { snapshotTokenUnknown, snapshotUnverified } from './error-codes.ts';
import { machinesOf, type Observation } from './observation.ts';
import { requireNoOldServer } from './old-server.ts';
import { withoutHosts } from './participants.ts';
import { prepareRestore } from './restore-run.ts';
import type { RestoreTarget } from './restore-target.ts';
import type { RestoreRequest } from './rules/restore-plan.ts';
import { requireUsableTarget, snapshotSource } from './snapshot-source.ts';
import {
  fileForToken,
  namedToken,
  presentToken,
  type TokenOptions,
  tokenFor,
  tokensForLostCluster,
} from './snapshot-token.ts';

/** The run that resets the datastore to a snapshot, or finishes that: for `snapshot restore` and `backup restore`. */

export interface RestoreOptions extends PlaybookOptions, TokenOptions {
  /** The name of a snapshot, or a local file. */
  readonly snapshot?: string;
  /** The snapshot is in the object store. */
  readonly s3?: boolean;
  /** Hosts that are permanently lost. Their Nodes leave the cluster. */
  readonly gone?: readonly string[];
}

export interface SnapshotReset {
  /** Absent to finish the restore that has started. */
  readonly found: RestoreTarget | undefined;
  readonly gone: readonly string[];
  /** Set by `backup restore`, which goes on with the volumes, and does not wait for unreachable agents. */
  readonly ofBackup?: { readonly servers: readonly string[] };
}

export interface PreparedReset {
  /** Once for each plan or apply. */
  readonly prepare: () => Promise<ClusterRun>;
  readonly request: RestoreRequest;
  /** Hosts without k3s, which take no part. */
  readonly skippedHosts: readonly string[];
}

/** The prefix of the snapshot of the state before a restore. */
export const undoLabel = 'before-restore';

/** Verifies the snapshot, and changes nothing. */
export async function prepareReset(
  loaded: LoadedCluster,
  observation: Observation,
  reset: SnapshotReset,
  options: RestoreOptions,
  context: OperationContext,
): Promise<PreparedReset> {
  const { found, gone, ofBackup } = reset;
  const own =
    found === undefined
      ? finishing(loaded, observation)
      : await beginning(loaded, observation, { ...reset, found }, options, context);
  const request = { ...own, gone, fillsVolumes: ofBackup !== undefined };
  const skippedHosts = machinesOf(observation).flatMap(({ host, isInstalled, isInOtherRole }) =>
    isInstalled || isInOtherRole || host === request.source.server ? [] : host,
  );
  const down = ofBackup === undefined ? gone : observation.silent.map(({ host }) => host);
  const prepare = (): Promise<ClusterRun> =>
    prepareRestore(
      withoutHosts(loaded, [...down, ...skippedHosts]),
      { activity: 'restore', request, mayBeDown: down, inputs: { only_joins: request.fillsVolumes } },
      // All unreachable servers are gone.
      request.isOnEmpty ? { ...options, forceBootstrap: true } : options,
      context,
    );
  return { prepare, request, skippedHosts };
}

/** The restored cluster may have accepted writes, so its data stays as it is. */
function finishing(loaded: LoadedCluster, { identity, stores }: Observation): RestoreRequest {
  const { stamp = '', on = '', isOnEmpty } = identity.shared.operation.restore ?? {};
  const target = stores.find(({ host }) => host.name === on);
  return {
    stamp,
    source: { server: on, data: 'restored', isExternal: false },
    isOnEmpty: isOnEmpty === true,
    tokenFile: target && fileForToken(target, loaded, presentToken(target)),
  };
}

async function beginning(
  loaded: LoadedCluster,
  observation: Observation,
  { found, ofBackup }: SnapshotReset & { readonly found: RestoreTarget },
  options: RestoreOptions,
  context: OperationContext,
): Promise<RestoreRequest> {
  const { identity, stores: servers } = observation;
  const { target, snapshot } = found;
  const isOnEmpty = areServersEmpty(identity);
  requireUsableTarget(found, identity);
  const tokens = isOnEmpty
    ? await tokensForLostCluster(loaded, found, options, context)
    : { named: await namedToken(found, options) };
  const content = await inspectSnapshot(loaded, found, context);
  const token = tokenFor(found, servers, content, tokens);
  if ((token ?? target.data?.token) === undefined)
    throw usageError(snapshotTokenUnknown({ snapshot: oneLine(snapshot), server: target.host.name }));
  if (token !== undefined) loaded.options.redactor.add(token);
  if (!found.isRestored) {
    const reader = { release: await oldestRelease(servers, target), token: token ?? target.data?.token };
    if ('unreadable' in content) warn(context, snapshotUnverified({ snapshot, reason: content.unreadable }));
    else requireRestorable(options.snapshot ?? snapshot, content, reader, context);
  }
  if (isOnEmpty)
    await requireNoOldServer(
      loaded,
      observation,
      { token: tokens.named, urls: ofBackup?.servers ?? [] },
      context,
    );
  const mayHaveEtcdSettings =
    isOnEmpty && isSqliteSnapshot(snapshot) && target.data !== undefined && isBlank(target.data);
  // A held server has saved its snapshot before it stopped, and its database may not be the cluster's any more.
  const isHeld =
    identity.shared.operation.restore !== undefined &&
    identity.servers.some(({ record }) => record?.server.isHeld);
  const able = isHeld ? servers.filter(({ api }) => api === true) : servers;
  const saver = savingServer(withRoomToSave(able, snapshot));
  if (saver === undefined && savingServer(able) !== undefined)
    warn(context, snapshotSkipped({ when: 'before the restore' }));
  const needsK3s = target.installed?.args === undefined || mayHaveEtcdSettings;
  return {
    stamp: found.stamp,
    source: { ...snapshotSource(found, token), needsK3s },
    isOnEmpty,
    undo: saver && { server: saver.host.name, name: undoLabel, isRequired: false },
    tokenFile: fileForToken(target, loaded, token),
  };
}

/** Every server must read the restored data. A new server gets the version of the inventory. */
async function oldestRelease(servers: readonly ServerState[], target: ServerState): Promise<K3sVersion> {
  const [oldest] = servers
    .flatMap(({ binary, installed }) => (installed?.args && binary?.version) ?? [])
    .sort(compareVersions);
  return oldest ?? namedRelease(target.node).read();
}

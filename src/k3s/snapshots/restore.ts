import { FleetError, usageError } from '../../core/errors.ts';
import type { Secret } from '../../core/secret.ts';
import { oneLine } from '../../core/wording.ts';
import { installation } from '../facts/installation.ts';
import { type Activity, conditionsOf } from '../history/operation-table.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { namedRelease } from '../node/queries.ts';
import { k3sSetting } from '../node/written-settings.ts';
import { admit } from '../operation/admit.ts';
import { prepareClusterRun, warningOfPodNetwork } from '../operation/cluster-run.ts';
import { type OperationContext, warn } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, refuseLimit } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { queryHosts } from '../operation/query-hosts.ts';
import { confirmByNameAndApply, type RunOutcome, succeeded } from '../operation/run.ts';
import { objectStoreOf } from '../rules/object-store.ts';
import { compareVersions, type K3sVersion } from '../rules/version.ts';
import {
  goneHostReachable,
  goneHostUnknown,
  noInterruptedRestore,
  noServerToRestoreOn,
  objectStoreNotConfigured,
  serversUnreachable,
  snapshotAlreadyRestored,
  snapshotSkipped,
  snapshotTokenUnknown,
  snapshotUnverified,
} from './error-codes.ts';
import { inspectSnapshot, requireRestorable } from './inspect.ts';
import { snapshotsOn } from './list.ts';
import { unlockSnapshot } from './local-snapshot.ts';
import { areAllLost } from './lost-servers.ts';
import { canGoBack } from './restore-back.ts';
import { type RestoreTarget, refuseOtherDatastore, restoreTargetOf } from './restore-target.ts';
import {
  fileForToken,
  namedToken,
  type TokenOptions,
  tokenFor,
  tokensForLostCluster,
} from './restore-token.ts';
import { isSqliteSnapshot } from './rules/sqlite-snapshot.ts';
import {
  queryServers,
  refuseWithoutSnapshots,
  type ServerState,
  type ServerStates,
  savingServer,
  withRoomToSave,
} from './server-states.ts';
import { usesObjectStore } from './snapshot-folder.ts';

export interface RestoreOptions extends PlaybookOptions, TokenOptions {
  /** The name of a snapshot, or a local file. */
  readonly snapshot?: string;
  /** The snapshot is in the object store. */
  readonly s3?: boolean;
  /** Hosts that are permanently lost. Their Nodes leave the cluster. */
  readonly gone?: readonly string[];
}

export interface RestoreOutcome extends RunOutcome {
  /** Set after a successful restore. */
  readonly restored?: {
    /** The previous databases, which stay until the user deletes them. */
    readonly keptDatabases: readonly { readonly host: string; readonly path: string }[];
    /** The snapshot of the state before the restore. */
    readonly undoSnapshot: string | undefined;
    /** Hosts without k3s, which took no part. */
    readonly skippedHosts: readonly string[];
    /** The local file with the restored token, if the inventory may have another one. */
    readonly tokenFile: string | undefined;
  };
}

/** Resets the whole cluster to a snapshot. Requires the name of the cluster. */
export async function restoreSnapshot(
  loaded: LoadedCluster,
  options: RestoreOptions,
  context: OperationContext,
): Promise<RestoreOutcome> {
  const { gone = [] } = options;
  const { states, withoutK3s } = await participants(loaded, 'restore', gone, context);
  const { servers, identity } = states;
  const isLost = areAllLost(identity);
  const unlocked = await unlockSnapshot(options);
  const request = restoreTargetOf(options.snapshot, options.s3 === true, states, new Date(), unlocked);
  const { target, snapshot } = request;
  const targetName = target.host.name;
  const skippedHosts = withoutK3s.filter((name) => name !== targetName);
  refuseOtherDatastore(snapshot, target, identity);
  if (request.stored) refuseWithoutObjectStore(target);
  const tokens = isLost
    ? await tokensForLostCluster(loaded, request, options, context)
    : { named: await namedToken(request, options) };
  const content = await inspectSnapshot(loaded, request, context);
  const token = tokenFor(request, servers, content, tokens);
  if ((token ?? target.data?.token) === undefined)
    throw usageError(snapshotTokenUnknown({ snapshot: oneLine(snapshot), server: targetName }));
  if (token !== undefined) loaded.options.redactor.add(token);
  if (!request.isRestored) {
    const reader = { release: await oldestRelease(servers, target), token: token ?? target.data?.token };
    if ('unreadable' in content) warn(context, snapshotUnverified({ snapshot, reason: content.unreadable }));
    else requireRestorable(options.snapshot ?? snapshot, content, reader, context);
  }
  const tokenFile = fileForToken(target, loaded, token);
  const mayHaveEtcdSettings = isLost && isSqliteSnapshot(snapshot) && target.data?.datastore === 'none';
  const open = identity.shared.operation.restore;
  // A held server has saved its snapshot before it stopped, and its database may not be the cluster's any more.
  const isHeld = open !== undefined && identity.servers.some(({ record }) => record?.server.isHeld);
  const able = isHeld ? servers.filter(({ api }) => api === true) : servers;
  const saver = savingServer(withRoomToSave(able, snapshot));
  if (saver === undefined && savingServer(able) !== undefined)
    warn(context, snapshotSkipped({ when: 'before the restore' }));
  const inputs: OperationInputs = {
    ...restoreInputs(request, token, tokenFile),
    restore_saver: saver?.host.name,
    restore_goes_on: saver === undefined,
    restore_gone: gone,
    restore_lost: isLost,
    restore_installs: target.installed?.args === undefined || mayHaveEtcdSettings,
  };
  const remaining = withoutHosts(loaded, [...gone, ...skippedHosts]);
  const run = await prepareClusterRun(
    remaining,
    { command: 'snapshot', playbook: 'restore', inputs },
    // All unreachable servers are in `gone`.
    isLost ? { ...options, forceBootstrap: true } : options,
    context,
  );
  const texts = {
    summary: 'fleet snapshot restore resets a whole cluster',
    question: isLost
      ? `This restores ${oneLine(snapshot)} on ${targetName}, which has no data, and restarts the agents: all later changes are undone.`
      : `This stops the servers and resets the cluster to ${oneLine(snapshot)} on ${targetName}: all later changes are undone. The current databases are kept aside.`,
  };
  const outcome = await confirmByNameAndApply(
    warningOfPodNetwork({ ...run, mayBeDown: gone }, options, context),
    texts,
    options,
    context,
  );
  if (options.dryRun || !succeeded(outcome)) return outcome;
  const kept = await keptState(withoutHosts(loaded, gone), 'before-restore', context);
  // The newest one has the state of an interrupted restore.
  const earlier =
    open?.phase === 'started' && open.snapshot === snapshot
      ? newestSnapshot(servers, 'before-restore')
      : undefined;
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

/** The inputs that name the snapshot. */
export function restoreInputs(
  { target, snapshot, file, fileKey, stored, stamp }: RestoreTarget,
  token: Secret | undefined,
  tokenFile: string,
): OperationInputs {
  return {
    restore_target: target.host.name,
    restore_snapshot: snapshot,
    restore_file: file,
    restore_file_key: fileKey,
    restore_stored: stored,
    restore_sqlite: isSqliteSnapshot(snapshot),
    restore_stamp: stamp,
    restore_note: tokenFile,
    restore_token: token,
  };
}

/** Where the state from before a restore is. @param label the prefix of its snapshot */
export async function keptState(
  loaded: LoadedCluster,
  label: string,
  context: OperationContext,
): Promise<Pick<NonNullable<RestoreOutcome['restored']>, 'keptDatabases' | 'undoSnapshot'>> {
  // Not cancellable: the caller must learn where the token is.
  const { servers } = await queryServers(loaded, { ...context, signal: new AbortController().signal });
  return {
    keptDatabases: servers.flatMap(({ host, restore }) =>
      (restore?.keptFolders ?? []).map((path) => ({ host: host.name, path })),
    ),
    undoSnapshot: newestSnapshot(servers, label),
  };
}

function newestSnapshot(servers: readonly ServerState[], label: string): string | undefined {
  return snapshotsOn(servers).findLast(({ name }) => name.startsWith(`${label}-`))?.name;
}

/** Every server must read the restored data. A new server gets the version of the inventory. */
async function oldestRelease(servers: readonly ServerState[], target: ServerState): Promise<K3sVersion> {
  const [oldest] = servers
    .flatMap(({ binary, installed }) => (installed?.args && binary?.version) ?? [])
    .sort(compareVersions);
  return oldest ?? namedRelease(target.node).read();
}

/** The servers that take part in a restore, and the reachable hosts without k3s, such as reinstalled machines. */
async function participants(
  loaded: LoadedCluster,
  activity: Activity,
  gone: readonly string[],
  context: OperationContext,
): Promise<{ readonly states: ServerStates; readonly withoutK3s: readonly string[] }> {
  refuseLimit(loaded, { operation: 'restore' });
  const states = presentServers(loaded, await queryServers(loaded, context), gone);
  admit(activity, states.identity);
  refuseWithoutSnapshots(states);
  const nodes = await queryHosts(loaded, context, withoutHosts(loaded, gone).cluster().nodes, (host) => {
    const { role, settings } = nodeViewOf(loaded, host);
    return { installed: installation(role, settings.systemdDir) };
  });
  const withoutK3s = nodes.flatMap(({ host, facts: { installed } }) =>
    installed !== undefined && installed.args === undefined && !installed.otherRole ? host.name : [],
  );
  return { states, withoutK3s };
}

/** The servers that take part. @throws FleetError for an unreachable one that is not in `gone` */
export function presentServers(
  loaded: LoadedCluster,
  { servers: states, identity }: ServerStates,
  gone: readonly string[],
): ServerStates {
  const names = loaded.cluster().nodes.map(({ name }) => name);
  const unknown = gone.find((name) => !names.includes(name));
  if (unknown !== undefined) throw usageError(goneHostUnknown({ host: unknown }));
  const servers = states.filter(({ host }) => !gone.includes(host.name));
  const unreachable = servers.filter(({ failed }) => failed !== undefined);
  const failure = unreachable[0]?.failed;
  if (failure !== undefined)
    throw new FleetError(
      serversUnreachable({ servers: unreachable.map(({ host }) => host.name), reason: failure.message }),
    );
  const reachable = gone.find((name) =>
    states.some(({ host, failed }) => host.name === name && failed === undefined),
  );
  if (reachable !== undefined) throw usageError(goneHostReachable({ host: reachable }));
  if (servers.length === 0) throw usageError(noServerToRestoreOn());
  return { servers, identity };
}

/** The inventory without machines that are gone. */
export function withoutHosts(loaded: LoadedCluster, gone: readonly string[]): LoadedCluster {
  if (gone.length === 0) return loaded;
  const stays = ({ name }: { readonly name: string }): boolean => !gone.includes(name);
  return {
    ...loaded,
    hostsOf: (pattern) => loaded.hostsOf(pattern).filter(stays),
    cluster: () => {
      const cluster = loaded.cluster();
      return {
        ...cluster,
        servers: cluster.servers.filter(stays),
        agents: cluster.agents.filter(stays),
        nodes: cluster.nodes.filter(stays),
      };
    },
  };
}

/** During a restore there is no API to read a Secret from. @throws FleetError OBJECT_STORE_UNKNOWN */
export function refuseWithoutObjectStore({ node, host }: ServerState): void {
  const store = usesObjectStore(node)
    ? objectStoreOf((name) => k3sSetting(node, name))
    : { because: 'etcd-s3 is not set' };
  if (!('because' in store)) return;
  throw usageError(objectStoreNotConfigured({ host: host.name, reason: store.because }));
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
  const inputs: OperationInputs = {
    restore_stamp: restore.stamp,
    restore_target: tokenSource(states, [rotation?.on, restore.on]),
    restore_lost: restore.isOnEmpty === true,
  };
  const playbook = { command: 'snapshot', playbook: 'restore-back', inputs };
  const run = await prepareClusterRun(
    withoutHosts(loaded, [...gone, ...skipped]),
    playbook,
    options,
    context,
  );
  const texts = {
    summary: 'fleet snapshot restore --back starts the previous cluster again',
    question: `This puts the databases back that were moved aside for ${oneLine(restore.snapshot) || 'the recovery'}.`,
  };
  return confirmByNameAndApply(warningOfPodNetwork(run, options, context), texts, options, context);
}

/** The server whose token the others get after the databases are back. @param preferred in this order */
export function tokenSource(
  { identity }: ServerStates,
  preferred: readonly (string | undefined)[],
): string | undefined {
  const ofCluster = identity.servers.filter(({ record, database }) =>
    record === undefined
      ? database !== undefined
      : record.server.hadDatabase && record.generation === identity.shared.generation,
  );
  const names = ofCluster.map(({ host }) => host);
  return preferred.find((name) => names.includes(name ?? '')) ?? names[0] ?? identity.servers[0]?.host;
}

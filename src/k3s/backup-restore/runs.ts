import { join } from 'node:path';
import { Secret } from '../../core/secrets/secret.ts';
import type { OpenFiles } from '../backups/open-files.ts';
import type { Activity } from '../history/operation-table.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import type { OperationInputs } from '../inventory/operation-inputs.ts';
import { settingsOf } from '../inventory/settings.ts';
import { type ClusterRun, prepareClusterRun } from '../operation/cluster-run.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { PlaybookOptions } from '../operation/playbook-run.ts';
import { hostsThatAre } from '../planner/cluster-identity.ts';
import { type Join, type Reset, stagesOf } from '../recovery/stages.ts';
import { machinesOf, workingServer } from '../restore/observation.ts';
import { snapshotNamed, targetFor } from '../restore/restore-target.ts';
import { type PreparedReset, prepareReset } from '../restore/snapshot-reset.ts';
import { passwordOf } from '../rules/membership.ts';
import { unlockSnapshot } from '../snapshots/local-snapshot.ts';
import type { TokenKeys } from '../snapshots/sealed-token.ts';
import type { Refill } from '../volumes/rules/refill.ts';
import type { BackupRequest, Situation } from './observe.ts';

/** The runs that carry out the stages of a restore. Preparing one changes nothing. */

export interface BackupRestoreOptions extends PlaybookOptions, TokenKeys, BackupRequest {
  /** The user has named a key, so a backup that it cannot open is an error, even if no file is needed. */
  readonly requiresKey: boolean;
}

export interface Restoring extends Situation {
  readonly loaded: LoadedCluster;
  readonly files: OpenFiles;
  readonly options: BackupRestoreOptions;
  readonly context: OperationContext;
}

export async function resetRun(
  { loaded, observation, way, options, context }: Restoring,
  reset: Reset,
): Promise<PreparedReset> {
  const { identityFile, passphrase, forks } = options;
  const backup = reset.data === 'snapshot' ? reset.backup : undefined;
  const files = backup && {
    snapshot: join(backup.path, backup.snapshot?.name ?? ''),
    tokenFile: join(backup.path, backup.token.name),
  };
  const own = { ...files, identityFile, passphrase, forks };
  const found = backup && targetFor(snapshotNamed(own, await unlockSnapshot(own)), observation, new Date());
  const gone = way.gone.flatMap(({ host }) =>
    observation.silent.some((one) => one.host === host) ? host : [],
  );
  return prepareReset(
    loaded,
    observation,
    { found, gone, ofBackup: { servers: backup?.servers ?? [] } },
    own,
    context,
  );
}

/** Finishes a binding, deletes the Nodes of lost machines, and lets the other nodes find those that join. */
export function nodesRun(restoring: Restoring): Promise<ClusterRun> {
  const { loaded, observation, way } = restoring;
  const joining = stagesOf(way, 'join').flatMap(({ host, isEmpty }) => (isEmpty ? host : []));
  const staying = machinesOf(observation).flatMap(({ host, hasJoined }) =>
    hasJoined && !joining.includes(host) ? host : [],
  );
  const gone = stagesOf(way, 'delete node').map(({ node }) => node);
  const inputs = { speaker: speakerOf(restoring), gone, staying: joining.length === 0 ? [] : staying };
  const activity = stagesOf(way, 'finish binding').length > 0 ? 'repair' : 'up';
  return prepare(restoring, loaded, { playbook: 'restore-nodes', activity, inputs });
}

export function joinRun(restoring: Restoring, joins: readonly Join[]): Promise<ClusterRun> {
  const { loaded, observation, wish, way, options } = restoring;
  const hosts = joins.map(({ host }) => host);
  // Only servers get manifests. After a reset no history is left that could show a newer commit, and an outage cannot wait for git.
  const writesManifests = observation.servers.some(({ host }) => hosts.includes(host));
  const isLiving =
    !wish.followsReset && observation.nodes !== undefined && stagesOf(way, 'reset').length === 0;
  const own = {
    allowOlderCommit: options.allowOlderCommit === true || !writesManifests || !isLiving,
    refuseOlderCommit: options.refuseOlderCommit,
    // The external database may have another cluster.
    skipTags: joins.some(({ isFirst }) => isFirst) ? ['kubeconfig'] : [],
  };
  const inputs = { only_joins: true, is_unattended: true };
  return prepare(restoring, limitedTo(loaded, hosts), { playbook: 'site', activity: 'up', inputs }, own);
}

export function volumesRun(restoring: Restoring, refills: readonly Refill[]): Promise<ClusterRun> {
  const refilled = refills.map(({ volumes }) => volumes[0]?.name ?? '');
  const inputs = { speaker: speakerOf(restoring), refills, refilled_volumes: refilled };
  return prepare(restoring, restoring.loaded, { playbook: 'restore-volumes', activity: 'repair', inputs });
}

function speakerOf({ observation }: Restoring): readonly string[] {
  return [workingServer(observation)?.host ?? []].flat();
}

export function limitedTo(loaded: LoadedCluster, hosts: readonly string[]): LoadedCluster {
  if (loaded.cluster().nodes.every(({ name }) => hosts.includes(name))) return loaded;
  return {
    ...loaded,
    options: { ...loaded.options, limit: hosts.join(',') },
    hostsOf: (pattern) => loaded.hostsOf(pattern).filter(({ name }) => hosts.includes(name)),
  };
}

/** An outage waits for no maintenance window. */
function prepare(
  { options: { forks }, context }: Restoring,
  loaded: LoadedCluster,
  playbook: { readonly playbook: string; readonly activity: Activity; readonly inputs: OperationInputs },
  own: PlaybookOptions = {},
): Promise<ClusterRun> {
  const options = { forks, tolerateDown: true, now: true, ...own };
  return prepareClusterRun(loaded, { ...playbook, command: 'backup restore' }, options, context);
}

/** The inventory with the token that the data needs: a snapshot has brought an older one back, or only the backup knows it. */
export async function withTokenOfData({
  loaded,
  observation,
  wish,
  files,
  context,
}: Restoring): Promise<LoadedCluster> {
  const { token, isTokenForNew } = settingsOf(firstNodeOf(loaded.cluster()));
  const current = hostsThatAre(observation.identity, 'current');
  const own = observation.stores.find(({ host, data }) => current.includes(host.name) && data?.token)?.data
    ?.token;
  if (own === undefined)
    return observation.isExternal && (token === undefined || isTokenForNew)
      ? loaded.withVariables({ token: await files.token(wish.backups[0]) }, context)
      : loaded;
  if (token === undefined || passwordOf(token) === passwordOf(own)) return loaded;
  return loaded.withVariables({ token: new Secret(passwordOf(own)) }, context);
}

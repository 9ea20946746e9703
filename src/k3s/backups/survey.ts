import { firstNodeOf } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { nameInFiles } from '../inventory/unique-names.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { readNotes } from '../operation/server-notes.ts';
import {
  basicFacts,
  machinesOf,
  type Observation,
  observationOf,
  queryMachines,
  withEarlierNodes,
} from '../restore/observation.ts';
import { type JudgedVolume, judgeDirectories } from '../volumes/disks.ts';
import type { PinnedVolume } from '../volumes/facts/pinned-volumes.ts';
import { newestDirectories, savedDirectories } from '../volumes/facts/saved-directories.ts';
import type { MovedVolume } from '../volumes/rules/move.ts';
import type { BackupIndex } from './format.ts';
import { directoriesIn } from './record.ts';
import { listStorage, type Storage } from './storage.ts';

/** Where the volumes of a cluster are now. */
export interface Survey extends Storage {
  readonly observation: Observation;
  readonly judged: readonly JudgedVolume[];
}

/**
 * @param backups of the cluster, newest first
 * @throws FleetError NO_SERVER_ANSWERS
 */
export async function surveyCluster(
  loaded: LoadedCluster,
  query: HostQueries,
  server: string,
  backups: readonly BackupIndex[],
): Promise<Survey> {
  const [storage, results] = await Promise.all([
    listStorage(query, server),
    queryMachines(loaded, query, basicFacts),
  ]);
  const observation = withEarlierNodes(await observationOf(loaded, results, query), backups[0]?.nodes ?? []);
  return {
    ...storage,
    observation,
    judged: await judgeVolumes(loaded, query, observation, storage, backups),
  };
}

/** Those on reachable machines. @param backups know the directories that new servers do not */
export async function judgeVolumes(
  loaded: LoadedCluster,
  query: HostQueries,
  observation: Observation,
  {
    volumes,
    pinned,
  }: {
    readonly volumes: readonly (MovedVolume & { readonly node: string })[];
    readonly pinned: readonly PinnedVolume[];
  },
  backups: readonly BackupIndex[],
): Promise<readonly JudgedVolume[]> {
  const hosted = volumes.flatMap((volume) =>
    machinesOf(observation).flatMap(({ host, node }) => (node === volume.node ? { ...volume, host } : [])),
  );
  const notes = await readNotes(loaded, query, savedDirectories);
  const saved = { ...directoriesIn(backups), ...newestDirectories(notes).volumes };
  return judgeDirectories(loaded, query.reader(hosted), hosted, { saved, pinned });
}

/** The name of the cluster's directory. It is never hidden. */
export function folderNameOf({ fleet, cluster }: LoadedCluster): string {
  const { clusterContext } = settingsOf(firstNodeOf(cluster()));
  return nameInFiles(fleet, cluster(), clusterContext).replace(/^\./, '_');
}

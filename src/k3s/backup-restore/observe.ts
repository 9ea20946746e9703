import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { usageError } from '../../core/errors.ts';
import { backupsOfCluster, type Chosen, chooseBackups } from '../backups/choose-backups.ts';
import { noBackupFound } from '../backups/error-codes.ts';
import { leaseRenewals } from '../backups/facts.ts';
import { type Backup, findBackups } from '../backups/folder.ts';
import { backupRecord, newestBackup } from '../backups/last-backup.ts';
import { askApi, listStorage } from '../backups/storage.ts';
import { folderNameOf, judgeVolumes } from '../backups/survey.ts';
import { knownTargets } from '../backups/targets.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { readNotes } from '../operation/server-notes.ts';
import { startedRestore } from '../recovery/decide.ts';
import { silenceMs } from '../recovery/machine-stages.ts';
import { type Diagnosis, diagnose } from '../recovery/observe.ts';
import { type BackupWish, knownVolumes, type NamedClaim } from '../recovery/volume-stages.ts';
import { machinesOf, type Observation, withEarlierNodes, workingServer } from '../restore/observation.ts';
import { exclusionOf, findSpares, storageOf } from '../volumes/disks.ts';
import { claimOfDirectory } from '../volumes/spares.ts';

/** Adds to the observation of the machines what a restore of backups needs: the backups, the volumes and their directories. */

export interface BackupRequest {
  /** A backup, or a directory with some. */
  readonly path: string;
  /** Hosts or Nodes that are permanently lost. */
  readonly gone?: readonly string[];
  /** The claims to restore although they have data: `namespace/name` or a glob, and optionally `@` with the name of a backup. */
  readonly claims?: readonly string[];
}

export type Situation = Diagnosis<BackupWish & Pick<Chosen, 'earlier'>>;

/** A larger directory is named without its size. */
const measuringS = 20;

export class BackupObserver {
  /** By Node. A kubelet is silent once its lease has been the same for long enough, so they are kept between two observations. */
  readonly #leases = new Map<string, { readonly at: string; readonly sinceMs: number; isRenewed: boolean }>();
  /** Set once this command has reset the datastore, or given an external one new servers. */
  followsReset = false;

  constructor(
    private readonly request: BackupRequest,
    private readonly context: OperationContext,
  ) {}

  /** Changes nothing. @throws FleetError if a restore does not help */
  observe(loaded: LoadedCluster): Promise<Situation> {
    return diagnose(loaded, (observation, query) => this.#wish(loaded, observation, query), this.context);
  }

  async #wish(
    loaded: LoadedCluster,
    machines: Observation,
    query: HostQueries,
  ): Promise<Pick<Situation, 'observation' | 'wish'>> {
    const { path, gone, claims = [] } = this.request;
    const [name, id] = [folderNameOf(loaded), machines.identity.shared.cluster];
    const server = workingServer(machines)?.host;
    // An external database shows its cluster only once a server has joined it.
    const isLiving = server !== undefined || startedRestore(machines) !== undefined;
    const living = isLiving ? { id, name, takesNamesake: claims.length > 0 } : undefined;
    const { newest, all, earlier } = chooseBackups(backupsOfCluster(path, name, id), living);
    const backups = [newest, ...all.filter((one) => one !== newest)] as const;
    const observation = withEarlierNodes(machines, newest.nodes);
    const storage = server === undefined ? undefined : await listStorage(query, server);
    const hostOf = (node: string): string | undefined =>
      machinesOf(observation).find((one) => one.node === node)?.host;
    const volumes = knownVolumes({ storage, backups }).map((volume) => ({
      ...volume,
      host: hostOf(volume.node),
    }));
    const reader = query.reader(machinesOf(observation));
    const hosts = machinesOf(observation).map(({ host }) => host);
    const [judged, spares, leases, isRecorded] = await Promise.all([
      judgeVolumes(loaded, query, observation, { volumes, pinned: storage?.pinned ?? [] }, backups),
      findSpares(loaded, reader, hosts, volumes, measuringS),
      this.#signsOfLife(query, server),
      newest.cluster.id !== id || hasRecord(loaded, query, id),
    ]);
    const isContested = ({ claim, path }: (typeof volumes)[number]): boolean =>
      spares.some((one) => one.path === path || claimOfDirectory(one.path) === claim);
    const contested = storage === undefined ? volumes.filter(isContested) : [];
    const others = volumes.filter((one) => !contested.includes(one));
    const rivals = await findSpares(
      loaded,
      reader,
      [...new Set(contested.flatMap(({ host }) => host ?? []))],
      others,
      measuringS,
    );
    const wish = {
      command: 'backup restore',
      gone,
      backups,
      earlier,
      claims: claims.map((claim) => namedClaim(claim, backups)),
      isExcluded: exclusionOf(loaded),
      followsReset: this.followsReset,
      parent: storageOf(loaded),
      nowMs: Date.now(),
    } as const;
    return { observation, wish: { ...wish, storage, judged, spares, rivals, leases, isRecorded } };
  }

  async #signsOfLife(query: HostQueries, server: string | undefined): Promise<BackupWish['leases']> {
    for (const [node, at] of server === undefined ? [] : await askApi(query, server, leaseRenewals)) {
      const known = this.#leases.get(node);
      if (known?.at !== at)
        this.#leases.set(node, { at, sinceMs: performance.now(), isRenewed: known !== undefined });
    }
    const all = [...this.#leases].map(([node, lease]) => ({
      node,
      ...lease,
      isSilent: performance.now() - lease.sinceMs > silenceMs,
    }));
    return {
      renewed: all.flatMap(({ node, isRenewed, isSilent }) => (isRenewed && !isSilent ? node : [])),
      silent: all.flatMap(({ node, isSilent }) => (isSilent ? node : [])),
    };
  }
}

/** An incomplete backup leaves only its target. */
async function hasRecord(loaded: LoadedCluster, query: HostQueries, id: string): Promise<boolean> {
  const [last, known] = await Promise.all([
    readNotes(loaded, query, backupRecord),
    readNotes(loaded, query, knownTargets),
  ]);
  return (
    newestBackup(last, id) !== undefined ||
    known.some(({ targets }) => targets.some(({ cluster }) => cluster === id))
  );
}

/** The backup may lie beside the one that the user has given. @throws FleetError BACKUP_UNKNOWN */
function namedClaim(text: string, [newest]: BackupWish['backups']): NamedClaim {
  const [pattern = '', name] = text.split(/@(.*)/s);
  if (name === undefined) return { pattern };
  const path = join(dirname(newest.path), name);
  const [backup]: readonly Backup[] = existsSync(path) ? findBackups(path).backups : [];
  if (backup?.path !== path) throw usageError(noBackupFound({ path, name: newest.cluster.name, others: [] }));
  return { pattern, backup };
}

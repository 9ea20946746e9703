import { posix } from 'node:path';
import { FleetError, usageError } from '../../core/errors.ts';
import { globMatcher } from '../../core/glob.ts';
import { groupBy } from '../../core/grouping.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import {
  claimNotInBackup,
  claimWithoutVolume,
  oldCopySurvives,
  volumesEmptied,
  volumesKept,
  volumesWithoutCopy,
} from '../backups/error-codes.ts';
import type { Backup, Copy } from '../backups/folder.ts';
import { labelOf, similarClaim } from '../backups/format.ts';
import type { Storage } from '../backups/storage.ts';
import { machinesOf, type Observation } from '../restore/observation.ts';
import type { HostedVolume, JudgedVolume } from '../volumes/disks.ts';
import { volumesBegunAnew } from '../volumes/error-codes.ts';
import { volumeOfClaim } from '../volumes/facts/claims.ts';
import type { ProvisionedVolume } from '../volumes/facts/pinned-volumes.ts';
import { type MovedVolume, oldCopyPath } from '../volumes/rules/move.ts';
import { claimOfDirectory, isWrittenSince, type Spare, sizeAndAge, survivorOf } from '../volumes/spares.ts';
import { type Bind, type Fill, type Stage, stagesOf, type TiedVolume, type Way } from './stages.ts';

/** Decides the least that each volume needs. What has survived wins over a backup, unless the user names it. All functions are pure. */

/** One `--claim`. */
export interface NamedClaim {
  /** `namespace/name`, or a glob. */
  readonly pattern: string;
  /** Set if the user has named the backup too. */
  readonly backup?: Backup | undefined;
}

export interface BackupWish {
  readonly command: 'backup restore';
  /** Of one cluster, newest first. */
  readonly backups: readonly [Backup, ...Backup[]];
  readonly claims: readonly NamedClaim[];
  readonly isExcluded: (claim: string) => boolean;
  /** This command has brought the datastore back. */
  readonly followsReset: boolean;
  /** A server knows of a backup of this cluster, or these backups are of another one. */
  readonly isRecorded: boolean;
  /** The Nodes whose kubelets have renewed their leases, and those that have not for `silenceMs`. */
  readonly leases: Readonly<Record<'renewed' | 'silent', readonly string[]>>;
  /** Absent before the datastore is back. */
  readonly storage: Storage | undefined;
  /** Where the provisioner makes new directories. */
  readonly parent: string;
  readonly judged: readonly JudgedVolume[];
  readonly spares: readonly Spare[];
  /** The directories of the volumes whose claim has a spare too. */
  readonly rivals: readonly Spare[];
  readonly nowMs: number;
}

function copiesIn(backups: readonly Backup[]): readonly Copy[] {
  return backups.flatMap((backup) => backup.volumes.map((saved) => ({ backup, saved })));
}

/** The newest one of this PersistentVolume. */
export function copyOf({ name }: MovedVolume, backups: readonly Backup[]): Copy | undefined {
  return copiesIn(backups).find(({ saved }) => saved.name === name);
}

/** A claim that was made again has another PersistentVolume, so it is found by its name. A glob leaves out what is excluded. */
function namedCopy(label: string, { claims, backups, isExcluded }: BackupWish): Copy | undefined {
  const named = claims.filter(
    ({ pattern }) => pattern === label || (!isExcluded(label) && globMatcher(pattern)(label)),
  );
  const chosen = named.find(({ backup }) => backup !== undefined)?.backup;
  const copies = named.length === 0 ? [] : copiesIn(chosen === undefined ? backups : [chosen]);
  return copies.find(({ saved }) => labelOf(saved) === label);
}

function tied(provisioned: ProvisionedVolume, node: string): TiedVolume {
  const { name, claim, path, manifest } = provisioned;
  return { name, claim, path, node, isHostPath: manifest.spec.hostPath !== undefined, provisioned };
}

/** Those of the cluster, or else those that the snapshot has, as far as the backups tell. */
export function knownVolumes({
  storage,
  backups,
}: Pick<BackupWish, 'storage' | 'backups'>): readonly TiedVolume[] {
  if (storage !== undefined) return storage.volumes.map((volume) => tied(volume, volume.node));
  const [newest] = backups;
  const all = backups.flatMap(({ volumes }) => volumes);
  const earlier = newest.failed.flatMap((one) => all.find((saved) => labelOf(saved) === one) ?? []);
  return [...newest.volumes, ...(newest.unsaved ?? earlier)];
}

/** For claims that have lost their PersistentVolume, and for named ones that no pod has used yet. */
function missingVolumes(wish: BackupWish): readonly TiedVolume[] {
  const { storage, spares, backups, parent } = wish;
  return (storage?.claims ?? []).flatMap((one) => {
    const copy =
      namedCopy(one.claim, wish) ?? copiesIn(backups).find(({ saved }) => saved.name === one.volume);
    if (!one.isLost && copy === undefined) return [];
    const volume = volumeOfClaim(
      one,
      spares.map(({ path }) => path),
      copy ? posix.dirname(copy.saved.path) : parent,
    );
    return volume === undefined ? [] : tied(volume, '');
  });
}

/** The provisioner starts a pod for each volume. */
const provisioningMs = 120_000;

type Verdict =
  | Fill
  | Bind
  | { readonly kind: 'unreachable' | 'without copy' | 'begun anew' | 'emptied' | 'half moved' | 'kept' };

/** @param lostNodes those that an earlier stage deletes */
export function volumeStages(
  observation: Observation,
  wish: BackupWish,
  lostNodes: readonly string[],
): Pick<Way, 'stages' | 'left' | 'unfilled' | 'warnings' | 'awaits'> {
  const { storage, backups, judged } = wish;
  const volumes = [...knownVolumes(wish), ...missingVolumes(wish)];
  requireNamed(volumes, wish, observation.identity.shared.operation.binding !== undefined);
  const isGone = (node: string): boolean =>
    lostNodes.includes(node) || observation.nodes?.every(({ name }) => name !== node) === true;
  const verdicts = volumes.map((volume) => {
    const own = machinesOf(observation).find(({ node }) => node === volume.node)?.host;
    const isKnown = own === undefined ? isGone(volume.node) : judged.some(({ name }) => name === volume.name);
    return {
      volume,
      own,
      verdict: isKnown ? verdictOf(volume, own, volumes, wish) : ({ kind: 'unreachable' } as const),
    };
  });
  const withVerdict = (...kinds: readonly Verdict['kind'][]) =>
    verdicts.flatMap(({ volume, own, verdict }) =>
      kinds.includes(verdict.kind) ? { ...volume, host: own ?? '' } : [],
    );
  const kept = groupBy(withVerdict('unreachable'), ({ node }) => node).map((volumes) => {
    const { node } = volumes[0];
    const { host, failed } = observation.silent.find((one) => one.node === node) ?? {};
    return new FleetError({ ...volumesKept({ name: host ?? node, reason: failed?.message, volumes }), host });
  });
  const problems = [
    ...[withVerdict('begun anew')].flatMap((volumes) =>
      volumes.length === 0 ? [] : volumesBegunAnew({ volumes }),
    ),
    ...[withVerdict('without copy')].flatMap((volumes) =>
      volumes.length === 0 ? [] : volumesWithoutCopy({ volumes }),
    ),
    ...withVerdict('half moved').map((volume) =>
      oldCopySurvives({
        volume,
        host: wish.spares.find(({ path }) => path === oldCopyPath(volume))?.host ?? '',
      }),
    ),
  ];
  // `fleet up` has just made the claim, and the provisioner is about to give it a volume.
  const pending = volumes.find(
    ({ claim, node }) =>
      node === '' &&
      storage?.claims.some((one) => one.claim === claim && !one.isLost) &&
      storage.scheduling.pods.some(({ claims }) => claims.includes(claim)),
  );
  return {
    stages: verdicts.flatMap(({ verdict }) =>
      verdict.kind === 'fill' || verdict.kind === 'bind' ? verdict : [],
    ),
    left: {
      claims: withVerdict('unreachable', 'without copy', 'half moved').map(({ claim }) => claim),
      errors: [...kept, ...problems.map((problem) => new FleetError(problem))],
    },
    unfilled: withVerdict('without copy', 'half moved').filter(
      ({ isHostPath, host }) => isHostPath && host !== '',
    ),
    warnings: withVerdict('emptied').map((volume) =>
      volumesEmptied({ volume, files: copyOf(volume, backups)?.saved.files ?? 0 }),
    ),
    awaits: pending && { what: `the claim ${pending.claim} to get its volume`, forMs: provisioningMs },
  };
}

function verdictOf(
  volume: TiedVolume,
  own: string | undefined,
  all: readonly TiedVolume[],
  wish: BackupWish,
): Verdict {
  const { storage, backups, spares } = wish;
  const { directory, saved, loss } = wish.judged.find(({ name }) => name === volume.name) ?? {};
  const has = directory === undefined ? 'nothing' : directory.isEmpty ? 'no file' : 'data';
  const about = { volume, own, has } as const;
  // Its node has another name now.
  const moved =
    own === undefined ? spares.find(({ path, isEmpty }) => path === volume.path && !isEmpty) : undefined;
  const named = namedCopy(labelOf(volume), wish);
  if (named !== undefined)
    return {
      ...about,
      kind: 'fill',
      because: 'named',
      copy: named,
      host: own ?? moved?.host,
      ...(moved && { has: 'data' }),
    };
  const copy = copyOf(volume, backups);
  // Without a saved directory nothing tells an emptied one from a new one.
  const mayBeLost = has === 'nothing' || (has === 'no file' && (loss !== undefined || saved === undefined));
  const createdAt = storage?.pinned.find(({ name }) => name === volume.name)?.createdAt;
  const rival = wish.rivals.find(({ path, host }) => path === volume.path && host === own);
  const sinceMs = Math.max(
    Date.parse(copy?.backup.createdAt ?? createdAt ?? '') || 0,
    ...(mayBeLost || rival === undefined ? [] : [rival.writtenAtMs, rival.bornAtMs]),
  );
  // A cluster that lives has its applications on the directories that its volumes name.
  const spare =
    (mayBeLost || storage === undefined ? survivorOf(volume, spares, all, sinceMs) : undefined) ?? moved;
  if (spare !== undefined) return { ...about, kind: 'bind', spare, copy };
  const hadFiles = (copy?.saved.files ?? 0) > 0;
  if (has !== 'nothing' && !(mayBeLost && hadFiles && !wish.isExcluded(volume.claim))) {
    if (wish.isExcluded(volume.claim)) return { kind: 'kept' };
    return {
      kind:
        loss === 'begun anew' && has === 'data' ? loss : has === 'no file' && hadFiles ? 'emptied' : 'kept',
    };
  }
  if (spares.some(({ path }) => path === oldCopyPath(volume))) return { kind: 'half moved' };
  if (wish.isExcluded(volume.claim)) return { ...about, kind: 'fill', because: 'excluded', copy, host: own };
  return copy === undefined
    ? { kind: 'without copy' }
    : { ...about, kind: 'fill', because: 'lost', copy, host: own };
}

/** @throws FleetError CLAIM_UNKNOWN unless each `--claim` matches a claim that is saved, and can get a volume */
function requireNamed(volumes: readonly TiedVolume[], wish: BackupWish, isBindingOpen: boolean): void {
  for (const { pattern, backup } of wish.claims) {
    const labels = copiesIn(backup === undefined ? wish.backups : [backup]).map(({ saved }) =>
      labelOf(saved),
    );
    const saved = labels.filter((label) => label === pattern || globMatcher(pattern)(label));
    if (saved.some((label) => volumes.some((volume) => labelOf(volume) === label)) || isBindingOpen) continue;
    const [claim] = saved;
    throw usageError(
      claim === undefined || wish.storage === undefined
        ? claimNotInBackup({ claim: pattern, similar: claim ? undefined : similarClaim(pattern, labels) })
        : claimWithoutVolume({ claim, exists: wish.storage.claims.some((one) => one.claim === claim) }),
    );
  }
}

/** Those whose pods would begin with an empty or an outdated directory as soon as they can start, and write to it. */
export function volumesToHoldBack(way: Way): readonly (HostedVolume & { readonly mayHaveData: boolean })[] {
  const staged = stagesOf(way, 'fill', 'bind').flatMap(({ kind, volume, own: host, has }) => {
    const isUsable = has === 'nothing' ? volume.isHostPath : kind === 'bind' || has === 'no file';
    return host !== undefined && isUsable ? { ...volume, host, mayHaveData: has === 'data' } : [];
  });
  return [...staged, ...(way.unfilled ?? []).map((volume) => ({ ...volume, mayHaveData: false }))];
}

export function emptyDanger(claim: string, what: string): KnownDanger {
  return { kind: 'removes', subject: dangerSubject('empty-volume', claim), what, cluster: true };
}

/** What the backup does not have, and so no stage can name before the datastore is back. */
export function lossesOfReset(wish: BackupWish, stages: readonly Stage[]): readonly KnownDanger[] {
  const {
    backups: [newest],
    spares,
    isExcluded,
    nowMs,
  } = wish;
  // An earlier backup does not tell where these volumes were.
  const { leftOut = [], failed = [] } = newest.unsaved === undefined ? newest : {};
  const hasDirectory = (claim: string): boolean =>
    spares.some(({ path }) => claimOfDirectory(path) === claim);
  const unowned = spares.filter((spare) => {
    const claim = claimOfDirectory(spare.path);
    const isTaken = stages.some((stage) => stage.kind === 'bind' && stage.spare === spare);
    return (
      claim !== '' &&
      !isTaken &&
      !spare.isEmpty &&
      ![...leftOut, ...failed].includes(claim) &&
      isWrittenSince(spare, Date.parse(newest.createdAt))
    );
  });
  return [
    ...leftOut
      .filter((claim) => isExcluded(claim) && !hasDirectory(claim))
      .map((claim) =>
        emptyDanger(
          claim,
          `give the claim ${claim} an empty volume, if its own was on a lost disk: it is in backup_exclude`,
        ),
      ),
    ...unowned.map(
      (spare): KnownDanger => ({
        kind: 'removes',
        subject: dangerSubject('unowned-directory', spare.host, spare.path),
        what: `leave the newer data of the claim ${claimOfDirectory(spare.path)} without a volume: it stays in ${spare.path} on ${spare.host} (${sizeAndAge(spare, nowMs)})`,
        cluster: true,
      }),
    ),
  ];
}

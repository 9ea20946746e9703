import type { FleetError } from '../../core/errors.ts';
import { directoriesIn, recordBackup, recordDirectories } from '../backups/record.ts';
import type { ClusterRun } from '../operation/cluster-run.ts';
import { note } from '../operation/context.ts';
import { type HostQueries, withHostQueries } from '../operation/query-hosts.ts';
import { type RunOutcome, succeeded } from '../operation/run.ts';
import type { RunScript } from '../operation/server-notes.ts';
import { stagesOf } from '../recovery/stages.ts';
import { knownVolumes } from '../recovery/volume-stages.ts';
import { machinesOf } from '../restore/observation.ts';
import { findSpares, type HostedVolume, judgeDirectories } from '../volumes/disks.ts';
import { asidePath } from '../volumes/rules/refill.ts';
import { idOf } from '../volumes/rules/saved-directory.ts';
import { keptDirectories, keptText } from '../volumes/spares.ts';
import { planRefills } from './refills.ts';
import { type Restoring, volumesRun } from './runs.ts';

export interface RestoredVolume {
  /** `namespace/name`; empty for a retained volume without a claim. */
  readonly claim: string;
  readonly host: string;
  /** The directory with what the volume had before. */
  readonly setAside?: string;
}

/** Both act under the lock of the restore. */
interface Means {
  readonly stamp: string;
  readonly apply: (run: ClusterRun) => Promise<RunOutcome>;
  readonly run: RunScript;
}

/** The last run of a restore. If it succeeds, its errors are those of the volumes that it had to leave out. */
export async function restoreVolumes(
  restoring: Restoring,
  { stamp, apply, run }: Means,
): Promise<RunOutcome & { readonly volumes: readonly RestoredVolume[] }> {
  const { loaded, observation, wish, way, files, context } = restoring;
  // Before the long transfers: until then a further call takes the servers for new ones.
  if (!wish.isRecorded)
    await withHostQueries(loaded, context, { asRoot: true }, (query) =>
      recordBackup(loaded, { query, run }, wish.backups[0], context),
    );
  for (const { because, copy } of stagesOf(way, 'fill'))
    if (because !== 'excluded' && copy) await files.openVolume(copy);
  const { refills, errors } = await planRefills(restoring, stamp);
  const outcome: RunOutcome =
    refills.length === 0
      ? { status: 'unchanged', errors: [], plan: [] }
      : await apply(await volumesRun(restoring, refills));
  const placed = refills.flatMap(({ to, volumes }) =>
    volumes.map((volume) => ({ ...volume, host: to.host })),
  );
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    if (succeeded(outcome)) await recordFilled(restoring, { query, run }, placed);
    const machines = machinesOf(observation);
    const others = knownVolumes(wish)
      .filter(({ name }) => !placed.some((one) => one.name === name))
      .map((volume) => ({ ...volume, host: machines.find(({ node }) => node === volume.node)?.host }));
    const all = [...placed, ...others];
    const spares = await findSpares(
      loaded,
      query.reader(machines),
      machines.map(({ host }) => host),
      all,
      measuringS,
    );
    const kept = keptDirectories(spares, all);
    if (kept.length > 0) note(context, keptText(kept));
    const volumes = placed.map((volume): RestoredVolume => {
      const aside = spares.find(({ path }) => path === asidePath(volume, stamp));
      return { claim: volume.claim, host: volume.host, ...(aside && { setAside: aside.path }) };
    });
    const left: readonly FleetError[] = [...(way.left?.errors ?? []), ...errors];
    return { ...outcome, errors: succeeded(outcome) ? left : outcome.errors, volumes };
  });
}

/** A larger directory is named without its size. */
const measuringS = 10;

/** A filled volume has a new directory, which must not count as begun anew. New servers also learn of the other volumes. */
async function recordFilled(
  { loaded, wish, way, context }: Restoring,
  recording: { readonly query: HostQueries; readonly run: RunScript },
  placed: readonly HostedVolume[],
): Promise<void> {
  if (placed.length === 0 && wish.isRecorded) return;
  const found = await judgeDirectories(loaded, recording.query.reader(placed), placed, {
    saved: {},
    pinned: [],
  });
  const filled = found.flatMap(({ name, directory }) => {
    const stage = stagesOf(way, 'fill').find(({ volume }) => volume.name === name);
    if (stage === undefined || directory === undefined) return [];
    const saved = stage.because === 'excluded' ? undefined : stage.copy?.saved.directory;
    const { origin = idOf(directory), writtenAtS = [] } = saved ?? {};
    return [[name, { inode: directory.inode, bornS: directory.bornS, origin, writtenAtS }] as const];
  });
  const [known, renewed] = [directoriesIn(wish.backups), Object.fromEntries(filled)];
  await recordDirectories(loaded, recording, (present) => ({ ...known, ...present, ...renewed }), context);
}

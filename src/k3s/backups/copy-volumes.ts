import { posix } from 'node:path';
import { PassThrough } from 'node:stream';
import { deferred } from '../../core/deferred.ts';
import { FleetError } from '../../core/errors.ts';
import type { ShellScript } from '../../core/shell.ts';
import { fileSystems } from '../../engine/hosts/file-systems.ts';
import type { HostSession } from '../../engine/hosts/host-session.ts';
import { slowestBytesPerMs } from '../../engine/transfer/upload.ts';
import type { Answer } from '../../ssh/connection.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { fetchDeadlineMs, readSource } from '../snapshots/download-source.ts';
import type { ProvisionedVolume } from '../volumes/facts/pinned-volumes.ts';
import {
  beginScript,
  firstPassScript,
  holdWorkFolder,
  type Moment,
  secondPassScripts,
  settledIn,
  settleScript,
} from '../volumes/moment.ts';
import { reserveOn } from '../volumes/plan-moves.ts';
import { hasGnuTar } from '../volumes/stream.ts';
import { noMoment, volumesNotSaved } from './error-codes.ts';
import { installationOf, type ProbedPod } from './facts.ts';
import type { BackupFile, SavedVolume } from './format.ts';
import type { NewFolder } from './new-folder.ts';

/** Volumes of one node that must be a copy of one moment. */
export interface Copying {
  readonly node: K3sNodeView;
  readonly nodeName: string;
  readonly volumes: readonly ProvisionedVolume[];
  readonly query: HostQueries;
  /** As they are now. */
  readonly listPods: () => Promise<readonly ProbedPod[]>;
  readonly folder: NewFolder;
}

export interface Copied {
  readonly volumes: readonly SavedVolume[];
  /** Absent if no pod was paused. */
  readonly pause?: { readonly pods: readonly string[]; readonly ms: number };
}

/** For pods without a liveness probe. Most clients have given up by then. */
const longestPauseS = 60;

/** Each script of the copy has its own deadline. */
const holdsForMs = 14 * 86_400_000;

/** A thawed pod needs time to answer the probe that is under way. */
export function pauseLimitS(pods: readonly Pick<ProbedPod, 'restartsAfterS'>[]): number {
  return Math.min(longestPauseS, ...pods.map(({ restartsAfterS: time }) => Math.min(time - 0.5, time * 0.8)));
}

/** Leaves no file if it fails. @throws FleetError VOLUME_NOT_SAVED, FILE_UNWRITABLE, or that of a lost connection */
export async function copyVolumes(copying: Copying): Promise<Copied> {
  const { node, volumes, query, folder } = copying;
  const session = query.session(node.host);
  const held = new PassThrough();
  const created = deferred<string>();
  const holding = session
    .runBeside(holdWorkFolder(volumes[0]?.path ?? ''), {
      deadlineMs: holdsForMs,
      stdin: held,
      onStdout: (line) => created.resolve(line.toString().replace(/\n$/, '')),
    })
    .then((answer) => created.reject(failureOf(copying, answer)), created.reject);
  try {
    return await copyMoment(copying, session, await created.promise);
  } catch (thrown) {
    for (const name of volumes.flatMap((volume) => Object.values(fileNames(volume))))
      await folder.remove(name);
    throw thrown;
  } finally {
    held.end();
    await holding;
  }
}

async function copyMoment(copying: Copying, session: HostSession, work: string): Promise<Copied> {
  const { node, volumes, query, folder } = copying;
  const dataFolder = node.settings.k3sServerLocation;
  const paths = volumes.map(({ path }) => path);
  const [tar, disk, installations] = [
    hasGnuTar(dataFolder),
    fileSystems([posix.dirname(work)]),
    paths.map(installationOf),
  ];
  const facts = await query.host(node.host, [tar, disk, ...installations]);
  if (facts.failed !== undefined) throw facts.failed;
  const moment: Moment = { dataFolder, paths, work, isGnu: facts.of(tar) === true };
  const run = async (script: ShellScript): Promise<string> => {
    const answer = await session.runBeside(script, { deadlineMs: fetchDeadlineMs });
    if (answer.code !== 0) throw failureOf(copying, answer);
    return answer.stdout;
  };
  const sizes = (await run(beginScript(moment))).split('\n').map(Number);
  const fetch = async (read: ShellScript, name: string, index: number): Promise<BackupFile> => {
    const deadlineMs = fetchDeadlineMs + (sizes[index] ?? 0) / slowestBytesPerMs;
    let adding: Promise<BackupFile> | undefined;
    const [answer, file] = await readSource(session, { read, deadlineMs }, (chunks) => {
      adding = folder.add(name, chunks);
      return adding;
      // After a lost connection, the file must be there before it is removed.
    }).finally(() => adding);
    if (answer.code !== 0) throw failureOf(copying, answer);
    return file;
  };
  const archives: BackupFile[] = [];
  for (const [index, volume] of volumes.entries())
    archives.push(await fetch(firstPassScript(moment, index), fileNames(volume).archive, index));

  const pods = (await copying.listPods()).filter(({ claims }) =>
    volumes.some(({ claim }) => claims.includes(claim)),
  );
  const [fileSystem] = facts.of(disk) ?? [];
  const pause = {
    pods: pods.map(({ uid }) => uid),
    limitS: pauseLimitS(pods),
    reserveBytes: fileSystem === undefined ? 0 : reserveOn(node, fileSystem),
  };
  const settled = settledIn(await run(settleScript(moment, pause)));
  if ('failure' in settled) {
    const probed = pods.find((pod) => pause.limitS < longestPauseS && pauseLimitS([pod]) === pause.limitS);
    const details = { ...settled, volumes, limitS: pause.limitS, probed: probed?.name };
    throw new FleetError({ ...noMoment(details), host: node.host });
  }
  const { pausedMs } = settled;
  const saved: SavedVolume[] = [];
  for (const [index, volume] of volumes.entries()) {
    const [names, scripts] = [fileNames(volume), secondPassScripts(moment, index)];
    const { entries = 0, files = 0 } = settled.volumes[index] ?? {};
    saved.push({
      name: volume.name,
      claim: volume.claim,
      path: volume.path,
      node: copying.nodeName,
      installation: facts.of(installations[index]) ?? '',
      isHostPath: volume.manifest.spec.hostPath !== undefined,
      isGnu: moment.isGnu,
      entries,
      files,
      archive: archives[index] as BackupFile,
      secondPass:
        pausedMs === undefined
          ? undefined
          : {
              keep: await fetch(scripts.keep, names.keep, index),
              changes: await fetch(scripts.changes, names.changes, index),
            },
    });
  }
  const isPaused = pausedMs !== undefined && pods.length > 0;
  return {
    volumes: saved,
    pause: isPaused ? { pods: pods.map(({ name }) => name), ms: pausedMs } : undefined,
  };
}

/** `shop_data-db-0.tar.age`. No name of a claim has `_`, and a file name has at most 255 bytes. */
function fileNames({ name, claim }: ProvisionedVolume): Record<'archive' | 'keep' | 'changes', string> {
  const stem = claim === '' || claim.length > 200 ? name : claim.replace('/', '_');
  return { archive: `${stem}.tar.age`, keep: `${stem}_keep.age`, changes: `${stem}_changes.tar.age` };
}

function failureOf({ node, volumes }: Copying, { code, stderr }: Answer): FleetError {
  const reason = stderr.trim() || `a script has ended with status ${code}`;
  return new FleetError({ ...volumesNotSaved({ volumes, reason }), host: node.host });
}

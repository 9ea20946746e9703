import { posix } from 'node:path';
import { TarError } from '../../core/archives/tar.ts';
import { FleetError } from '../../core/errors.ts';
import { retry } from '../../core/retry.ts';
import { fileSystems } from '../../engine/hosts/file-systems.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import type { ListedPod } from '../pods/listed-pod.ts';
import type { JudgedVolume } from '../volumes/disks.ts';
import type { ProvisionedVolume } from '../volumes/facts/pinned-volumes.ts';
import { foundDirectories } from '../volumes/facts/saved-directories.ts';
import type { Pause } from '../volumes/moment.ts';
import { reserveOn } from '../volumes/plan-moves.ts';
import { idOf, type SavedDirectory, TimeSample } from '../volumes/rules/saved-directory.ts';
import { hasGnuTar } from '../volumes/stream.ts';
import { copyMoment, type PartName } from './copy-moment.ts';
import { noMoment, volumesNotSaved } from './error-codes.ts';
import { installationOf } from './facts.ts';
import type { SavedVolume } from './format.ts';
import type { NewFolder } from './new-folder.ts';

/** Volumes of one node that must be a copy of one moment. */
export interface Copying {
  readonly node: K3sNodeView;
  readonly nodeName: string;
  readonly volumes: readonly ProvisionedVolume[];
  /** As they were when the save began. */
  readonly judged: readonly JudgedVolume[];
  readonly query: HostQueries;
  /** As they are now. */
  readonly listPods: () => Promise<readonly ListedPod[]>;
  readonly folder: NewFolder;
}

export interface Copied {
  readonly volumes: readonly SavedVolume[];
  /** Absent if no pod was paused. */
  readonly pause?: { readonly pods: readonly string[]; readonly ms: number };
}

/** For pods without a liveness probe. Most clients have given up by then. */
const longestPauseS = 60;

/** A writer can spoil an archive by chance: the tar of BusyBox gives up on a file that shrinks. */
const attempts = 3;

/** A thawed pod needs time to answer the probe that is under way. */
export function pauseLimitS(pods: readonly Pick<ListedPod, 'restartsAfterS'>[]): number {
  return Math.min(longestPauseS, ...pods.map(({ restartsAfterS: time }) => Math.min(time - 0.5, time * 0.8)));
}

/** Leaves no file if it fails. @throws FleetError VOLUME_NOT_SAVED, FILE_UNWRITABLE, or that of a lost connection */
export function copyVolumes(copying: Copying): Promise<Copied> {
  const { volumes, folder } = copying;
  return retry(
    () => copyOnce(copying),
    async (thrown, retries) => {
      for (const name of volumes.flatMap((volume) => Object.values(fileNames(volume))))
        await folder.remove(name);
      if (!(thrown instanceof TarError)) throw thrown;
      if (retries + 1 < attempts) return 0;
      throw notSaved(copying, `its archive would not unpack in ${attempts} attempts: ${thrown.reason}`);
    },
  );
}

async function copyOnce(copying: Copying): Promise<Copied> {
  const { node, volumes, query, folder } = copying;
  const dataFolder = node.settings.k3sServerLocation;
  const paths = volumes.map(({ path }) => path);
  const [tar, disk, installations] = [
    hasGnuTar(dataFolder),
    fileSystems([posix.dirname(paths[0] ?? '')]),
    paths.map(installationOf),
  ];
  const facts = await query.host(node.host, [tar, disk, ...installations]);
  if (facts.failed !== undefined) throw facts.failed;
  const isGnu = facts.of(tar) === true;
  const judged = volumes.map(({ name }) => copying.judged.find((one) => one.name === name));
  const samples = judged.map((one) => new TimeSample(one?.loss ? [] : one?.saved?.writtenAtS));
  let pods: readonly ListedPod[] = [];
  const pause = async (): Promise<Pause> => {
    pods = (await copying.listPods()).filter(({ writableClaims }) =>
      volumes.some(({ claim }) => writableClaims.includes(claim)),
    );
    const [fileSystem] = facts.of(disk) ?? [];
    return {
      pods: pods.map(({ uid }) => uid),
      limitS: pauseLimitS(pods),
      reserveBytes: fileSystem === undefined ? 0 : reserveOn(node, fileSystem),
    };
  };
  const copied = await copyMoment({
    session: query.session(node.host),
    dataFolder,
    isGnu,
    paths,
    pause,
    store: (index, part, chunks) => folder.add(fileNames(volumes[index] as ProvisionedVolume)[part], chunks),
    onMember: (index, { mtimeS, ctime }) => samples[index]?.add(mtimeS, Math.floor(Number(ctime))),
    errorOf: ({ code, stderr }) =>
      notSaved(copying, stderr.trim() || `a script has ended with status ${code}`),
  });
  if ('failure' in copied) {
    const limitS = pauseLimitS(pods);
    const probed = pods.find((pod) => limitS < longestPauseS && pauseLimitS([pod]) === limitS);
    throw new FleetError({
      ...noMoment({ ...copied, volumes, limitS, probed: probed && nameOf(probed) }),
      host: node.host,
    });
  }
  const directories = await savedDirectoriesOf(copying, judged, samples);
  const { pausedMs } = copied;
  return {
    volumes: volumes.map(({ name, claim, path, manifest }, index) => ({
      name,
      claim,
      path,
      node: copying.nodeName,
      installation: facts.of(installations[index]) ?? '',
      directory: directories[index],
      isHostPath: manifest.spec.hostPath !== undefined,
      isGnu,
      ...(copied.volumes[index] as (typeof copied.volumes)[number]),
    })),
    pause: pausedMs === undefined || pods.length === 0 ? undefined : { pods: pods.map(nameOf), ms: pausedMs },
  };
}

/** @throws FleetError VOLUME_NOT_SAVED unless the copy is of the directories that were judged, which may be hours ago */
async function savedDirectoriesOf(
  copying: Copying,
  judged: readonly (JudgedVolume | undefined)[],
  samples: readonly TimeSample[],
): Promise<readonly SavedDirectory[]> {
  const { node, volumes, query } = copying;
  const fact = foundDirectories(
    node.settings.k3sServerLocation,
    volumes.map(({ path }) => ({ path, saved: undefined })),
  );
  query.session(node.host).facts.forget([fact.key]);
  const result = await query.host(node.host, [fact]);
  const error = result.errorOf(fact);
  if (error !== undefined) throw error;
  return volumes.map(({ path }, index) => {
    const [found, before] = [result.of(fact)?.get(path), judged[index]];
    if (found === undefined || before?.directory === undefined || idOf(found) !== idOf(before.directory))
      throw notSaved(copying, `${path} was replaced or unmounted during the backup`);
    const origin = (before.loss ? undefined : before.saved?.origin) ?? idOf(found);
    return { inode: found.inode, bornS: found.bornS, origin, writtenAtS: samples[index]?.times ?? [] };
  });
}

/** `shop_data-db-0.tar.age`. No name of a claim has `_`, and a file name has at most 255 bytes. */
function fileNames({ name, claim }: ProvisionedVolume): Record<PartName, string> {
  const stem = claim === '' || claim.length > 200 ? name : claim.replace('/', '_');
  return { archive: `${stem}.tar.age`, keep: `${stem}_keep.age`, changes: `${stem}_changes.tar.age` };
}

function notSaved({ node, volumes }: Copying, reason: string): FleetError {
  return new FleetError({ ...volumesNotSaved({ volumes, reason }), host: node.host });
}

function nameOf({ namespace, name }: ListedPod): string {
  return `${namespace}/${name}`;
}

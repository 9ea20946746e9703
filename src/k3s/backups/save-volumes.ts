import { isIP } from 'node:net';
import pLimit from 'p-limit';
import { formatDuration } from '../../core/duration-text.ts';
import { FleetError, usageError } from '../../core/errors.ts';
import { groupBy } from '../../core/grouping.ts';
import { formatBytes, nameList } from '../../core/wording.ts';
import { addressOf } from '../inventory/server-addresses.ts';
import { httpsUrl, listenPortOf } from '../network/api-address.ts';
import { isLoopback } from '../network/rules/address-kinds.ts';
import { note, type OperationContext, warn } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf, viewNamed } from '../operation/loaded-cluster.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { type Machine, machinesOf } from '../restore/observation.ts';
import { exclusionOf } from '../volumes/disks.ts';
import { type Claims, volumeDataMissing, volumesBegunAnew } from '../volumes/error-codes.ts';
import { pinnedVolumes } from '../volumes/facts/pinned-volumes.ts';
import { groupsOf } from '../volumes/groups.ts';
import { claimsText } from '../volumes/rules/move.ts';
import { removeWorkFolders, workFolders } from '../volumes/work-folders.ts';
import { type Copied, copyVolumes } from './copy-volumes.ts';
import {
  claimNotInCluster,
  copyIsPlain,
  hostLeftOut,
  nodeNotReached,
  storageLeftOut,
  volumesNotSaved,
} from './error-codes.ts';
import { placedPods } from './facts.ts';
import {
  type BackupIndex,
  bytesOf,
  filesOfVolume,
  labelOf,
  type SavedVolume,
  similarClaim,
} from './format.ts';
import type { NewFolder } from './new-folder.ts';
import { askApi, type PlacedVolume } from './storage.ts';
import type { Survey } from './survey.ts';
import type { Turn } from './turn.ts';

/** Which volumes a backup has, and what it says about the others. */

interface Selection {
  /** Each is one moment. */
  readonly groups: readonly { readonly machine: Machine; readonly volumes: readonly PlacedVolume[] }[];
  readonly failures: readonly Failure[];
  readonly leftOut: readonly string[];
}

interface Failure {
  readonly volumes: Claims;
  readonly error: FleetError;
}

/** @param accepted the claims of `--claim` @throws FleetError CLAIM_UNKNOWN */
function select(
  loaded: LoadedCluster,
  survey: Survey,
  accepted: readonly string[],
  context: OperationContext,
): Selection {
  const { observation, volumes, claims, judged } = survey;
  const labels = volumes.map(labelOf);
  const unknown = accepted.find((claim) => !labels.includes(claim));
  if (unknown !== undefined)
    throw usageError(claimNotInCluster({ claim: unknown, similar: similarClaim(unknown, labels) }));
  const isExcluded = exclusionOf(loaded);
  const others = claims.filter((one) => one.volume && !volumes.some(({ name }) => name === one.volume));
  const unbound = others.filter(({ claim, isLost }) => isLost && !isExcluded(claim));
  const leftOut = [
    ...volumes.filter(({ claim }) => isExcluded(claim)),
    ...others.filter((one) => !unbound.includes(one)),
  ].map(({ claim }) => claim);
  const [excluded, foreign] = [leftOut.filter(isExcluded), leftOut.filter((claim) => !isExcluded(claim))];
  if (excluded.length > 0) note(context, `Left out by backup_exclude: ${nameList(excluded, 12)}.`);
  if (foreign.length > 0) warn(context, storageLeftOut({ claims: foreign }));
  const wanted = volumes.filter(({ claim }) => !isExcluded(claim));
  for (const { host, node, failed } of observation.silent)
    if (!wanted.some((volume) => volume.node === node))
      warn(context, { ...hostLeftOut({ host, reason: failed?.message ?? 'a query has failed' }), host });
  const groups: Selection['groups'][number][] = [];
  const failures = unbound.map(({ claim, volume: name }): Failure => {
    const volumes = [{ name, claim }];
    return {
      volumes,
      error: new FleetError(volumesNotSaved({ volumes, reason: 'it has no PersistentVolume' })),
    };
  });
  for (const onNode of groupBy(wanted, ({ node }) => node)) {
    const { node } = onNode[0];
    const machine = machinesOf(observation).find((one) => one.node === node);
    if (machine === undefined) {
      const { host, failed } = observation.silent.find((one) => one.node === node) ?? {};
      const problem = nodeNotReached({ volumes: onNode, node, reason: failed?.message });
      failures.push({ volumes: onNode, error: new FleetError({ ...problem, host }) });
      continue;
    }
    const { host } = machine;
    const missing = judged.filter((one) => one.host === host && one.loss === 'missing');
    if (missing.length > 0) {
      const lost = missing.map(({ name, claim, path }) => ({ name, claim: claim || name, path, host }));
      failures.push({
        volumes: missing,
        error: new FleetError({ ...volumeDataMissing({ volumes: lost }), host }),
      });
    }
    const anew = judged.filter(
      (one) => one.host === host && one.loss === 'begun anew' && !accepted.includes(labelOf(one)),
    );
    if (anew.length > 0)
      failures.push({
        volumes: anew,
        error: new FleetError({ ...volumesBegunAnew({ volumes: anew }), host }),
      });
    const present = onNode.filter(
      (volume) => ![...missing, ...anew].some(({ name }) => name === volume.name),
    );
    groups.push(...groupsOf(present, survey.scheduling).map(({ volumes }) => ({ machine, volumes })));
  }
  return { groups, failures, leftOut };
}

/** For `--check`. @returns the errors that a backup would have now */
export function previewVolumes(
  loaded: LoadedCluster,
  survey: Survey,
  accepted: readonly string[],
  context: OperationContext,
): readonly FleetError[] {
  const { groups, failures } = select(loaded, survey, accepted, context);
  for (const { machine, volumes } of groups)
    note(context, `${machine.host}: would save ${claimsText(volumes)}`);
  return failures.map(({ error }) => error);
}

interface Saving {
  readonly query: HostQueries;
  /** Its API answers. */
  readonly server: string;
  readonly folder: NewFolder;
  /** Its key takes 256 MB for each file that is begun. */
  readonly hasPassphrase: boolean;
  /** The claims of `--claim`. */
  readonly accepted: readonly string[];
  readonly survey: Survey;
  readonly turn: Pick<Turn, 'despiteRuns'>;
}

interface SavedVolumes
  extends Pick<BackupIndex, 'nodes' | 'servers' | 'unsaved' | 'volumes' | 'failed' | 'leftOut'> {
  readonly errors: readonly FleetError[];
  /** The claims of the cluster, and the names of its PersistentVolumes. */
  readonly existing: ReadonlySet<string>;
}

/** Each has a thread that encrypts, with its memory. More would lengthen each first pass, and with it the pause. */
const nodesAtOnce = 2;

/** A volume that fails does not keep the others from being saved. @throws FleetError FILE_UNWRITABLE */
export async function saveVolumes(
  loaded: LoadedCluster,
  { server, hasPassphrase, accepted, survey, turn, ...saving }: Saving,
  context: OperationContext,
): Promise<SavedVolumes> {
  const { query } = saving;
  const { groups, leftOut, failures: known } = select(loaded, survey, accepted, context);
  await Promise.all(
    machinesOf(survey.observation).map((machine) => removeLeftovers(loaded, query, machine, survey)),
  );
  const saved: SavedVolume[] = [];
  const failures = [...known];
  const listPods = () => turn.despiteRuns(() => askApi(query, server, placedPods));
  const stop = new AbortController();
  const saveAll = async (onNode: Selection['groups']): Promise<void> => {
    for (const { machine, volumes } of onNode) {
      if (stop.signal.aborted || context.signal.aborted) return;
      const { host, node: nodeName } = machine;
      note(context, `${host}: saving ${claimsText(volumes)}`);
      try {
        const [node, { judged }] = [viewNamed(loaded, host), survey];
        const copied = await turn.despiteRuns(() =>
          copyVolumes({ ...saving, node, nodeName, volumes, judged, listPods }),
        );
        saved.push(...copied.volumes);
        note(context, `${host}: ${savedText(copied)}`);
        if (copied.volumes.some(({ isGnu }) => !isGnu)) warn(context, copyIsPlain({ host, volumes }));
      } catch (cause) {
        if (
          !(cause instanceof FleetError) ||
          cause.code === 'FILE_UNWRITABLE' ||
          cause.code === 'LOCK_LOST'
        ) {
          stop.abort();
          throw cause;
        }
        // The claim of a job may have been deleted meanwhile.
        const remaining = await askApi(query, server, pinnedVolumes).catch(() => survey.pinned);
        if (remaining.some(({ name }) => volumes.some((one) => one.name === name)))
          failures.push({ volumes, error: notSaved(volumes, cause).within({ host }) });
      }
    }
  };
  await pLimit(hasPassphrase ? 1 : nodesAtOnce).map(
    groupBy(groups, ({ machine }) => machine.host),
    saveAll,
  );
  return {
    ...placesOf(loaded, survey),
    volumes: saved.sort((one, other) => one.claim.localeCompare(other.claim)),
    failed: failures.flatMap(({ volumes }) => volumes.map(labelOf)),
    leftOut: [...leftOut],
    unsaved: survey.volumes
      .filter(({ name }) => !saved.some((one) => one.name === name))
      .map(({ name, claim, path, node, manifest }) => ({
        name,
        claim,
        path,
        node,
        isHostPath: manifest.spec.hostPath !== undefined,
      })),
    errors: failures.map(({ error }) => error),
    existing: new Set([
      ...survey.claims.map(({ claim }) => claim),
      ...survey.volumes.map(({ name }) => name),
    ]),
  };
}

function placesOf(loaded: LoadedCluster, { observation }: Survey): Pick<BackupIndex, 'nodes' | 'servers'> {
  const all = [...machinesOf(observation), ...observation.silent];
  const nodes = loaded.cluster().nodes.flatMap(({ name }) => all.filter(({ host }) => host === name));
  const servers = loaded.cluster().servers.flatMap((host) => {
    const { node } = observation.servers.find((one) => one.host === host.name) ?? {};
    const own = observation.nodes?.find(({ name }) => name === node);
    const addresses =
      own === undefined
        ? []
        : [...own.addresses.filter((one) => isIP(one) !== 0), addressOf(host)].filter(
            (one) => !isLoopback(one),
          );
    return [...new Set(addresses)].map((address) =>
      httpsUrl(address, listenPortOf(nodeViewOf(loaded, host))),
    );
  });
  return { nodes: nodes.map(({ host, node }) => ({ host, node })), servers };
}

/** What is left stays for the next save or `fleet repair`. */
async function removeLeftovers(
  loaded: LoadedCluster,
  query: HostQueries,
  { host }: Machine,
  { pinned }: Survey,
): Promise<void> {
  const node = viewNamed(loaded, host);
  const fact = workFolders(node, pinned);
  const folders = (await query.host(host, [fact])).of(fact) ?? [];
  if (folders.length === 0) return;
  await query
    .session(host)
    .runBeside(removeWorkFolders(node, folders), { deadlineMs: 600_000 })
    .catch(() => {});
}

function notSaved(volumes: Claims, cause: FleetError): FleetError {
  return cause.code === 'VOLUME_NOT_SAVED'
    ? cause
    : new FleetError({ ...volumesNotSaved({ volumes, reason: cause.message }), cause });
}

function savedText({ volumes, pause }: Copied): string {
  const paused =
    pause === undefined ? 'no pause' : `paused ${nameList(pause.pods)} for ${formatDuration(pause.ms)}`;
  return `saved ${claimsText(volumes)}: ${formatBytes(bytesOf(volumes.flatMap(filesOfVolume)))}, ${paused}`;
}

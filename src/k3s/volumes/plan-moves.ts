import { FleetError, usageError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { type FileSystem, fileSystems } from '../../engine/hosts/file-systems.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import type { K3sNode } from '../facts/nodes.ts';
import { observedNodeName } from '../node-view/node.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { writtenSettings } from '../node-view/written-settings.ts';
import type { OperationContext } from '../operation/context.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { type HostQueries, queryEach, withHostQueries } from '../operation/query-hosts.ts';
import { readNotes } from '../operation/server-notes.ts';
import { evictionThreshold } from '../rules/eviction.ts';
import { rebindingRefusal } from './binding.ts';
import { type Candidate, chooseTargets, type LiveSource } from './choose-targets.ts';
import { scheduling } from './claim-users.ts';
import { judgeDirectories } from './disks.ts';
import { moveStopped, noTargetForVolumes, volumesBegunAnew, volumesNotMovable } from './error-codes.ts';
import { directorySizes, existingPaths, fixedPaths, usedPaths } from './facts/directories.ts';
import {
  type PinnedVolume,
  type ProvisionedVolume,
  pinnedVolumes,
  provisionedAmong,
} from './facts/pinned-volumes.ts';
import { newestDirectories, savedDirectories } from './facts/saved-directories.ts';
import { isOnNode, labelled } from './facts/volume-manifest.ts';
import { oldCopyPath, type PlannedMove } from './rules/move.ts';
import { hasGnuTar } from './stream.ts';

/** Queries the hosts for what `chooseTargets` decides on. */

/** A host that leaves, with the volumes that only its node can mount. */
export interface Leaving {
  readonly host: Host;
  readonly node: string;
  readonly volumes: readonly ProvisionedVolume[];
}

export function volumesOnNode(
  volumes: readonly PinnedVolume[],
  node: string,
  nodes: readonly K3sNode[],
): readonly ProvisionedVolume[] {
  return provisionedAmong(volumes).filter(
    ({ isWanted, manifest }) =>
      isWanted && nodes.flatMap((one) => (isOnNode(manifest, labelled(one)) ? one.name : [])).join() === node,
  );
}

interface MoveRequest {
  /** One that stays, and whose API answers. */
  readonly server: string;
  readonly leaving: readonly Leaving[];
  /** The hosts that may get volumes. */
  readonly targets: readonly Host[];
}

/** Changes nothing. A volume whose directory is gone is left out. @throws FleetError VOLUME_NOT_MOVABLE or VOLUME_BEGUN_ANEW */
export function planMoves(
  loaded: LoadedCluster,
  { server, leaving, targets }: MoveRequest,
  context: OperationContext,
): Promise<readonly PlannedMove[]> {
  const volumes = leaving.flatMap((one) => one.volumes);
  if (volumes.length === 0) return Promise.resolve([]);
  return withHostQueries(loaded, context, { asRoot: true }, async (query) => {
    const refusal = rebindingRefusal(volumes.map(({ manifest }) => manifest));
    const [api, sources, candidates] = await Promise.all([
      query.host(server, [scheduling, pinnedVolumes, refusal]),
      Promise.all(leaving.filter((one) => one.volumes.length > 0).map((one) => sourceOf(loaded, query, one))),
      candidatesOf(loaded, query, targets, volumes),
    ]);
    const [cluster, pinned, refused] = [api.of(scheduling), api.of(pinnedVolumes), api.of(refusal)];
    if (cluster === undefined || 'unavailable' in cluster || pinned === undefined)
      throw new FleetError({
        ...moveStopped({ reason: 'the API has not listed the volumes and their pods' }),
        host: server,
      });
    const hosted = sources.flatMap(({ host, volumes }) => volumes.map((volume) => ({ ...volume, host })));
    const saved = newestDirectories(await readNotes(loaded, query, savedDirectories)).volumes;
    // The move would make the new content the volume's own, and leave the real one behind.
    const anew = (await judgeDirectories(loaded, query.reader(hosted), hosted, { saved, pinned })).filter(
      ({ loss }) => loss === 'begun anew',
    );
    if (anew.length > 0) throw new FleetError(volumesBegunAnew({ volumes: anew }));
    const holder = sources.find((source) => source.volumes.length > 0);
    if (holder !== undefined && refused !== undefined)
      throw usageError(volumesNotMovable({ ...holder, cause: 'admission', subject: refused }));
    const choice = chooseTargets(sources, candidates, { ...cluster, pinned });
    if ('moves' in choice) return choice.moves;
    throw usageError(
      'obstacle' in choice ? volumesNotMovable(choice.obstacle) : noTargetForVolumes(choice.noTarget),
    );
  });
}

/** Below the deadline of a query. */
const measuresForS = 90;

async function sourceOf(
  loaded: LoadedCluster,
  query: HostQueries,
  { host, node, volumes }: Leaving,
): Promise<LiveSource> {
  const { settings } = nodeViewOf(loaded, host);
  const paths = volumes.map(({ path }) => path);
  const facts = {
    existing: existingPaths(paths),
    fixed: fixedPaths(paths),
    used: usedPaths(paths),
    sizes: directorySizes(paths, measuresForS),
    disks: fileSystems(paths),
    tar: hasGnuTar(settings.k3sServerLocation),
  };
  const result = await query.host(host.name, Object.values(facts));
  const [error] = Object.values(facts).flatMap((fact) => result.errorOf(fact) ?? []);
  if (error !== undefined) throw error;
  const leaving = volumes.flatMap((volume, index) => {
    const { path } = volume;
    const { sizeBytes = 0, availableBytes = 0 } = result.of(facts.disks)?.[index] ?? {};
    // A volume with too many files to count in time is at most as large as all that is on its disk.
    const mostBytes = sizeBytes - availableBytes;
    const size = result.of(facts.sizes)?.get(path) ?? {
      usedBytes: mostBytes,
      filledBytes: mostBytes,
      inodes: 0,
    };
    const has = (found: readonly string[] | undefined): boolean => found?.includes(path) === true;
    return has(result.of(facts.existing))
      ? { ...volume, size, isFixed: has(result.of(facts.fixed)), isMounted: has(result.of(facts.used)) }
      : [];
  });
  return { host: host.name, node, settings, volumes: leaving, hasGnuTar: result.of(facts.tar) === true };
}

export async function candidatesOf(
  loaded: LoadedCluster,
  query: HostQueries,
  hosts: readonly Host[],
  volumes: readonly ProvisionedVolume[],
): Promise<readonly Candidate[]> {
  const paths = volumes.map(({ path }) => path);
  const queried = await queryEach(query, hosts, (host) => {
    const { k3sServerLocation } = nodeViewOf(loaded, host).settings;
    return {
      identity: nodeIdentity(k3sServerLocation),
      existing: existingPaths([...paths, ...volumes.map(oldCopyPath)]),
      disks: fileSystems(paths),
      tar: hasGnuTar(k3sServerLocation),
    };
  });
  return queried.map(({ host, facts: { identity, existing, disks = [], tar }, result }) => {
    if (existing === undefined)
      return { host: host.name, unusable: result.failed?.message ?? 'it does not answer' };
    const view = nodeViewOf(loaded, host);
    const withReserve = disks.map((disk) => disk && { ...disk, reserveBytes: reserveOn(view, disk) });
    return {
      host: host.name,
      node: observedNodeName(view, identity),
      hasGnuTar: tar === true,
      paths: existing,
      fileSystems: new Map(paths.map((path, index) => [path, withReserve[index]])),
    };
  });
}

/** With fewer free bytes, the kubelet evicts pods. */
export function reserveOn(node: K3sNodeView, { sizeBytes }: FileSystem): number {
  return evictionThreshold('nodefs.available', sizeBytes, writtenSettings(node), [])?.belowBytes ?? 0;
}

import { FleetError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import type { ApiFact } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { viewOf } from '../../engine/step.ts';
import { nodeIdentity } from '../facts/node-identity.ts';
import { type K3sNode, k3sNodes } from '../facts/nodes.ts';
import { firstNodeOf } from '../inventory/cluster.ts';
import { settingsOf } from '../inventory/settings.ts';
import { nameInFiles } from '../inventory/unique-names.ts';
import { isNodeOf } from '../node/cluster-nodes.ts';
import { observedNodeName } from '../node-view/node.ts';
import { type LoadedCluster, nodeViewOf } from '../operation/loaded-cluster.ts';
import { type HostQueries, queryEach } from '../operation/query-hosts.ts';
import { readNotes } from '../operation/server-notes.ts';
import { noApiReady } from '../snapshots/error-codes.ts';
import { type JudgedVolume, judgeDirectories } from '../volumes/begun-anew.ts';
import type { Unavailable } from '../volumes/claim-pods.ts';
import { type Scheduling, scheduling } from '../volumes/claim-users.ts';
import {
  nodesOfVolume,
  type PinnedVolume,
  type ProvisionedVolume,
  pinnedVolumes,
  provisionedAmong,
} from '../volumes/facts/pinned-volumes.ts';
import { newestDirectories, savedDirectories } from '../volumes/facts/saved-directories.ts';
import { affinityOf, selectedNodeOf } from '../volumes/facts/volume-manifest.ts';
import { allClaims, type Claim, type Content, contentsOf } from './facts.ts';
import type { BackupIndex } from './format.ts';
import { directoriesIn } from './record.ts';

/** Where the volumes of a cluster are now. A backup and a restore both begin with it. */

/** A host of the inventory. */
export interface Machine {
  readonly host: Host;
  /** The name of its Node, or the one that it would get. */
  readonly node: string;
  /** k3s on it has joined a cluster. */
  readonly hasJoined: boolean;
  /** Set if it is unreachable. Then `node` is a guess, and there are no contents. */
  readonly failed: FleetError | undefined;
  readonly contents: ReadonlyMap<string, Content>;
}

export interface PlacedVolume extends ProvisionedVolume {
  /** The Node that it is tied to, which may not exist. */
  readonly node: string;
}

export interface Survey {
  readonly machines: readonly Machine[];
  readonly nodes: readonly K3sNode[];
  /** Those of the local-path provisioner. */
  readonly volumes: readonly PlacedVolume[];
  readonly pinned: readonly PinnedVolume[];
  readonly claims: readonly Claim[];
  readonly scheduling: Scheduling;
  /** The volumes that have a directory on a reachable machine. */
  readonly judged: readonly JudgedVolume[];
}

/** @throws FleetError NO_SERVER_ANSWERS */
export async function askApi<Value extends object>(
  query: HostQueries,
  server: string,
  fact: ApiFact<Value | Unavailable | undefined>,
): Promise<Value> {
  query.session(server).facts.forget([fact.key]);
  const result = await query.host(server, [fact]);
  const value = result.of(fact) ?? { unavailable: result.errorOf(fact)?.message ?? 'a list is missing' };
  if ('unavailable' in value)
    throw new FleetError({ ...noApiReady({ reason: value.unavailable }), host: server });
  return value;
}

/**
 * @param backups of the cluster, newest first. They know what new servers do not
 * @throws FleetError NO_SERVER_ANSWERS
 */
export async function surveyCluster(
  loaded: LoadedCluster,
  query: HostQueries,
  server: string,
  backups: readonly BackupIndex[],
): Promise<Survey> {
  const [{ nodes }, pinned, claims, users, notes] = await Promise.all([
    askApi<{ readonly nodes: readonly K3sNode[] }>(query, server, k3sNodes),
    askApi(query, server, pinnedVolumes),
    askApi(query, server, allClaims),
    askApi(query, server, scheduling),
    readNotes(loaded, query, savedDirectories),
  ]);
  const volumes = pinned.flatMap((one) =>
    provisionedAmong([one]).flatMap((volume) => {
      const { manifest } = volume;
      const [node = selectedNodeOf(manifest) ?? affinityOf(manifest)?.value ?? ''] = nodesOfVolume(
        one,
        nodes,
        [],
      );
      return volume.isWanted ? { ...volume, node } : [];
    }),
  );
  const paths = volumes.map(({ path }) => path);
  const machines = await surveyMachines(loaded, query, paths, nodes, backups[0]?.nodes ?? []);
  const reachable = machines.filter(({ failed }) => failed === undefined);
  const hosted = volumes.flatMap((volume) =>
    reachable.flatMap(({ host, node }) => (node === volume.node ? { ...volume, host: host.name } : [])),
  );
  const saved = { ...directoriesIn(backups), ...newestDirectories(notes).volumes };
  const judged = await judgeDirectories(loaded, query.reader(hosted), hosted, { saved, pinned });
  return { machines, nodes, volumes, pinned, claims, scheduling: users, judged };
}

/** @param earlier tells the Node of an unreachable host, unless the cluster no longer has it */
export async function surveyMachines(
  loaded: LoadedCluster,
  query: HostQueries,
  paths: readonly string[],
  nodes: readonly K3sNode[] | undefined,
  earlier: BackupIndex['nodes'],
): Promise<readonly Machine[]> {
  const contents = contentsOf(paths);
  // The settings of an unreachable host may refer to its facts.
  const viewOfHost = (host: Host) => ifReadable(() => nodeViewOf(loaded, host));
  const queried = await queryEach(query, loaded.cluster().nodes, (host) => {
    const view = viewOfHost(host);
    return { identity: view && nodeIdentity(view.settings.k3sServerLocation), contents };
  });
  return queried.map(({ host, facts, result }) => {
    const view = viewOfHost(host);
    const guess =
      earlier.find((one) => one.host === host.name && nodes?.every(({ name }) => name !== one.node) !== true)
        ?.node ?? nodes?.find((node) => ifReadable(() => isNodeOf(viewOf(host, loaded.fleet), node)))?.name;
    return {
      host,
      node: facts.identity && view ? observedNodeName(view, facts.identity) : (guess ?? host.name),
      hasJoined: facts.identity?.registered !== undefined,
      failed: result.errorOf(contents),
      contents: facts.contents ?? new Map(),
    };
  });
}

/** The name of the cluster's directory. It is never hidden. */
export function folderNameOf({ fleet, cluster }: LoadedCluster): string {
  const { clusterContext } = settingsOf(firstNodeOf(cluster()));
  return nameInFiles(fleet, cluster(), clusterContext).replace(/^\./, '_');
}

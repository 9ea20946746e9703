import { FleetError, usageError } from '../../core/errors.ts';
import type { Host } from '../../engine/fleet.ts';
import { admit } from '../operation/admit.ts';
import type { OperationContext } from '../operation/context.ts';
import type { LoadedCluster } from '../operation/loaded-cluster.ts';
import type { HostQueries } from '../operation/query-hosts.ts';
import { readNotes } from '../operation/server-notes.ts';
import type { ClusterIdentity } from '../planner/cluster-identity.ts';
import { diagnose } from '../recovery/observe.ts';
import { presentServers } from '../restore/participants.ts';
import { areAllLost } from '../snapshots/lost-servers.ts';
import { withoutEncryptedSuffix } from '../snapshots/sealed-token.ts';
import {
  hasExternalDatastore,
  queryServers,
  readyServer,
  type ServerStates,
} from '../snapshots/server-states.ts';
import { backupRecord, newestBackup } from '../status/last-backup.ts';
import { exclusionOf } from '../volumes/begun-anew.ts';
import { awaitVolumes } from './await-pods.ts';
import { backupsOfCluster, type Chosen, chooseBackups } from './choose-backups.ts';
import { claimNotInBackup, claimWithoutVolume, snapshotNotInBackup } from './error-codes.ts';
import type { Backup } from './folder.ts';
import { deadAmong, declaredNodes, formerNodes } from './lost-nodes.ts';
import { type Need, needsOf, type Situation, similarClaim, volumesOfSnapshot } from './needs.ts';
import type { Outline } from './outline.ts';
import {
  folderNameOf,
  type Machine,
  type PlacedVolume,
  type Survey,
  surveyCluster,
  surveyMachines,
} from './survey.ts';

/** Finds the least that brings the applications back. It changes nothing. */

export interface RestoreRequest {
  /** A backup, or a directory with some. */
  readonly path: string;
  /** Hosts or Nodes that are permanently lost. */
  readonly gone?: readonly string[];
  /** `namespace/name` of the claims to restore although they have data. */
  readonly claims?: readonly string[];
}

export interface RestorePlan extends Outline, Chosen {
  readonly machines: readonly Machine[];
  /** Absent if no API answers yet. */
  readonly survey?: Survey;
  readonly identity: ClusterIdentity;
  /** As after the loss of all servers, none knows of a backup. A restore records a complete one when all machines have joined. */
  readonly lacksRecord: boolean;
  /** Why no node can take some volumes, which `needs` then lacks. */
  readonly obstacles?: readonly FleetError[];
}

export async function planRestore(
  loaded: LoadedCluster,
  query: HostQueries,
  request: RestoreRequest,
  context: OperationContext,
): Promise<RestorePlan> {
  const { path, gone = [], claims = [] } = request;
  const states = await queryServers(loaded, context);
  const { identity } = states;
  const [name, id] = [folderNameOf(loaded), identity.shared.cluster];
  const backups = backupsOfCluster(path, name, id);
  const goneHosts = gone.filter((one) => loaded.cluster().nodes.some((host) => host.name === one));
  const isLost = await isClusterLost(loaded, states, backups[0], goneHosts, context);
  // Without a server, an external database shows its cluster only after the join.
  if (isLost || (hasExternalDatastore(states) && !states.servers.some(({ api }) => api === true))) {
    const chosen = chooseBackups(backups);
    const { newest, all } = chosen;
    const [first] = presentServers(loaded, states, goneHosts).servers;
    if (isLost && newest.snapshot === undefined) throw usageError(snapshotNotInBackup(newest));
    admit(isLost ? 'restore' : 'up', identity);
    const volumes = volumesOfSnapshot(newest, all);
    requireCopies(claims, [{ volumes }]);
    const machines = await surveyMachines(
      loaded,
      query,
      volumes.map(({ path }) => path),
      undefined,
      newest.nodes,
    );
    const declared = declaredNodes(
      gone,
      machines,
      newest.nodes.map(({ node }) => node),
    );
    const lostNodes = [...new Set([...declared, ...formerNodes(newest, machines, false)])];
    const server = first?.host as Host;
    const joining = joiningHosts(machines);
    const hosts = loaded.cluster().servers.flatMap(({ name }) => (joining.includes(name) ? name : []));
    const survivors = machines.flatMap(({ host, failed }) =>
      failed || joining.includes(host.name) ? [] : host.name,
    );
    return {
      ...chosen,
      identity,
      server,
      machines,
      snapshotOf: isLost ? newest : undefined,
      finishes: false,
      lacksRecord: true,
      lostNodes,
      joining: joining.filter((host) => !isLost || host !== server.name),
      newServers: isLost || hosts.length === 0 ? undefined : { hosts, survivors },
      needs: needsOf(
        volumes,
        situationOf(loaded, all, machines, claims, (node) => lostNodes.includes(node)),
      ),
    };
  }
  const chosen = chooseBackups(backups, { id, name, takesNamesake: claims.length > 0 });
  const { restore, binding } = identity.shared.operation;
  admit(binding !== undefined && restore === undefined ? 'repair' : 'up', identity);
  requireCopies(claims, chosen.all);
  const server = readyServer(states.servers).host;
  await awaitVolumes(query, server.name, claims, context);
  const survey = await surveyCluster(loaded, query, server.name, chosen.all);
  const { machines, nodes } = survey;
  const unbound = claims.find((claim) => !survey.volumes.some((volume) => volume.claim === claim));
  if (unbound !== undefined && binding === undefined)
    throw usageError(
      claimWithoutVolume({ claim: unbound, found: survey.claims.find(({ claim }) => claim === unbound) }),
    );
  const known = [...nodes.map(({ name }) => name), ...chosen.newest.nodes.map(({ node }) => node)];
  const isRestored = identity.shared.generation !== chosen.newest.cluster.generation;
  // A run that was killed after the join of new servers has left these with the old address, so they are silent.
  const agents = machines.filter(
    ({ host, hasJoined, failed }) =>
      hasExternalDatastore(states) &&
      hasJoined &&
      failed === undefined &&
      loaded.cluster().agents.some(({ name }) => name === host.name),
  );
  const suspects = {
    declared: declaredNodes(gone, machines, known),
    former: [...formerNodes(chosen.newest, machines, isRestored), ...agents.map(({ node }) => node)],
  };
  const dead = await deadAmong(query, server.name, suspects, context);
  const lostNodes = dead.filter((name) => !agents.some(({ node }) => node === name));
  const survivors = agents.flatMap(({ host, node }) => (dead.includes(node) ? host.name : []));
  const lacksRecord = await isUnrecorded(loaded, query, chosen.newest, id);
  const hasNewServers = survivors.length > 0 || (lacksRecord && hasExternalDatastore(states));
  return {
    ...chosen,
    identity,
    server,
    machines,
    survey,
    snapshotOf: undefined,
    finishes: (restore ?? binding) !== undefined,
    lacksRecord,
    lostNodes,
    joining: joiningHosts(machines, survey),
    newServers: hasNewServers ? { hosts: [], survivors: [...survivors, server.name] } : undefined,
    needs: needsNow(loaded, survey, chosen.all, claims, lostNodes),
  };
}

/** Whether this is a backup of the cluster, and no server knows of any. */
async function isUnrecorded(
  loaded: LoadedCluster,
  query: HostQueries,
  { cluster }: Backup,
  id: string | undefined,
): Promise<boolean> {
  return cluster.id === id && newestBackup(await readNotes(loaded, query, backupRecord), id) === undefined;
}

/** @throws FleetError that names `recover` or another command, if no API answers although a server has the data */
async function isClusterLost(
  loaded: LoadedCluster,
  states: ServerStates,
  { snapshot }: Backup,
  gone: readonly string[],
  context: OperationContext,
): Promise<boolean> {
  const { identity, servers } = states;
  const answers = servers.some(({ api, data }) => api === true && data?.state !== 'stale');
  const { restore } = identity.shared.operation;
  const isResumed = snapshot !== undefined && restore?.snapshot === withoutEncryptedSuffix(snapshot.name);
  if (isResumed && (restore.phase !== 'started' || !answers)) return true;
  if (answers || hasExternalDatastore(states)) return false;
  if (areAllLost(identity)) return true;
  const { cure } = await diagnose(loaded, { gone }, context);
  if (cure.next === 'nothing') return false;
  if (cure.problem.code === 'CLUSTER_DATA_LOST') return true;
  throw new FleetError(cure.problem);
}

/** @throws FleetError CLAIM_UNKNOWN */
function requireCopies(
  claims: readonly string[],
  backups: readonly { readonly volumes: readonly { readonly claim: string }[] }[],
): void {
  const saved = backups.flatMap(({ volumes }) => volumes.map(({ claim }) => claim)).filter(Boolean);
  const claim = claims.find((one) => !saved.includes(one));
  if (claim === undefined) return;
  throw usageError(claimNotInBackup({ claim, similar: similarClaim(claim, saved) }));
}

/** The reachable machines that are empty, or whose Node is gone. */
export function joiningHosts(machines: readonly Machine[], survey?: Survey): readonly string[] {
  const hasNode = ({ node }: Machine): boolean => survey?.nodes.some(({ name }) => name === node) ?? true;
  return machines
    .filter((one) => !one.failed && !(one.hasJoined && hasNode(one)))
    .map(({ host }) => host.name);
}

export function needsNow(
  loaded: LoadedCluster,
  { volumes, machines, nodes, judged }: Survey,
  backups: readonly Backup[],
  claims: readonly string[],
  lostNodes: readonly string[],
): readonly Need<PlacedVolume>[] {
  const isGone = (node: string): boolean =>
    lostNodes.includes(node) || !nodes.some(({ name }) => name === node);
  const begunAnew = judged.flatMap(({ name, hasBegunAnew }) => (hasBegunAnew ? name : []));
  return needsOf(volumes, { ...situationOf(loaded, backups, machines, claims, isGone), begunAnew });
}

function situationOf(
  loaded: LoadedCluster,
  backups: readonly Backup[],
  machines: readonly Machine[],
  claims: readonly string[],
  isGone: Situation['isGone'],
): Situation {
  return { backups, machines, claims, isGone, isExcluded: exclusionOf(loaded), begunAnew: [] };
}

import { declareError } from '../../core/declare-error.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';
import { formatBytes, nameList } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import { nodeNameTwice, serverNeeded } from '../inventory/error-codes.ts';
import { formatInstant } from '../inventory/maintenance-window.ts';
import { clusterMayBeAway, minorDowngrade, minorSkipped } from '../rules/error-codes.ts';
import { type EtcdSpace, higherQuota } from '../rules/etcd-quota.ts';
import { quorumOf } from '../rules/quorum.ts';
import { recoverCall, recoverCommand } from '../rules/recovery-advice.ts';
import { supportedReleases } from '../rules/supported-releases.ts';

type Hosts = readonly string[];

function isOrAre(hosts: Hosts): string {
  return hosts.length === 1 ? 'is' : 'are';
}

function itOrThem(hosts: Hosts): string {
  return hosts.length === 1 ? 'it' : 'them';
}

export const clusterWithoutServer = serverNeeded.variant({
  message: 'the cluster has no server',
  fix: 'Put at least one host into the server group.',
});

export const hostsShareNodeName = nodeNameTwice.variant({
  message: ({ host, other, node }: { host: string; other: string; node: string }) =>
    `${other} and ${host} would both be the node ${node}`,
  fix: 'Give each host a unique host name, or set node-name.',
  example: { host: 'node2', other: 'node1', node: 'debian' },
});

export const hostsUnavailable = declareError('UNREACHABLE', {
  explanation:
    'Hosts of the cluster cannot be reached. Bring them back, or continue without them: `fleet up --tolerate-down`.',
  message: ({ hosts }: { hosts: Hosts; canBeLeftOut: boolean }) =>
    `${listed(hosts)} ${isOrAre(hosts)} unavailable in this run, and fleet does not change the cluster without ${itOrThem(hosts)}`,
  fix: ({ hosts, canBeLeftOut }) =>
    `${fixErrorsOf(hosts)}${canBeLeftOut ? `, or continue without ${itOrThem(hosts)}: fleet up and fleet reboot take --tolerate-down.` : '.'}`,
  library: {
    fix: ({ hosts, canBeLeftOut }) =>
      `${fixErrorsOf(hosts)}${canBeLeftOut ? `, or continue without ${itOrThem(hosts)}: plan and apply take the option tolerateDown.` : '.'}`,
  },
  example: { hosts: ['node1'], canBeLeftOut: true },
});

function fixErrorsOf(hosts: Hosts): string {
  return `Fix the ${hosts.length === 1 ? 'error reported for that host' : 'errors reported for those hosts'}`;
}

export const serversUnreachable = hostsUnavailable.variant({
  message: ({ servers }: { servers: Hosts }) =>
    `${listed(servers)} cannot be reached, and no node is restarted while a server is missing`,
  fix: 'Bring the servers back, or remove those whose machines are gone for good (fleet remove HOST); then run again.',
  example: { servers: ['server2'] },
});

export const serverFailed = declareError('SERVER_FAILED', {
  explanation: 'A rollout ends when a server fails, because the same change would fail on the next server.',
  message: ({ host }: { host: string }) =>
    `work on ${host} failed in this run, so no other server is changed`,
  fix: 'Fix the cause, then run again: fleet resumes with this server.',
  example: { host: 'server1' },
});

export const tooManyUnavailable = declareError('TOO_MANY_UNAVAILABLE', {
  explanation:
    'Agents that have failed or are not Ready use up max_unavailable, so no healthy agent may be restarted.',
  message: ({
    failed,
    unready,
    allowed,
    total,
  }: {
    failed: Hosts;
    unready: Hosts;
    allowed: number;
    total: number;
  }) => {
    const reasons = [
      ...(failed.length === 0 ? [] : [`work on ${listed(failed)} failed in this run`]),
      ...(unready.length === 0 ? [] : [`${listed(unready)} ${isOrAre(unready)} not Ready`]),
    ];
    return `${reasons.join(', ')}, and max_unavailable allows ${allowed} of ${total} agents to be unavailable`;
  },
  fix: ({ failed }) =>
    failed.length === 0
      ? 'Bring them back first, or raise max_unavailable.'
      : 'Fix what failed there first, or raise max_unavailable; then run again.',
  example: { failed: [], unready: ['node1'], allowed: 1, total: 4 },
});

export const memberNotVoting = declareError('MEMBER_NOT_WELL', {
  explanation: 'A server cannot join, because an etcd member is down or is still a learner.',
  message: ({ node }: { node: string }) =>
    `the etcd member of ${node} is not a voting member, and etcd accepts no new member until it is`,
  fix: ({ node }) => `Bring ${node} back, or remove it if its machine is gone for good: fleet remove ${node}`,
  example: { node: 'server2' },
});

export interface QuorumRisk {
  readonly action: 'stopping' | 'restarting' | 'removing';
  readonly leaving: Hosts;
  readonly votes: number;
  /** The number of members afterwards, including stopped ones. */
  readonly size: number;
  readonly unhealthy: Hosts;
}

export const quorumAtRisk = declareError('QUORUM_AT_RISK', {
  explanation:
    'Stopping, restarting or removing these servers would lose the etcd quorum, because too few healthy members remain.',
  message: ({ action, leaving, votes, size, unhealthy }: QuorumRisk) =>
    `${action} ${leaving.join(', ')} would leave ${votes} of ${size} etcd members, and the quorum is ${quorumOf(size)}${unhealthy.length === 0 ? '' : ` (unhealthy: ${listed(unhealthy)})`}`,
  fix: ({ action }) =>
    action === 'stopping'
      ? 'Stop all servers (fleet stop without --limit), or fewer of them.'
      : 'Bring the unhealthy members back, or remove those whose machines are gone for good (fleet remove HOST); then run again.',
  example: { action: 'restarting', leaving: ['server1'], votes: 1, size: 3, unhealthy: ['server3'] },
});

interface LostQuorum {
  readonly running: Hosts;
  /** A reachable one has no data. */
  readonly missing: readonly { readonly host: string; readonly isReachable: boolean }[];
}

function lostQuorumFix({ missing }: LostQuorum, recover: typeof recoverCommand): string {
  const gone = missing.flatMap(({ host, isReachable }) => (isReachable ? [] : host));
  return `Bring the missing members back with their data, or wait if the servers have only just started. If they are lost for good, continue with the data of a remaining server: ${recover({ gone })}.`;
}

export const quorumLost = declareError('QUORUM_LOST', {
  explanation: 'Too few etcd members run with their data to form a quorum, so no API server becomes ready.',
  message: ({ running, missing }: LostQuorum) =>
    `${listed(running)} ${running.length === 1 ? 'runs' : 'run'} without becoming ready, and ${missing.map(({ host, isReachable }) => `${host} ${isReachable ? 'has no data' : 'does not answer'}`).join(', ')}: etcd seems to have lost its quorum`,
  fix: (lost) => lostQuorumFix(lost, recoverCommand),
  library: { fix: (lost) => lostQuorumFix(lost, recoverCall) },
  example: {
    running: ['server1'],
    missing: [
      { host: 'server2', isReachable: true },
      { host: 'server3', isReachable: false },
    ],
  },
});

export const quorumNeedsAgents = quorumLost.variant({
  message: ({ hosts }: { hosts: Hosts }) =>
    `etcd has no quorum without ${listed(hosts)}, which the inventory lists under agents`,
  fix: 'Keep it as a server until the cluster is running again, then change it to an agent.',
  example: { hosts: ['server2'] },
});

export const etcdFull = declareError('ETCD_FULL', {
  explanation: 'The database of etcd has reached its quota, so the cluster accepts no writes.',
  message: ({ quotaBytes }: EtcdSpace) =>
    `etcd has reached its quota of ${formatBytes(quotaBytes)} and raised the alarm NOSPACE: the cluster accepts no writes`,
  fix: (space) =>
    `Set ${higherQuota(space)}, and run \`fleet up\`. Then delete the objects that have filled etcd.`,
  example: { quotaBytes: 2 * 1024 ** 3 },
});

export const quotaComesFirst = etcdFull.variant({
  message: 'etcd has raised the alarm NOSPACE, and all its members must first restart with a higher quota',
  fix: 'Run fleet up on all servers, with a higher quota-backend-bytes and the k3s_version that they have now.',
});

export const noServerReady = declareError('API_SILENT', {
  explanation:
    'No API server is ready, and each server needs a restart. fleet does not restart them together, because they may still hold the etcd quorum.',
  message: ({ servers }: { servers: Hosts }) =>
    `${listed(servers)} run, none of them is ready, and all would have to be restarted at once`,
  fix: `Wait and run again; or check their logs, stop k3s on them (fleet stop) and run fleet up, which starts them with the settings in the inventory. ${slowHostAdvice}`,
  example: { servers: ['server1', 'server2', 'server3'] },
});

const widenLimit = {
  fix: 'Run without --limit, or with that server in it.',
  library: { fix: 'Load the cluster without the option limit, or with that server in it.' },
};

export const noServerInLimit = declareError('LIMIT_ORDER', {
  explanation: 'The limit excludes a server that must change or start before the selected hosts can.',
  message: ({ host }: { host: string }) => `${host} needs a running server, and this run includes none`,
  ...widenLimit,
  example: { host: 'node1' },
});

export const firstServerOutsideLimit = noServerInLimit.variant({
  message: ({ host }: { host: string }) =>
    `no cluster exists yet, and ${host}, which would bootstrap it, is excluded from this run`,
  ...widenLimit,
  example: { host: 'server1' },
});

export const sqliteServerOutsideLimit = noServerInLimit.variant({
  message: ({ host }: { host: string }) =>
    `${host} keeps the cluster in SQLite, which must become etcd before another server joins`,
  ...widenLimit,
  example: { host: 'server1' },
});

export const stoppedServersOutsideLimit = noServerInLimit.variant({
  message: ({ servers }: { servers: Hosts }) =>
    `no API answers, and ${listed(servers)}, which ${isOrAre(servers)} stopped, ${isOrAre(servers)} excluded from this run`,
  fix: 'Run again, without --limit, so that the servers are started first.',
  library: { fix: 'Load the cluster without the option limit, so that the servers are started first.' },
  example: { servers: ['server1'] },
});

export const etcdDisabledEverywhere = declareError('NO_ETCD_SERVER', {
  explanation: 'A cluster with embedded etcd needs a first server that runs etcd.',
  message: 'every server of the inventory has disable-etcd',
  fix: 'Remove disable-etcd from at least one server.',
});

export const etcdDisabledOnFirstServer = etcdDisabledEverywhere.variant({
  message: ({ host }: { host: string }) => `${host} would bootstrap the cluster, but has disable-etcd`,
  fix: 'List a server without disable-etcd first.',
  example: { host: 'server1' },
});

export const etcdDisabledOnMember = declareError('ETCD_DROPPED', {
  explanation:
    'disable-etcd is set for a server that is an etcd member. k3s would stop the member without removing it.',
  message: ({ host }: { host: string }) =>
    `${host} is an etcd member, and disable-etcd would leave a dead member in the cluster`,
  fix: ({ host }) =>
    `Take disable-etcd out of the settings of ${host}, and set it only for new servers. Converting a member needs fleet remove, which moves its local volumes to other nodes.`,
  example: { host: 'server3' },
});

interface DatastoreChange {
  readonly setting: 'datastore-endpoint';
  readonly servers: Hosts;
}

export const datastoreAdded = declareError('DATASTORE_CHANGED', {
  explanation:
    'The inventory names another datastore than the one that holds the cluster. k3s does not move the data.',
  message: ({ servers }: DatastoreChange) =>
    `${listed(servers)} keep the cluster's data, but the inventory sets an external datastore: k3s does not migrate the data`,
  fix: 'Remove the datastore endpoint. Changing the datastore type needs a new cluster.',
  example: { setting: 'datastore-endpoint', servers: ['server1', 'server2', 'server3'] },
});

export const datastoreRemoved = datastoreAdded.variant({
  message: ({ servers }: DatastoreChange) =>
    `the data of ${listed(servers)} is in an external datastore, but the inventory no longer sets one`,
  fix: "Set the datastore endpoint again, or restore a snapshot (fleet snapshot restore) if etcd's files were lost.",
  example: { setting: 'datastore-endpoint', servers: ['server1', 'server2'] },
});

export const lastServerDemoted = declareError('LAST_SERVER', {
  explanation: 'The change would leave the cluster without a server that has its data.',
  message: ({ hosts }: { hosts: Hosts }) =>
    `the cluster's data is on ${listed(hosts)}, which the inventory lists under agents, and no other reachable server has joined`,
  fix: 'Keep them as servers, run fleet up so that the new servers join, then change them to agents.',
  example: { hosts: ['server1'] },
});

export const lastServerRemoved = lastServerDemoted.variant({
  message: ({ node }: { node: string }) => `${node} is the last server of its cluster`,
  fix: 'Add another server and run fleet up first. Only to delete the whole cluster, with its datastore and its volumes, use fleet reset.',
  example: { node: 'server1' },
});

export const lastReadyServerRemoved = lastServerDemoted.variant({
  message: ({ node }: { node: string }) => `no server except ${node} is ready`,
  fix: 'Bring the other servers back first (fleet status shows them).',
  example: { node: 'server1' },
});

export const clusterElsewhere = declareError('CLUSTER_ELSEWHERE', {
  explanation:
    'The cluster runs on a server that is unreachable or not in the inventory, so fleet does not bootstrap a second one.',
  message: "an API server responds, but no reachable server in the inventory has the cluster's data",
  fix: 'Put the server that runs this cluster into the inventory, or bring it back.',
});

export const bootstrapWithUnreachableHosts = clusterMayBeAway.variant({
  message: ({ unreachable, hasExternalDatastore }: { unreachable: Hosts; hasExternalDatastore: boolean }) =>
    hasExternalDatastore
      ? `no reachable host has a cluster, but ${listed(unreachable)} may run one on this database, with a different k3s version`
      : `no reachable host has a cluster, but ${listed(unreachable)} may have one: bootstrapping could create a second cluster`,
  fix: 'Bring them back, or remove them from the inventory. If none of them was ever a server of this cluster, use --force-bootstrap.',
  library: {
    fix: 'Bring them back, or remove them from the inventory. If none of them was ever a server of this cluster, set the option forceBootstrap.',
  },
  example: { unreachable: ['server2'], hasExternalDatastore: false },
});

const checkLostData =
  'Check that the inventory names the right servers, and that their data disks are mounted.';
const copyVolumes =
  'New claims are empty: stop their pods, and copy the content of each old directory pvc-ID_NAMESPACE_CLAIM into the new one, as docs/recovery.md shows.';

export const clusterDataLost = declareError('CLUSTER_DATA_LOST', {
  explanation:
    'There was a cluster, but no server has its database. A new cluster would have another CA, and none of the workloads.',
  message: ({ agents, servers, storage }: { agents: Hosts; servers: Hosts; storage: string }) =>
    `no server (${listed(servers)}) has the data of the cluster that ${nameList(agents, 12)} joined: its objects are lost. The local volumes of ${agents.length === 1 ? 'that agent' : 'these agents'} are still in ${storage}`,
  fix: `${checkLostData} If you have a backup: fleet backup restore DIR. With only a snapshot: fleet snapshot restore FILE. Otherwise begin anew, and keep the volumes: fleet reset --keep-volumes, then fleet up. ${copyVolumes}`,
  library: {
    fix: `${checkLostData} If you have a backup, call restoreBackup. With only a snapshot, call restoreSnapshot. Otherwise begin anew: call reset with the option keepVolumes, then apply. ${copyVolumes}`,
  },
  example: { agents: ['node1', 'node2'], servers: ['server1'], storage: '/var/lib/rancher/k3s/storage' },
});

/** `version` is the one that `host` would run. */
interface VersionChange {
  readonly host: string;
  readonly version: string;
}

/** `running` is the version of `server`. */
interface Skew extends VersionChange {
  readonly server: string;
  readonly running: string;
}

export const versionTooOld = declareError('K3S_VERSION_OLD', {
  explanation:
    'The k3s version is too old for a new cluster, or cannot migrate SQLite to etcd. Existing clusters may be older, and can be upgraded.',
  message: ({ host, version }: VersionChange) =>
    `${host} would bootstrap a new cluster with ${version}, which lacks features that fleet needs: the oldest supported version is ${supportedReleases.oldest}`,
  fix: `Set k3s_version to a version from ${supportedReleases.oldest} to ${supportedReleases.newest}, or to stable. For the reasons, and for existing older clusters, see docs/reference/releases.md`,
  example: { host: 'server1', version: 'v1.27.4+k3s1' },
});

export const versionCannotMigrate = versionTooOld.variant({
  message: ({ host, version }: VersionChange & { fixedIn: string }) =>
    `${host} must migrate from SQLite to etcd, which fails with ${version}`,
  fix: ({ fixedIn }) => `Set k3s_version to ${fixedIn} or later.`,
  example: { host: 'server1', version: 'v1.32.5+k3s1', fixedIn: 'v1.32.6+k3s1' },
});

export const serverVersionUnknown = declareError('VERSION_UNKNOWN', {
  explanation:
    'The version of an unreachable host that may be a server is unknown, so a minor upgrade might violate the version skew policy.',
  message: ({ host, version }: { host: string; version: string }) =>
    `the API and ${host} are unreachable, so fleet cannot check whether ${version} is too new for it`,
  fix: 'Start the cluster with its current version, or bring that server back; then upgrade.',
  example: { host: 'server3', version: 'v1.34.1+k3s1' },
});

export const serversTooFarApart = minorSkipped.variant({
  message: ({ host, version, server, running }: Skew & { previousMinor: string }) =>
    `${host} would run ${version} while ${server} runs ${running}: servers may be at most one minor version apart`,
  fix: ({ server, previousMinor }) =>
    `Upgrade ${server} to ${previousMinor} first. If its machine is gone for good, remove it from the cluster.`,
  example: {
    host: 'server2',
    version: 'v1.35.1+k3s1',
    server: 'server1',
    running: 'v1.33.4+k3s1',
    previousMinor: 'v1.34',
  },
});

export const olderServerJoins = minorDowngrade.variant({
  message: ({ host, version, server, running }: Skew) =>
    `${server} runs ${running}, and ${host} would join it with the older ${version}`,
  fix: ({ host }) => `Give ${host} the version of the others.`,
  example: { host: 'server2', version: 'v1.33.4+k3s1', server: 'server1', running: 'v1.34.1+k3s1' },
});

export const agentDowngrade = minorDowngrade.variant({
  message: ({ host, version, running }: VersionChange & { running: string }) =>
    `${running} runs on ${host}, and a node cannot go back to ${version}`,
  fix: ({ host, running }) =>
    `To stay, set k3s_version: ${running} for ${host}. To go back and keep its volumes, drain its Node, on a server run \`sudo k3s kubectl delete node NODE\`, then run \`fleet up\`.`,
  example: { host: 'node1', version: 'v1.33.4+k3s1', running: 'v1.34.1+k3s1' },
});

export const agentNewer = declareError('AGENT_NEWER', {
  explanation:
    'The version skew policy of Kubernetes does not allow a kubelet that is newer than an API server.',
  message: ({ host, version, server, running }: Skew) =>
    `${host} would run ${version} while the server ${server} runs ${running}: an agent must not be newer than a server`,
  fix: ({ server, version }) =>
    `Upgrade ${server} to ${version} first or in the same run, while it is a server. If its machine is gone for good, remove it from the cluster.`,
  example: { host: 'node1', version: 'v1.34.1+k3s1', server: 'server1', running: 'v1.33.4+k3s1' },
});

interface AgentLag {
  readonly agent: string;
  readonly running: string;
  readonly server: string;
  /** The version that the server would run. */
  readonly version: string;
  readonly allowedMinors: number;
}

export const agentTooOld = declareError('AGENT_TOO_OLD', {
  explanation:
    'After the upgrade of the servers, a kubelet would be older than the version skew policy of Kubernetes allows.',
  message: ({ agent, running, server, version, allowedMinors }: AgentLag) =>
    `${agent} runs ${running}, more than ${allowedMinors} minor versions behind ${version}, the target version of ${server}`,
  fix: ({ agent }) => `Upgrade ${agent} to the current version of the servers, then upgrade the servers.`,
  example: {
    agent: 'node1',
    running: 'v1.30.6+k3s1',
    server: 'server1',
    version: 'v1.34.1+k3s1',
    allowedMinors: 3,
  },
});

interface ClosedWindow {
  /** As the inventory writes them. */
  readonly windows: readonly string[];
  readonly hosts: Hosts;
  /** Why the wave is planned. */
  readonly reason: string;
  readonly opening: { readonly from: Date; readonly zone: string };
  readonly now: Date;
}

export const outsideWindow = declareError('OUTSIDE_WINDOW', {
  explanation: 'The next nodes must restart, but their maintenance_window is closed.',
  message: ({ windows, hosts, reason }: ClosedWindow) =>
    `outside the maintenance window (${listed(windows)}) fleet does not disrupt ${listed(hosts)}: ${reason}`,
  fix: (details) =>
    `${nextOpening(details)}: run the same command again then, and the rollout resumes; or use --now.`,
  library: {
    fix: (details) =>
      `${nextOpening(details)}: repeat the call then, and the rollout resumes; or set the option now.`,
  },
  example: {
    windows: ['Sat 02:00-05:00 UTC'],
    hosts: ['server1'],
    reason: 'its configuration changes',
    opening: { from: new Date('2026-11-28T02:00:00Z'), zone: 'UTC' },
    now: new Date('2026-11-26T10:00:00Z'),
  },
});

function nextOpening({ opening: { from, zone }, now }: ClosedWindow): string {
  return `The next window opens ${formatInstant(from, zone)} (${timeUntil(from, now)})`;
}

/** `in 2 d 3 h`, `in 45 min`. */
function timeUntil(then: Date, now: Date): string {
  const minutes = Math.ceil((then.getTime() - now.getTime()) / 60_000);
  const [days, hours] = [Math.floor(minutes / 1440), Math.floor((minutes % 1440) / 60)];
  if (days > 0) return `in ${days} d ${hours} h`;
  return hours > 0 ? `in ${hours} h ${minutes % 60} min` : `in ${minutes} min`;
}

import type { Secret } from '../../../core/secrets/secret.ts';
import type { KnownDanger } from '../../../engine/danger.ts';
import type { RecoveryDecision } from './recovery-decision.ts';

/** A restore, a recovery and a rollback each make one request. Its plan names the hosts of the phases of playbooks/restore.yml. */

type Names = readonly string[];

export interface SnapshotSource {
  readonly data: 'snapshot';
  readonly server: string;
  /** On the server or, with `isStored`, in the object store. */
  readonly name: string;
  readonly isStored: boolean;
  readonly isSqlite: boolean;
  /** The local file that is uploaded under that name, and the key that decrypts it. */
  readonly file?: string | undefined;
  readonly fileKey?: Secret | undefined;
  /** Of the snapshot, if the server has another one. */
  readonly token?: Secret | undefined;
  /** The server has no k3s, or may still be configured for etcd although the snapshot is of SQLite. */
  readonly needsK3s?: boolean | undefined;
}

/** The data with which the cluster continues, and the server whose token the other nodes get. */
export type Source = { readonly server: string } & (
  | SnapshotSource
  /** The database of that server: `member` after a reset to one member, or `quorum` as it is. */
  | { readonly data: 'member' | 'quorum'; readonly decision: RecoveryDecision }
  /** An interrupted run has restored the snapshot, or the user the external database. */
  | { readonly data: 'restored'; readonly isExternal: boolean }
  /**
   * - `earlier`: the databases that an unfinished restore has moved aside.
   * - `awaited`: an external database that the user has yet to restore, so nothing starts.
   * - `running`: the servers run with it already.
   */
  | { readonly data: 'earlier' | 'awaited' | 'running' }
);

/** All nodes get the k3s version of the inventory, which ends their pods. */
export interface VersionChange {
  /** The rollback record before the first node stops, and when all nodes run again. A complete change has none left to write. */
  readonly begun: { readonly to: string };
  readonly started: { readonly to: string } | undefined;
  readonly losses: readonly KnownDanger[];
  /** The hosts that do not run that version with the restored data yet. */
  readonly stopping: Names;
  /** The Nodes whose containers end. */
  readonly nodesWithoutPods: Names;
  /** Workloads of the baseline may stay unavailable. */
  readonly acceptsUnavailable: boolean;
}

export interface RestoreRequest {
  /** Part of the names of moved databases. */
  readonly stamp: string;
  readonly source: Source;
  readonly version?: VersionChange | undefined;
  /** No server had data of the cluster, so a start without the snapshot would bootstrap a new one. */
  readonly isOnEmpty?: boolean;
  /** Who leaves: hosts that are permanently lost, and other Nodes of the snapshot. */
  readonly gone?: Names;
  readonly departed?: Names;
  /** The snapshot of the present state, with the prefix of its name. */
  readonly undo?:
    | { readonly server: string; readonly name: string; readonly isRequired: boolean }
    | undefined;
  /** The prefix of a snapshot of the result. */
  readonly snapshotAfterwards?: string;
  /** Of an unfinished rotation, for all servers. */
  readonly newToken?: Secret | undefined;
  /** The local file for the restored token; empty for none. */
  readonly tokenFile?: string | undefined;
}

/** The hosts of each phase, in the order of the phases. */
interface PhaseHosts {
  /** The inventory must not have changed their fixed settings. */
  readonly checked: Names;
  /** Get k3s: the version of the request, a first installation, and the version of the source. */
  readonly versioned: Names;
  readonly newServers: Names;
  readonly upgraded: Names;
  /** Learn the present addresses of the others. */
  readonly readdressed: Names;
  /** Stop with their pods, and get the other binary. */
  readonly switching: Names;
  /** Who stops before the source gets its data, and who of them loses the database then. */
  readonly stopping: Names;
  readonly emptied: Names;
  /** Get their earlier databases back. */
  readonly returning: Names;
  /** Have seen data that the cluster no longer has. */
  readonly restartedAgents: Names;
  /** Keep their databases, and start together with the source. */
  readonly keeping: Names;
  /** Lose their databases even if those are of the present generation. */
  readonly replaced: Names;
  /** Restart together, with the credentials of an unfinished rotation. */
  readonly reloaded: Names;
  /** The servers that start one at a time, and who of them joins the source. */
  readonly starting: Names;
  readonly joining: Names;
  /** Get from the inventory: the manifests, the config, and the unit with its files. */
  readonly outdated: Names;
  readonly reconfigured: Names;
  readonly reinstalled: Names;
  readonly agents: Names;
  /** The nodes that must be ready before the operation is closed. */
  readonly finishing: Names;
}

export interface RestorePlan extends RestoreRequest, PhaseHosts {
  readonly isOnEmpty: boolean;
  readonly gone: Names;
  readonly departed: Names;
  /** Kubeconfigs may have the CA or the address of another cluster now. */
  readonly hasOtherData: boolean;
  /** The server that held `api_vip` may be lost. */
  readonly movesApiVip: boolean;
  readonly awaitsWorkloads: boolean;
}

/** The hosts that take part, in inventory order. */
export interface Participants {
  readonly servers: Names;
  readonly agents: Names;
}

const nobody: PhaseHosts = {
  checked: [],
  versioned: [],
  newServers: [],
  upgraded: [],
  readdressed: [],
  switching: [],
  stopping: [],
  emptied: [],
  returning: [],
  restartedAgents: [],
  keeping: [],
  replaced: [],
  reloaded: [],
  starting: [],
  joining: [],
  outdated: [],
  reconfigured: [],
  reinstalled: [],
  agents: [],
  finishing: [],
};

export const recoveryLabel = 'after-recovery';

export function recoveryRequest(decision: RecoveryDecision, newToken: Secret | undefined): RestoreRequest {
  const { stamp, source: server, resets } = decision;
  const source = { server, data: resets ? 'member' : 'quorum', decision } as const;
  return { stamp, source, newToken, snapshotAfterwards: recoveryLabel };
}

/** A pure function. */
export function restorePlan(request: RestoreRequest, hosts: Participants): RestorePlan {
  const { source, version, isOnEmpty = false, gone = [], departed = [] } = request;
  return {
    ...request,
    isOnEmpty,
    gone,
    departed,
    ...nobody,
    ...hostsForSource(request, hosts),
    ...(version && hostsForVersion(source, version, hosts)),
    hasOtherData: source.data !== 'earlier' && source.data !== 'awaited',
    movesApiVip: 'decision' in source,
    awaitsWorkloads: version !== undefined && source.data !== 'awaited',
  };
}

function hostsForSource({ source, isOnEmpty }: RestoreRequest, hosts: Participants): Partial<PhaseHosts> {
  const { servers, agents } = hosts;
  const others = servers.filter((host) => host !== source.server);
  const following = { starting: others, agents, finishing: servers };
  const joining = { ...following, stopping: servers, emptied: others, joining: others };
  switch (source.data) {
    case 'snapshot':
      return {
        ...joining,
        newServers: source.needsK3s ? [source.server] : [],
        readdressed: isOnEmpty ? agents : [],
        restartedAgents: agents,
      };
    case 'restored':
      // A server that has joined in the interrupted run is neither stopped nor emptied again.
      return source.isExternal ? following : { ...joining, keeping: others };
    case 'member':
    case 'quorum':
      return hostsForDecision(source.decision, hosts);
    case 'earlier':
      return { returning: servers, ...(isOnEmpty ? {} : { keeping: servers, starting: servers }) };
    case 'running':
    case 'awaited':
      return {};
  }
}

function hostsForDecision(
  decision: RecoveryDecision,
  { servers, agents }: Participants,
): Partial<PhaseHosts> {
  const { resets, source, joining, outdated, moved, reconfigured, upgraded, reloaded } = decision;
  const nodes = [...servers, ...agents];
  const replaced = decision.replaced.map(({ host }) => host);
  return {
    checked: nodes.filter((host) => !outdated.includes(host)),
    upgraded,
    readdressed: nodes,
    // A server with a new address may still vote.
    stopping: resets ? servers : replaced.filter((host) => !moved.includes(host)),
    emptied: resets ? servers.filter((host) => host !== source) : [],
    restartedAgents: decision.restartsAgents ? agents : [],
    keeping: resets ? [] : decision.voters,
    replaced,
    reloaded,
    starting: servers,
    joining,
    outdated,
    reconfigured,
    // The arguments of a joining server may still bootstrap a cluster.
    reinstalled: nodes.filter((host) => reconfigured.includes(host) || joining.includes(host)),
    agents,
    finishing: [source],
  };
}

/** Every node has stopped for the other version, whatever the source is. */
function hostsForVersion(
  { data }: Source,
  { started, stopping }: VersionChange,
  { servers, agents }: Participants,
): Partial<PhaseHosts> {
  const nodes = [...servers, ...agents];
  return {
    ...(data === 'running' ? {} : { checked: nodes, versioned: nodes, switching: stopping }),
    ...(data === 'awaited' ? {} : { agents: started === undefined ? [] : agents, finishing: nodes }),
  };
}

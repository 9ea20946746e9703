import type { Rollout, Wave } from '../../engine/rolling/waves.ts';
import type { MaintenanceWindow } from '../inventory/maintenance-window.ts';
import type { PausePoint } from '../inventory/rollout-pauses.ts';
import type { Role } from '../rules/paths.ts';

/** Where a cluster keeps its state: SQLite on one server, etcd on the servers, or an external database. */
export type Datastore = 'sqlite' | 'etcd' | 'external';

/** One node as the inventory describes it. */
export interface DesiredNode {
  /** The inventory's name for the host. */
  readonly host: string;
  /** The name of its Node object. */
  readonly nodeName: string;
  readonly role: Role;
  /** `v1.33.4+k3s1`; `undefined` if the play installs none (reboot, restart). */
  readonly version: string | undefined;
  /** False for agents and for servers with `disable-etcd`. */
  readonly holdsEtcd: boolean;
}

export interface DesiredCluster {
  /** In inventory order. */
  readonly servers: readonly DesiredNode[];
  readonly agents: readonly DesiredNode[];
  readonly datastore: Datastore;
  /** The servers are managed elsewhere, and `servers` is empty. */
  readonly hasOutsideServers?: true;
}

/** What its steps would do to a host if they ran now. `live` needs no restart. Waiting for a k3s that is starting is `nothing`. */
export type PendingWork = 'nothing' | 'live' | 'restart';

/** One host that answers. */
export interface ObservedHost {
  /** Whatever the inventory says; `undefined` if k3s is not installed. */
  readonly installedRole: Role | undefined;
  readonly service: 'absent' | 'inactive' | 'activating' | 'active' | 'deactivating' | 'failed';
  /** `v1.33.4+k3s1`, from the API or the process: the file on disk may be newer. */
  readonly runningVersion: string | undefined;
  /**
   * For a stopped k3s: the release that ran last, from the unpacked `data/current/bin/k3s` or the binary on disk. A stopped server
   * must not skip a minor version either.
   */
  readonly lastVersion?: string | undefined;
  readonly data: 'none' | 'sqlite' | 'etcd' | 'external';
  /** Its Node was deleted, and with it its etcd member. Its `data` is `none`, because k3s puts the old data aside. */
  readonly hasLeft?: boolean;
  /** The nodes whose members have ever voted, from its own etcd database. Only asked if no API answers. */
  readonly everVoted?: readonly string[] | undefined;
  /** The sha256 of the CA that its token names. Two different ones among the servers mean two clusters. */
  readonly caHash: string | undefined;
  readonly pending: PendingWork;
}

/** A Node object, as a healthy API server has it. */
export interface ObservedNode {
  readonly name: string;
  /** With `flannel-backend: none`, a node that only waits for its network counts as ready. */
  readonly ready: boolean;
  /** `undefined` for a node without an etcd member. */
  readonly etcdVoter: boolean | undefined;
  readonly version: string;
  readonly role: Role;
  readonly unschedulable: boolean;
  /** fleet cordoned it and has not uncordoned it yet. */
  readonly cordonedByFleet: boolean;
}

export interface ObservedCluster {
  /** By inventory name, without hosts that did not answer. All servers are asked, even those that `--limit` leaves out. */
  readonly hosts: ReadonlyMap<string, ObservedHost>;
  /** `undefined` if no server's API answers. */
  readonly nodes: readonly ObservedNode[] | undefined;
  /** Servers (inventory names) whose own `/readyz` is ok. */
  readonly readyApis: readonly string[];
  /** Agents that have joined a cluster, by inventory name. Only asked if no server has data. */
  readonly joinedAgents?: readonly string[];
}

/** What the inventory and the command line allow. */
export interface Policy {
  /** Agents worked on at once: a number, or a percentage of all agents such as `25%`. */
  readonly agentBatch: number | string;
  /** Agents that may be not Ready at once, including those that are worked on; a number or a percentage. */
  readonly maxUnavailable: number | string;
  /** Unreachable hosts are left out instead of refused: agents always, servers as long as the others keep the quorum. */
  readonly tolerateDown: boolean;
  /** Begins a new cluster although a server that does not answer may have one. */
  readonly forceBootstrap: boolean;
  /** Inventory names that go first among those of their role; the rollout ends if one fails. */
  readonly canary: readonly string[];
  /** Only these hosts may be changed (`--limit`); all when `undefined`. */
  readonly limit: readonly string[] | undefined;
  /**
   * New servers and agents start in one wave, and k3s lets each server wait for its turn in etcd (`pollJoin` in pkg/etcd). That is quicker, but a wrong setting
   * then reaches all of them.
   */
  readonly joinsTogether?: boolean | undefined;
  /** The play takes each node as it is: see `inPlaceWaves`. */
  readonly inPlace?: boolean | undefined;
  /** Hosts that failed earlier in this run. They are not tried again, and agents among them count as away. */
  readonly failed?: readonly string[] | undefined;
  /** Hosts that this run has worked on already. None is worked on twice. */
  readonly done?: readonly string[] | undefined;
  /** When running nodes may be disturbed, and what time it is now. Without it, always. */
  readonly maintenance?: { readonly windows: readonly MaintenanceWindow[]; readonly now: Date } | undefined;
  readonly pauseAfter?: readonly PausePoint[] | undefined;
}

/** What a wave does to its hosts. */
export type WaveKind =
  /** The first server of a cluster that does not exist yet. */
  | 'bootstrap'
  | 'join'
  /** The only server's SQLite becomes etcd's first member. */
  | 'migrate'
  /**
   * Servers with data that are stopped or not healthy yet, or stopped agents. They start together, because without a quorum none becomes ready alone.
   * All of their steps run, because a wrong config may have stopped them.
   */
  | 'start'
  | 'restart'
  | 'upgrade'
  /** An agent becomes a server or a server an agent. */
  | 'convert'
  /** Changes that need no restart, on all hosts at once. */
  | 'live'
  /** Removes the cordon that an interrupted run left. */
  | 'uncordon';

/** What must hold before the next wave. A host whose gate does not open in time has failed. */
export type Gate =
  | { readonly kind: 'ready'; readonly hosts: readonly string[] }
  | { readonly kind: 'voter'; readonly hosts: readonly string[] }
  | { readonly kind: 'api'; readonly servers: readonly string[] };

/** A wave of the engine, in the planner's own terms. */
export interface ClusterWave extends Wave {
  readonly kind: WaveKind;
  readonly gates: readonly Gate[];
  /** The rollout pauses after it, as the policy says. */
  readonly pause?: PausePoint;
  /** Set on the first wave that would disturb what runs, if that is not allowed at this time. */
  readonly held?: { readonly because: string; readonly fix: string };
}

export interface ClusterWaves extends Pick<Rollout, 'verdict' | 'leftOut' | 'strangers'> {
  readonly waves: readonly ClusterWave[];
}

export interface RefusedCluster {
  readonly verdict: 'refused';
  /** `TWO_CLUSTERS`, `QUORUM_AT_RISK`, `MINOR_SKIPPED` … */
  readonly code: string;
  readonly because: string;
  readonly fix: string;
  /** The inventory's host that is the reason, if there is one. */
  readonly host?: string;
  /** The reason is the health of hosts that answer. Preparing them may remove it, so it only counts after that. */
  readonly mayPass?: true;
}

/** What to do to a cluster, in a safe order. No waves mean that nothing is left to do. */
export type ClusterPlan = ClusterWaves | RefusedCluster;

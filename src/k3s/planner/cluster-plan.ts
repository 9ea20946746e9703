import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { PossibleEffect } from '../../engine/node-effect.ts';
import type { Rollout, Wave, WaveSummary } from '../../engine/waves.ts';
import type { MaintenanceWindow } from '../inventory/maintenance-window.ts';
import type { PausePoint } from '../inventory/rollout-pauses.ts';
import type { Role } from '../rules/paths.ts';
import type { ReplicaHosts } from './split-batch.ts';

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

/** What running a host's steps now needs. `restart` stands for any disruption. Waiting for k3s to start counts as `nothing`. */
export type PendingWork = 'nothing' | 'live' | 'restart';

export type DisruptiveEffect = Exclude<PossibleEffect, 'live'>;

/** A reachable host. */
export interface ObservedHost {
  /** May differ from the inventory; `undefined` if k3s is not installed. */
  readonly installedRole: Role | undefined;
  readonly service: 'absent' | 'inactive' | 'activating' | 'active' | 'deactivating' | 'failed';
  /** Different after each start of the service. */
  readonly invocation?: string;
  /** `v1.33.4+k3s1`, from the API or the process: the file on disk may be newer. */
  readonly runningVersion: string | undefined;
  /**
   * For a stopped k3s: the version that ran last, from the unpacked `data/current/bin/k3s` or the binary on disk. A stopped
   * server must not skip a minor version either.
   */
  readonly lastVersion?: string | undefined;
  readonly data: 'none' | 'sqlite' | 'etcd' | 'external';
  /** Its Node was deleted, and with it its etcd member. Its `data` is `none`, because k3s puts the old data aside. */
  readonly hasLeft?: boolean;
  /** The nodes whose members have ever voted, from its own etcd database. Queried only if no API responds. */
  readonly everVoted?: readonly string[] | undefined;
  /** The sha256 of the CA that its token names. Two different ones among the servers mean two clusters. */
  readonly caHash: string | undefined;
  /** Set if k3s runs with expired certificates that a restart renews. */
  readonly expired?: ExpiredCertificates | undefined;
  /** k3s runs with certificates that every version renews at a restart. */
  readonly renewsCertificates?: true;
  /** The path of an expired CA of a running server. */
  readonly expiredAuthority?: string | undefined;
  /** Its member reports the alarm NOSPACE. Queried only with `pending: 'restart'`. */
  readonly isEtcdFull?: boolean;
  readonly pending: PendingWork;
  /** With `pending: 'restart'`: how its steps disrupt the node. Default: `restart`. */
  readonly effect?: DisruptiveEffect | undefined;
  /** With `pending: 'live'`: its steps change no setting, and only prepare a later change. */
  readonly onlyPrepares?: boolean;
  /** An agent that restarts to fetch settings from the servers. */
  readonly followsServers?: boolean;
  /** Why its steps restart k3s, if they can be planned already. */
  readonly restartReason?: string | undefined;
}

interface ExpiredCertificates {
  readonly includesEtcd: boolean;
  /** The restart would also bring new settings, which must be tried on one server first. */
  readonly hasNewSettings?: boolean;
  /** How the steps of the play disrupt the node, also in an in-place rollout. */
  readonly effect: DisruptiveEffect | undefined;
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
  /** By inventory name, without unreachable hosts. All servers are queried, even those that `--limit` leaves out. */
  readonly hosts: ReadonlyMap<string, ObservedHost>;
  /** `undefined` if no server's API answers. */
  readonly nodes: readonly ObservedNode[] | undefined;
  /** Servers (inventory names) whose own `/readyz` is ok. */
  readonly readyApis: readonly string[];
}

/** Rollout options from the inventory and the command line. */
export interface Policy {
  /** Agents worked on at once: a number, or a percentage of all agents such as `25%`. */
  readonly agentBatch: number | string;
  /** Agents that may be not Ready at once, including those that are worked on; a number or a percentage. */
  readonly maxUnavailable: number | string;
  /** Unreachable hosts are left out instead of refused: agents always, servers as long as the others keep the quorum. */
  readonly tolerateDown: boolean;
  /** Bootstraps a new cluster even though an unreachable server may have one. */
  readonly forceBootstrap: boolean;
  /** Inventory names that go first among those of their role; the rollout ends if one fails. */
  readonly canary: readonly string[];
  /** Only these hosts may be changed (the play's, within `--limit`); all when `undefined`. */
  readonly limit: readonly string[] | undefined;
  /**
   * New servers and agents start in one wave, and k3s lets each server wait for its turn in etcd (`pollJoin` in pkg/etcd).
   * Faster, but a bad setting then reaches all of them.
   */
  readonly joinsTogether?: boolean | undefined;
  /** No node joins or changes its role or version: see `inPlaceWaves`. */
  readonly inPlace?: boolean | undefined;
  /** Hosts that failed earlier in this run. They are not tried again, and agents among them count as unavailable. */
  readonly failed?: readonly string[] | undefined;
  /** Hosts that this run has worked on already. None is worked on twice. */
  readonly done?: readonly string[] | undefined;
  /** The maintenance windows and the current time. If unset, disruption is always allowed. */
  readonly maintenance?: { readonly windows: readonly MaintenanceWindow[]; readonly now: Date } | undefined;
  /** Batches of agents are split so that each of these workloads keeps a pod. */
  readonly replicaHosts?: ReplicaHosts | undefined;
  /** Groups of hosts that go before all others, in this order: an earlier change may have harmed them. */
  readonly repairOrder?: readonly (readonly string[])[] | undefined;
  /** Hosts that an earlier run has restarted, and that have not passed their check. */
  readonly unchecked?: readonly string[] | undefined;
  readonly pauseAfter?: readonly PausePoint[] | undefined;
}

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
  /** Checks the nodes that an earlier run has changed. */
  | 'check'
  /** Removes the cordon that an interrupted run left. */
  | 'uncordon';

/** A health check that must pass before the next wave. A host fails if its gate times out. */
export type Gate =
  | { readonly kind: 'ready'; readonly hosts: readonly string[] }
  | { readonly kind: 'voter'; readonly hosts: readonly string[] }
  | { readonly kind: 'api'; readonly servers: readonly string[] };

export interface VersionChange {
  readonly from: string;
  readonly to: string;
}

/** What a wave means for the users of the cluster. */
export interface WaveImpact extends Pick<Wave, 'disruption'>, Pick<WaveSummary, 'harmless'> {
  /** No API server is available for a while. */
  readonly isApiDown?: true;
  /** Each pair of versions once. */
  readonly versionChanges?: readonly VersionChange[];
}

/** A wave of the engine, in the planner's own terms. */
export interface ClusterWave extends Wave, WaveImpact {
  readonly kind: WaveKind;
  readonly gates: readonly Gate[];
  /** The rollout pauses after it, as the policy says. */
  readonly pause?: PausePoint;
  /** Set on the first disruptive wave outside a maintenance window. */
  readonly held?: DeclaredProblem;
}

export interface ClusterWaves extends Pick<Rollout, 'verdict' | 'leftOut' | 'strangers'> {
  readonly waves: readonly ClusterWave[];
}

export interface RefusedCluster extends DeclaredProblem {
  readonly verdict: 'refused';
  /** The inventory host that caused the refusal, if any. */
  readonly host?: string;
  /** The refusal is due to the health of reachable hosts. Host preparation may fix that, so it is final only afterwards. */
  readonly mayPass?: true;
}

/** The waves in a safe order, or a refusal. No waves means that the cluster has converged. */
export type ClusterPlan = ClusterWaves | RefusedCluster;

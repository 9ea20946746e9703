import type { ApiFact } from '../../engine/fact.ts';
import {
  type ApiObject,
  apiPath,
  type Condition,
  conditionOf,
  parseJson,
  type StringMap,
  secondsOf,
} from '../../kubernetes/api-object.ts';
import { noKubeconfig } from '../../kubernetes/relay-script.ts';
import { hasFeature } from '../rules/k3s-features.ts';
import type { NodeMarks, Taint } from '../rules/node-marks.ts';
import { type K3sVersion, parseVersion } from '../rules/version.ts';
import type { ProcessStart } from './process-start.ts';

/** The fields of a Node object that fleet uses. */
export interface K3sNode {
  readonly name: string;
  /** The uid and resourceVersion of the Node; `undefined` for a node that does not exist yet in a plan. */
  readonly object?: ObservedObject;
  readonly ready: boolean;
  /** The kubelet's reason if it is not ready. */
  readonly readyMessage: string;
  /** See `pressureIn`. Absent if there is none. */
  readonly pressure?: readonly string[];
  /** The last heartbeat of the Ready condition; `undefined` for a node that does not exist yet in a plan. */
  readonly reported?: ProcessStart;
  /**
   * Whether its etcd member votes; `undefined` without a member. A restarted member is Ready before it votes. Equals `ready` for
   * k3s versions that do not report voters.
   */
  readonly etcdVoter: boolean | undefined;
  /**
   * Set if `etcdVoter` is false only because the etcd leader's health check of the member timed out. While one member is dead,
   * k3s may report this for healthy members too, so the server itself must be queried: see `withConfirmedVote`.
   */
  readonly memberSilent?: true;
  /**
   * Set if `etcdVoter` is false only because the etcd leader has not reported the new member yet. It reports every 15 s
   * (`manageLearners` in pkg/etcd of k3s); querying the server itself is faster.
   */
  readonly memberUnreported?: true;
  /** The running version, `v1.33.4+k3s1`. */
  readonly version: string;
  /** The arguments of the running k3s, including those from config files. k3s masks the secrets that it knows. */
  readonly args?: readonly string[];
  /** Set if flannel has registered the node, and k3s has not given flannel an external address. */
  readonly hasInternalFlannelIp?: true;
  readonly unschedulable: boolean;
  /** Whether this run or an interrupted one has cordoned it, so that fleet must uncordon it. */
  readonly cordonedByFleet: boolean;
  /** The version that the node was drained for; `undefined` after the uncordon. */
  readonly drainedFor: string | undefined;
  readonly controlPlane: boolean;
  readonly addresses: readonly string[];
  /** The IPv4 subnet of its pods, if Kubernetes has assigned one. */
  readonly podCidr?: string;
  /** The machine ID and the firmware's UUID, if the kubelet has reported them. */
  readonly machine?: string;
  /** `undefined` for a node that does not exist yet in a plan. */
  readonly marks?: LabelsAndTaints;
}

/** Identifies an API object as observed. A recreated object has a new `uid`; each update gives a new `version`. */
export interface ObservedObject {
  readonly uid: string;
  readonly version: string;
  /** In Unix time. */
  readonly createdAtS?: number | undefined;
}

/** The labels and taints of a node, and which of them fleet has set. */
export interface LabelsAndTaints extends NodeMarks {
  /** Keys of labels, and `key:Effect` of taints. */
  readonly byFleet: { readonly labels: readonly string[]; readonly taints: readonly string[] };
}

/** The nodes of the cluster from one server's API, or why it did not answer. */
export type K3sNodes = { readonly nodes: readonly K3sNode[] } | { readonly unavailable: string };

/** A placeholder for a node that the API has not reported. */
export function unreportedNode(name: string): K3sNode {
  return {
    name,
    ready: false,
    readyMessage: '',
    etcdVoter: undefined,
    version: '',
    unschedulable: false,
    cordonedByFleet: false,
    drainedFor: undefined,
    controlPlane: false,
    addresses: [],
  };
}

export function nodeNamed(result: K3sNodes | undefined, name: string): K3sNode | undefined {
  return result !== undefined && 'nodes' in result
    ? result.nodes.find((node) => node.name === name)
    : undefined;
}

/** Set on a node that fleet has cordoned. It names no run, so any later run can uncordon the node. */
export const cordonAnnotation = 'fleet.k3s/cordoned-by';
/** Records the version that a node was drained for. */
export const drainAnnotation = 'fleet.k3s/drained-for';
/** The value of `drainAnnotation` while the node may have released pods. */
export const unfinishedMove = 'unfinished-move';

/** The baseline of the workloads whose replicas an unfinished drain has moved, if that drain belongs to no wave. */
export const drainBaselineAnnotation = 'fleet.k3s/drain-baseline';

/** The labels and taints that fleet has set and may remove: `{"labels":["disk"],"taints":["dedicated:NoSchedule"]}`. */
export const marksAnnotation = 'fleet.k3s/marks';

/** k3s stores the name of the node's etcd member in this annotation. */
const memberAnnotation = 'etcd.k3s.cattle.io/node-name';

export const etcdLabel = 'node-role.kubernetes.io/etcd';

/** The fields of a Node that fleet reads. */
export type NodeObject = ApiObject<
  {
    readonly unschedulable?: boolean;
    readonly taints?: readonly Partial<Taint>[];
    readonly podCIDRs?: readonly string[];
  },
  {
    readonly conditions?: readonly Condition[];
    readonly addresses?: readonly { readonly type?: string; readonly address?: string }[];
    readonly allocatable?: StringMap;
    readonly nodeInfo?: {
      readonly kubeletVersion?: string;
      readonly bootID?: string;
      readonly machineID?: string;
      readonly systemUUID?: string;
    };
  }
>;

export function nodePath(name: string): string {
  return apiPath('v1', 'nodes', { name });
}

export function kubeletKubeconfig(dataFolder: string): string {
  return `${dataFolder}/agent/kubelet.kubeconfig`;
}

/** Queries the API of a server. */
export const k3sNodes: ApiFact<K3sNodes> = {
  key: 'k3s:nodes',
  read: async (api) => ({ nodes: await api.list({ path: apiPath('v1', 'nodes'), pick: nodeOf }) }),
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: 'cluster',
};

/**
 * Queries an agent's Node from the agent itself, with the kubelet's credentials, so that no particular server is needed.
 * @param dataFolder of k3s
 */
export function agentNode(dataFolder: string): ApiFact<K3sNodes> {
  return {
    key: `k3s:node:${dataFolder}`,
    kubeconfig: kubeletKubeconfig(dataFolder),
    read: async (api) => {
      const fieldSelector = `metadata.name=${(await api.userName()).replace('system:node:', '')}`;
      return { nodes: await api.list({ path: apiPath('v1', 'nodes', { fieldSelector }), pick: nodeOf }) };
    },
    unavailable: ({ message, relay }) => ({
      unavailable: relay?.code === noKubeconfig ? 'no server has accepted this agent yet' : message,
    }),
    volatile: 'cluster',
  };
}

/** The API server's version, queried from an agent; `undefined` if the API is unreachable. */
export function apiServerVersion(dataFolder: string): ApiFact<K3sVersion | undefined> {
  return {
    key: `k3s:api-version:${dataFolder}`,
    kubeconfig: kubeletKubeconfig(dataFolder),
    read: async (api) => parseVersion((await api.get<{ gitVersion?: string }>('/version'))?.gitVersion ?? ''),
    unavailable: () => undefined,
    volatile: 'cluster',
  };
}

function nodeOf({ metadata, spec = {}, status = {} }: NodeObject): K3sNode {
  const { name, labels = {}, annotations = {}, uid, resourceVersion } = metadata;
  const { conditions = [], nodeInfo: { kubeletVersion: version = '', bootID: bootId = '' } = {} } = status;
  const ready = conditionOf(conditions, 'Ready');
  const isReady = ready?.status === 'True';
  const pressure = pressureIn(conditions);
  const controlPlane = labels['node-role.kubernetes.io/control-plane'] === 'true';
  // A kubelet can write any condition to its Node, but not these labels. A false vote would let a needed server stop.
  const mayVote = controlPlane || labels[etcdLabel] === 'true';
  const vote = conditionOf(conditions, 'EtcdIsVoter');
  const voter = mayVote || vote?.status !== 'True' ? vote : undefined;
  const podCidr = spec.podCIDRs?.find((cidr) => !cidr.includes(':'));
  const args = parseJson<unknown>(annotations['k3s.io/node-args'], undefined);
  const omitsVoters = voter === undefined && cannotReportVoters(version, labels);
  // A server without a local API server proxies requests to the others, so its response proves nothing about its etcd
  // member.
  const isUnreported = voter === undefined && !omitsVoters && controlPlane && memberAnnotation in annotations;
  return {
    name,
    object: { uid, version: resourceVersion, createdAtS: secondsOf(metadata.creationTimestamp) },
    ready: isReady,
    readyMessage: ready?.message ?? '',
    ...(pressure.length === 0 ? {} : { pressure }),
    reported: {
      // A Node without the condition has never been reported.
      at: secondsOf(ready?.lastHeartbeatTime) ?? 0,
      bootId,
    },
    etcdVoter: omitsVoters ? isReady : isUnreported ? false : voter && voter.status === 'True',
    version,
    ...(Array.isArray(args) ? { args: args.map(String) } : {}),
    ...(hasInternalFlannelIp(annotations) ? { hasInternalFlannelIp: true } : {}),
    unschedulable: spec.unschedulable === true,
    cordonedByFleet: Boolean(annotations[cordonAnnotation]),
    drainedFor: annotations[drainAnnotation] || undefined,
    controlPlane,
    addresses: (status.addresses ?? []).flatMap(({ address }) => address ?? []),
    ...(podCidr === undefined ? {} : { podCidr }),
    ...(status.nodeInfo?.machineID
      ? { machine: `${status.nodeInfo.machineID} ${status.nodeInfo.systemUUID}` }
      : {}),
    ...(voter?.status === 'False' && voter.reason === 'Unhealthy' ? { memberSilent: true } : {}),
    ...(isUnreported ? { memberUnreported: true } : {}),
    marks: {
      labels,
      taints: (spec.taints ?? []).map(({ key = '', value = '', effect = '' }) => ({ key, value, effect })),
      byFleet: managedKeysIn(annotations[marksAnnotation]),
    },
  };
}

/** Source: `syncAnnotations` in pkg/agent/flannel of k3s, which runs before flannel registers. */
function hasInternalFlannelIp(annotations: StringMap): boolean {
  const has = (name: string): boolean => `flannel.alpha.coreos.com/${name}` in annotations;
  return has('backend-type') && !has('public-ip-overwrite') && !has('public-ipv6-overwrite');
}

/** The conditions of a Node under which its kubelet evicts and rejects pods: `MemoryPressure`. */
export function pressureIn(conditions: readonly Partial<Condition>[]): string[] {
  return ['MemoryPressure', 'DiskPressure', 'PIDPressure'].filter((name) =>
    conditions.some(({ type, status }) => type === name && status === 'True'),
  );
}

function cannotReportVoters(version: string, labels: StringMap): boolean {
  const release = parseVersion(version);
  const isMember = labels[etcdLabel] === 'true';
  return isMember && release !== undefined && !hasFeature(release, 'voterCondition');
}

function managedKeysIn(text: string | undefined): LabelsAndTaints['byFleet'] {
  const { labels, taints } = { labels: [], taints: [], ...parseJson<object>(text, {}) };
  return { labels: [labels].flat().map(String), taints: [taints].flat().map(String) };
}

/** `true` if the API of this server is ready, or else why not. */
export const apiReady: ApiFact<true | string> = {
  key: 'k3s:readyz',
  read: async (api) => api.text('/readyz').then(() => true),
  unavailable: ({ message }) => failedChecks(message) ?? message,
  volatile: true,
};

/** /readyz lists all its checks: `[+]ping ok`, `[-]etcd failed: reason withheld`. */
function failedChecks(text: string): string | undefined {
  const failed = [...text.matchAll(/\[-\](\S+) failed/g)].map(([, check]) => check);
  return failed.length === 0
    ? undefined
    : `not ready yet: ${failed.slice(0, 3).join(', ')}${failed.length > 3 ? ' …' : ''}`;
}

import type { ListedPod } from '../pods/listed-pod.ts';
import type { PodVerdict } from '../pods/pod-verdict.ts';
import type { NodeMarks } from '../rules/node-marks.ts';
import type { Expectation, NodeHealth } from './facts/rollout-record.ts';

/** The workloads of a cluster at one moment. */
export interface WorkloadState {
  readonly workloads: readonly Workload[];
  readonly budgets: readonly Budget[];
  /** By name. */
  readonly nodes: ReadonlyMap<string, PodHost>;
}

/**
 * A Deployment, StatefulSet or DaemonSet; another owner of ReplicaSets, such as an Argo Rollout; a PodDisruptionBudget, for the pods of
 * operators that it covers; or a Longhorn Volume, which counts as one replica that is available while the volume is healthy.
 */
export interface Workload {
  readonly uid: string;
  readonly kind: string;
  /** `namespace/name` */
  readonly name: string;
  /** Changes with the pod template. */
  readonly revision: string;
  readonly desired: number;
  /** The available replicas in its status, which lags behind its pods. */
  readonly reported: number;
  /** Without those that have ended. */
  readonly pods: readonly Pod[];
  /** What its status says about missing replicas; empty if nothing. */
  readonly problem: string;
  /** The newest of its pods that a kubelet has evicted or rejected, with the reason. */
  readonly lastEviction?: string | undefined;
  /** The operator of its pods runs others, on other nodes, which may take over. */
  readonly hasStandby?: boolean;
  /** It is a Deployment whose strategy, volumes and budgets allow one more pod than it desires. */
  readonly allowsSurge?: boolean;
  /** What other workloads need it for. */
  readonly provides?: 'cluster DNS' | 'the ingress controller' | undefined;
  /** Of a degraded Longhorn Volume: the nodes of the replicas that do not run, and the sum of the percentages of its rebuilds. */
  readonly degraded?: { readonly nodes: readonly string[]; readonly rebuilt: number | undefined } | undefined;
}

/** A pod with its verdict. Its `affinities` include those of its volumes. */
export interface Pod extends ListedPod, PodVerdict {
  /** It is not available, and has no error. */
  readonly isStarting: boolean;
  readonly ageS: number;
  /** The age of its newest running container. */
  readonly runsForS: number;
  /** Its claims that only one node can mount. */
  readonly singleNodeClaims: readonly string[];
}

/** A PodDisruptionBudget. */
export interface Budget {
  /** `namespace/name` */
  readonly name: string;
  readonly desiredHealthy: number;
  readonly currentHealthy: number;
  readonly expectedPods: number;
  /** Why Kubernetes cannot compute these numbers. */
  readonly syncFailure: string | undefined;
  /** An operator manages it or its pods, and may move them off a cordoned node. */
  readonly hasOperator: boolean;
  /** Those of its pods that a drain evicts. */
  readonly pods: readonly Pod[];
}

/** A Node, as far as it decides where pods run. */
export interface PodHost extends NodeMarks {
  readonly name: string;
  readonly isReady: boolean;
  readonly cordonedBy: 'fleet' | 'user' | undefined;
  /** fleet has evicted its pods, and has not uncordoned it yet. */
  readonly isDrained: boolean;
  readonly bootId: string;
  readonly health: NodeHealth;
  /** See `drainBaselineAnnotation`. */
  readonly drainBaseline: readonly Expectation[];
}

export function availablePods({ pods }: Pick<Workload, 'pods'>): readonly Pod[] {
  return pods.filter(({ isAvailable }) => isAvailable);
}

/** The pods show an eviction at once, and the status includes `minReadySeconds`: the lower count holds. */
export function availableReplicas(workload: Workload): number {
  const { kind, reported } = workload;
  return kind === 'Volume' ? reported : Math.min(reported, availablePods(workload).length);
}

/** `Deployment shop/web` */
export function titleOf({ kind, name }: Pick<Workload, 'kind' | 'name'>): string {
  return `${kind === 'Volume' ? 'Longhorn volume' : kind} ${name}`;
}

/** Overrules the status of the pods for which `whyNot` has a reason. */
export function withUnavailable(
  state: WorkloadState,
  whyNot: (pod: Pod) => string | undefined,
): WorkloadState {
  const overruled = (pod: Pod): Pod => {
    const reason = pod.isAvailable ? whyNot(pod) : undefined;
    return reason === undefined ? pod : { ...pod, isAvailable: false, reason };
  };
  return { ...state, workloads: state.workloads.map((one) => ({ ...one, pods: one.pods.map(overruled) })) };
}

/** The workloads as a drain sees them with `workload_surge: false`. */
export function withoutSurge(state: WorkloadState): WorkloadState {
  return { ...state, workloads: state.workloads.map((one) => ({ ...one, allowsSurge: false })) };
}

/**
 * How long a pod must have run, or outlived a restart of its kubelet, before a workload may depend on it alone. Without a readiness
 * probe, a container that crashes at its start is Ready first.
 */
export const provenAfterS = 3;

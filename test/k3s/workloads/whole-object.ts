import { releasedAnnotation } from '../../../src/k3s/drain/rules/released-pods.ts';
import { cordonAnnotation, drainAnnotation, drainBaselineAnnotation } from '../../../src/k3s/facts/nodes.ts';

/** Expands the short notation of the tests into objects of the API. */

/** Where each cell goes. It may differ by kind, with `*` for the others. Times are timestamps. */
const places = {
  namespace: 'metadata namespace',
  name: 'metadata name',
  uid: 'metadata uid',
  labels: 'metadata labels',
  createdAtS: 'metadata creationTimestamp',
  deletedAtS: 'metadata deletionTimestamp',
  generation: 'metadata generation',
  resourceVersion: 'metadata resourceVersion',
  owners: 'metadata ownerReferences',
  desired: {
    DaemonSet: 'status desiredNumberScheduled',
    PodDisruptionBudget: 'status expectedPods',
    '*': 'spec replicas',
  },
  reported: {
    DaemonSet: 'status numberAvailable',
    PodDisruptionBudget: 'status currentHealthy',
    '*': 'status availableReplicas',
  },
  revision: {
    DaemonSet: 'metadata annotations deprecated.daemonset.template.generation',
    StatefulSet: 'status updateRevision',
    '*': 'metadata annotations deployment.kubernetes.io/revision',
  },
  selector: { NetworkPolicy: 'spec podSelector', '*': 'spec selector' },
  ingress: 'spec ingress',
  egress: 'spec egress',
  desiredHealthy: 'status desiredHealthy',
  minAvailable: 'spec minAvailable',
  maxUnavailable: 'spec maxUnavailable',
  strategy: 'spec strategy',
  observedGeneration: 'status observedGeneration',
  replicas: 'status replicas',
  updatedReplicas: 'status updatedReplicas',
  node: 'spec nodeName',
  phase: 'status phase',
  failureReason: 'status reason',
  failureMessage: 'status message',
  nominatedNode: 'status nominatedNodeName',
  nodeSelector: 'spec nodeSelector',
  tolerations: 'spec tolerations',
  affinity: 'spec affinity nodeAffinity requiredDuringSchedulingIgnoredDuringExecution nodeSelectorTerms',
  releasedHash: `metadata annotations ${releasedAnnotation}`,
  containerStatuses: 'status containerStatuses',
  initContainerStatuses: 'status initContainerStatuses',
  containerIds: 'status containerStatuses 0 containerID',
  restarts: 'status containerStatuses 0 restartCount',
  starts: 'status containerStatuses 0 state running startedAt',
  lastStarts: 'status containerStatuses 0 lastState terminated startedAt',
  lastEnds: 'status containerStatuses 0 lastState terminated finishedAt',
  lastReasons: 'status containerStatuses 0 lastState terminated reason',
  taints: 'spec taints',
  unschedulable: 'spec unschedulable',
  cordonedBy: `metadata annotations ${cordonAnnotation}`,
  drainedFor: `metadata annotations ${drainAnnotation}`,
  drainBaseline: `metadata annotations ${drainBaselineAnnotation}`,
  allocatable: 'status allocatable',
  bootId: 'status nodeInfo bootID',
  accessModes: 'spec accessModes',
  volumeAffinity: 'spec nodeAffinity required nodeSelectorTerms',
} satisfies Record<string, string | Record<string, string>>;

type Derived =
  | 'kind'
  | 'ready'
  | 'conditions'
  | 'schedulingReason'
  | 'claims'
  | 'emptyDirs'
  | 'inlineDisks'
  | 'claim';

export type Cells = Partial<Record<keyof typeof places | Derived, unknown>>;

export const pathOfKind: Readonly<Record<string, string>> = {
  Node: '/api/v1/nodes',
  Pod: '/api/v1/pods',
  Service: '/api/v1/services',
  PersistentVolume: '/api/v1/persistentvolumes',
  PersistentVolumeClaim: '/api/v1/persistentvolumeclaims',
  Deployment: '/apis/apps/v1/deployments',
  StatefulSet: '/apis/apps/v1/statefulsets',
  DaemonSet: '/apis/apps/v1/daemonsets',
  ReplicaSet: '/apis/apps/v1/replicasets',
  PodDisruptionBudget: '/apis/policy/v1/poddisruptionbudgets',
  NetworkPolicy: '/apis/networking.k8s.io/v1/networkpolicies',
};

export function wholeObject(cells: Cells): object {
  const { kind, ready, conditions = [], schedulingReason, claims, emptyDirs, inlineDisks, claim } = cells;
  const [namespace, name] = String(claim).split(' ');
  const object = {
    spec: {
      claimRef: claim && { namespace, name },
      volumes: [
        ...(claims ? [{ persistentVolumeClaim: { claimName: claims } }] : []),
        ...(emptyDirs ? [{ emptyDir: {} }] : []),
        ...(inlineDisks ? [{ iscsi: {} }] : []),
      ],
    },
    status: {
      conditions: [
        ...(ready ? [{ type: 'Ready', status: ready }] : []),
        ...(schedulingReason ? [{ type: 'PodScheduled', status: 'False', reason: schedulingReason }] : []),
        ...(conditions as readonly object[]),
      ],
    },
  };
  for (const [cell, place] of Object.entries<string | Record<string, string>>(places)) {
    const value = cells[cell as keyof Cells];
    if (value === undefined) continue;
    const path = typeof place === 'string' ? place : (place[String(kind)] ?? place['*'] ?? '');
    const isText = cell === 'revision' || path.includes('annotations');
    put(object, path.split(' '), isText && typeof value !== 'string' ? JSON.stringify(value) : value);
  }
  return object;
}

/** Copies what it passes, because tests share their cells. */
function put(target: Record<string, unknown>, [key = '', ...rest]: readonly string[], value: unknown): void {
  if (rest.length === 0) target[key] = value;
  else {
    target[key] = Object.assign(rest[0] === '0' ? [] : {}, target[key]);
    put(target[key] as Record<string, unknown>, rest, value);
  }
}

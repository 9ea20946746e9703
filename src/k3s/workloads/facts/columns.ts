import {
  annotation,
  condition,
  type Field,
  identity,
  jsonAt,
  ObjectTable,
  type RowOf,
  stringAt,
  timeAt,
} from '../../facts/kubectl-get.ts';
import { cordonAnnotation, drainAnnotation, drainBaselineAnnotation } from '../../facts/nodes.ts';
import { releasedHash } from '../../node/released-pods.ts';
import type { Taint } from '../../rules/node-marks.ts';
import type { LabelSelector, NodeSelectorTerm } from '../../rules/selectors.ts';

type StringMap = Readonly<Record<string, string>>;
type Terms = readonly NodeSelectorTerm[] | undefined;

function wordsAt(path: string): Field<readonly string[]> {
  return { paths: [path], parse: (printed) => printed.split(' ').filter((word) => word !== '') };
}

/** A count that each kind has under another name. */
function countAt(...paths: readonly string[]): Field<number> {
  return { paths, parse: (printed) => Number(printed) };
}

/** The volume types in a pod that are a block device, which only one node can write to. */
const diskTypes =
  'awsElasticBlockStore azureDisk cinder fc gcePersistentDisk iscsi portworxVolume rbd vsphereVolume';

const containers = '.status.containerStatuses[*]';

/** One table for all kinds, because one call of kubectl lists them. The rest of a pod's `spec` may hold secrets. */
export const objectTable = new ObjectTable(
  {
    ...identity,
    uid: stringAt('.metadata.uid'),
    labels: jsonAt<StringMap>('.metadata.labels', {}),
    createdAtS: timeAt('.metadata.creationTimestamp'),
    deletedAtS: timeAt('.metadata.deletionTimestamp'),
    ready: condition('Ready', 'status'),
    conditions: jsonAt<readonly StringMap[]>('.status.conditions', []),

    // Workloads and PodDisruptionBudgets
    desired: countAt('.spec.replicas', '.status.desiredNumberScheduled', '.status.expectedPods'),
    reported: countAt('.status.availableReplicas', '.status.numberAvailable', '.status.currentHealthy'),
    generation: stringAt('.metadata.generation'),
    revision: stringAt(
      ...annotation('deployment.kubernetes.io/revision').paths,
      ...annotation('deprecated.daemonset.template.generation').paths,
      '.status.updateRevision',
    ),
    selector: jsonAt<LabelSelector | undefined>('.spec.selector', undefined),
    desiredHealthy: countAt('.status.desiredHealthy'),
    minAvailable: stringAt('.spec.minAvailable'),
    maxUnavailable: stringAt('.spec.maxUnavailable'),
    strategy: jsonAt<{ type?: string; rollingUpdate?: { maxSurge?: number | string } }>('.spec.strategy', {}),
    observedGeneration: stringAt('.status.observedGeneration'),
    replicas: countAt('.status.replicas'),
    updatedReplicas: countAt('.status.updatedReplicas'),

    // Pods
    owners: jsonAt<readonly { kind: string; name: string; uid: string; controller?: boolean }[]>(
      '.metadata.ownerReferences',
      [],
    ),
    node: stringAt('.spec.nodeName'),
    phase: stringAt('.status.phase'),
    failureReason: stringAt('.status.reason'),
    schedulingReason: condition('PodScheduled', 'reason'),
    nominatedNode: stringAt('.status.nominatedNodeName'),
    nodeSelector: jsonAt<StringMap>('.spec.nodeSelector', {}),
    tolerations: jsonAt<readonly unknown[]>('.spec.tolerations', []),
    affinity: jsonAt<Terms>(
      '.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms',
      undefined,
    ),
    claims: wordsAt('.spec.volumes[*].persistentVolumeClaim.claimName'),
    emptyDirs: stringAt('.spec.volumes[*].emptyDir'),
    inlineDisks: stringAt(...diskTypes.split(' ').map((type) => `.spec.volumes[*].${type}`)),
    releasedHash,
    resourceVersion: stringAt('.metadata.resourceVersion'),
    containerIds: stringAt(`${containers}.containerID`),
    restarts: wordsAt(`${containers}.restartCount`),
    starts: wordsAt(`${containers}.state.running.startedAt`),
    lastStarts: wordsAt(`${containers}.lastState.terminated.startedAt`),
    lastEnds: wordsAt(`${containers}.lastState.terminated.finishedAt`),
    lastReasons: wordsAt(`${containers}.lastState.terminated.reason`),
    containerStatuses: jsonAt<readonly object[] | undefined>('.status.containerStatuses', undefined),
    initContainerStatuses: jsonAt<readonly object[]>('.status.initContainerStatuses', []),

    // Nodes
    taints: jsonAt<readonly Partial<Taint>[]>('.spec.taints', []),
    unschedulable: jsonAt<boolean>('.spec.unschedulable', false),
    cordonedBy: annotation(cordonAnnotation),
    drainedFor: annotation(drainAnnotation),
    drainBaseline: annotation(drainBaselineAnnotation),
    allocatable: jsonAt<StringMap>('.status.allocatable', {}),
    bootId: stringAt('.status.nodeInfo.bootID'),

    // PersistentVolumes and their claims
    claim: stringAt('.spec.claimRef.namespace', '.spec.claimRef.name'),
    accessModes: jsonAt<readonly string[]>('.spec.accessModes', []),
    volumeAffinity: jsonAt<Terms>('.spec.nodeAffinity.required.nodeSelectorTerms', undefined),

    // Of a pod. It is free text, and so the last column.
    failureMessage: stringAt('.status.message'),
  },
  'object',
);

export type ObjectRow = RowOf<typeof objectTable>;

export function nameOf({ namespace, name }: Pick<ObjectRow, 'namespace' | 'name'>): string {
  return `${namespace}/${name}`;
}

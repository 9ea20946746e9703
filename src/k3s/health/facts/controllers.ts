import {
  type ApiObject,
  apiPath,
  type Condition,
  conditionOf,
  controllerOf,
  lastWriteS,
  type Owner,
  type StringMap,
  secondsOf,
} from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { templateHashLabel } from '../../drain/rules/released-pods.ts';

/** A workload that keeps a number of pods running. Times are seconds since 1970. */
export interface Controller {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly owner: Owner;
  /** The labels of its pod template. */
  readonly podLabels: StringMap;
  readonly terminationGraceS: number;
  readonly wanted: number;
  /** By its status, which lags behind its pods. */
  readonly ready: number;
  /** Its status is about its present `spec`. */
  readonly isObserved: boolean;
  /** It is to replace pods of an earlier template. */
  readonly isRollingOut: boolean;
  /** How long its rollout may go without progress; 0 for the usual time. */
  readonly patienceS: number;
  readonly createdAtS: number;
  /** Its last write, also of the status. */
  readonly changedAtS: number;
  /** The words of its conditions `ReplicaFailure` and `Progressing`, if these show a failure. */
  readonly refusal: string | undefined;
  readonly timeout: string | undefined;
  /** Of a Deployment that has fewer replicas than its strategy allows. */
  readonly unavailableSinceS: number | undefined;
}

type Count =
  | 'observedGeneration'
  | 'replicas'
  | 'readyReplicas'
  | 'updatedReplicas'
  | 'desiredNumberScheduled'
  | 'currentNumberScheduled'
  | 'updatedNumberScheduled'
  | 'numberReady';

type ControllerObject = ApiObject<
  {
    readonly replicas?: number;
    readonly paused?: boolean;
    readonly minReadySeconds?: number;
    readonly progressDeadlineSeconds?: number;
    readonly updateStrategy?: {
      readonly type?: string;
      readonly rollingUpdate?: { readonly partition?: number };
    };
    readonly template?: {
      readonly metadata?: { readonly labels?: StringMap };
      readonly spec?: { readonly terminationGracePeriodSeconds?: number };
    };
  },
  Readonly<Partial<Record<Count, number>>> & { readonly conditions?: readonly Condition[] }
>;

const kinds = ['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet', 'ReplicationController'].map(
  (kind) => ({
    kind,
    pick: (object: ControllerObject) => listedController(kind, object),
  }),
);

/** Without the ReplicaSets that Deployments have made, and without what is being deleted. @param namespace default: all */
export async function listControllers(api: Api, namespace?: string): Promise<readonly Controller[]> {
  const lists = kinds.map(({ kind, pick }) => {
    const labelSelector = kind === 'ReplicaSet' ? `!${templateHashLabel}` : undefined;
    const version = kind === 'ReplicationController' ? 'v1' : 'apps/v1';
    return api.list({ path: apiPath(version, `${kind.toLowerCase()}s`, { namespace, labelSelector }), pick });
  });
  return (await Promise.all(lists)).flat();
}

export function listedController(
  kind: string,
  { metadata, spec = {}, status = {} }: ControllerObject,
): Controller | undefined {
  if (metadata.deletionTimestamp !== undefined) return undefined;
  const { namespace = '', name, uid, generation = 0 } = metadata;
  const [wanted = 0, created = 0, ready = 0, updated = 0] =
    kind === 'DaemonSet'
      ? [
          status.desiredNumberScheduled,
          status.currentNumberScheduled,
          status.numberReady,
          status.updatedNumberScheduled,
        ]
      : [spec.replicas ?? 1, status.replicas, status.readyReplicas, status.updatedReplicas];
  const { type, rollingUpdate } = spec.updateStrategy ?? {};
  // For these, outdated pods are intended.
  const isManual =
    spec.paused || type === 'OnDelete' || rollingUpdate?.partition || kind.startsWith('Replica');
  const [failure, progress, available] = ['ReplicaFailure', 'Progressing', 'Available'].map((type) =>
    conditionOf(status.conditions, type),
  );
  return {
    kind,
    namespace,
    name,
    uid,
    owner: controllerOf(metadata),
    podLabels: spec.template?.metadata?.labels ?? {},
    terminationGraceS: spec.template?.spec?.terminationGracePeriodSeconds ?? 0,
    wanted,
    ready,
    isObserved: (status.observedGeneration ?? 0) >= generation,
    // While new pods of a Deployment cannot start, those of the last revision stay and are ready.
    isRollingOut: !isManual && updated < (kind === 'Deployment' ? Math.max(wanted, created) : wanted),
    patienceS: spec.progressDeadlineSeconds ?? 2 * (spec.minReadySeconds ?? 0),
    createdAtS: secondsOf(metadata.creationTimestamp) ?? 0,
    changedAtS: lastWriteS(metadata),
    refusal: failure?.status === 'True' ? (failure.message ?? failure.type) : undefined,
    timeout:
      progress?.reason === 'ProgressDeadlineExceeded' ? (progress.message ?? progress.reason) : undefined,
    unavailableSinceS: available?.status === 'False' ? secondsOf(available.lastTransitionTime) : undefined,
  };
}

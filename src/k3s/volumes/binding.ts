import { isDeepStrictEqual } from 'node:util';
import type { Wait } from '../../engine/action.ts';
import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../kubernetes/api-object.ts';
import { type ApiWrite, create, deletion, mergePatch } from '../../kubernetes/api-write.ts';
import { asStored } from '../planner/cluster-identity.ts';
import { endPod } from '../pods/end-pod.ts';
import { controlledWait, type Decision, type Poll } from '../workloads/controlled-wait.ts';
import type { Pod } from '../workloads/workload-state.ts';
import { readClaimPods, type Unavailable } from './claim-pods.ts';
import { moveStopped } from './error-codes.ts';
import {
  type ClaimObject,
  manifestOf,
  pathOf,
  policyAnnotation,
  selectedNodeOf,
  termsOf,
  type VolumeManifest,
  type VolumeObject,
} from './facts/volume-manifest.ts';

/**
 * Deletes PersistentVolumes and creates them again, because their node affinity and path cannot be changed. Each poll sends the next request that
 * the objects call for, so that any later run can continue. The manifests must be in the cluster record first.
 */

/** The scheduler has set it, for the provisioner. */
const claimNodeAnnotation = 'volume.kubernetes.io/selected-node';

export interface Binding {
  readonly volume: VolumeObject | undefined;
  /** `undefined` also if the claim of that name is another one by now. */
  readonly claim: ClaimObject | undefined;
  readonly pods: readonly Pod[];
}

/** In the order of the manifests. */
type Bindings = readonly Binding[] | Unavailable;

const volumePath = (name: string): string => apiPath('v1', 'persistentvolumes', { name });
const claimPath = ({ namespace, name }: Partial<ApiObject['metadata']>): string =>
  apiPath('v1', 'persistentvolumeclaims', { namespace, name });

/** The objects are read one by one and not watched, so that no reading lags behind a write. */
function bindings(manifests: readonly VolumeManifest[]): ApiFact<Bindings> {
  return {
    key: `kubernetes:bindings:${manifests.map(({ metadata }) => metadata.name).join(' ')}`,
    read: (api) =>
      Promise.all(
        manifests.map(async ({ metadata, spec: { claimRef } }) => {
          const [volume, named] = await Promise.all([
            api.get<VolumeObject>(volumePath(metadata.name)),
            claimRef?.name ? api.get<ClaimObject>(claimPath(claimRef)) : undefined,
          ]);
          const claim = named?.metadata.uid === claimRef?.uid ? named : undefined;
          return {
            volume,
            claim,
            pods: claim ? await readClaimPods(api, [`${claimRef?.namespace}/${claimRef?.name}`]) : [],
          };
        }),
      ),
    unavailable: ({ message }) => ({ unavailable: message }),
    volatile: true,
  };
}

/** What is left to do for one volume. */
interface Rest {
  readonly reason: string;
  readonly writes?: readonly ApiWrite[];
  /** No request helps. */
  readonly isFinal?: true;
}

type Reconcile = (manifest: VolumeManifest, binding: Binding) => Rest | undefined;

/** The provisioner deletes the data of a PersistentVolume that is deleted with any other policy than `Retain`. */
function deleteVolume({ metadata, spec }: VolumeObject): Rest {
  const { name, uid, resourceVersion, deletionTimestamp } = metadata;
  const policy = spec?.persistentVolumeReclaimPolicy;
  const path = volumePath(name);
  const write =
    policy !== 'Retain'
      ? mergePatch(path, {
          metadata: { resourceVersion, annotations: { [policyAnnotation]: policy } },
          spec: { persistentVolumeReclaimPolicy: 'Retain' },
        })
      : deletionTimestamp === undefined
        ? deletion(path, { uid, resourceVersion })
        : mergePatch(path, { metadata: { resourceVersion, finalizers: null } });
  return { reason: `the PersistentVolume ${name} is being deleted`, writes: [write] };
}

/** No pod can start without the PersistentVolume. */
export const unbind: Reconcile = (manifest, { volume }) => {
  if (volume === undefined) return undefined;
  const essence = ({ metadata: { labels }, spec }: VolumeManifest): unknown =>
    asStored({ labels, ...spec, claimRef: spec.claimRef?.uid });
  return isDeepStrictEqual(essence(manifestOf(volume)), essence(manifest))
    ? deleteVolume(volume)
    : { reason: `the PersistentVolume ${manifest.metadata.name} was changed meanwhile`, isFinal: true };
};

/** For the old node, where a pod that has started after all would write to data that is already copied. */
export const unbindUnused: Reconcile = (manifest, binding) => {
  const pod = binding.pods.find(({ node }) => node !== '');
  return pod === undefined
    ? unbind(manifest, binding)
    : {
        reason: `pod ${pod.namespace}/${pod.name} was scheduled to ${pod.node} during the copy`,
        isFinal: true,
      };
};

/** The PersistentVolume exists for the node of the manifest, which alone has its directory, and its claim is bound. */
export const bind: Reconcile = (manifest, { volume, claim, pods }) => {
  const { name } = manifest.metadata;
  if (volume === undefined)
    return {
      reason: `the PersistentVolume ${name} is being created`,
      writes: [create(apiPath('v1', 'persistentvolumes'), manifest)],
    };
  const { resourceVersion, deletionTimestamp, annotations = {} } = volume.metadata;
  const isInPlace =
    isDeepStrictEqual(termsOf(volume), termsOf(manifest)) && pathOf(volume) === pathOf(manifest);
  if (deletionTimestamp !== undefined || !isInPlace) return deleteVolume(volume);
  if (policyAnnotation in annotations) {
    const patch = {
      metadata: { resourceVersion, annotations: { [policyAnnotation]: null } },
      spec: { persistentVolumeReclaimPolicy: annotations[policyAnnotation] },
    };
    return {
      reason: `the PersistentVolume ${name} gets its reclaim policy back`,
      writes: [mergePatch(volumePath(name), patch)],
    };
  }
  const node = selectedNodeOf(manifest);
  // A restored pod may name a node that no longer has the data, and a StatefulSet would never replace it.
  const misplaced = pods.filter((pod) => node !== undefined && pod.node !== '' && pod.node !== node);
  if (misplaced.length > 0)
    return {
      reason: `pods of ${name} are on another node`,
      writes: misplaced.map((pod) => endPod(pod, 'force')),
    };
  if (claim === undefined) return undefined;
  const isLost = claim.status?.phase === 'Lost';
  const reason = `the claim ${claim.metadata.namespace}/${claim.metadata.name} is not bound again yet`;
  if (isLost && volume.status?.phase !== 'Bound') return { reason };
  // Kubernetes looks at a lost claim only every 15 s, or when it changes.
  if (node !== undefined && (claim.metadata.annotations?.[claimNodeAnnotation] ?? node) !== node) {
    const patch = { metadata: { uid: claim.metadata.uid, annotations: { [claimNodeAnnotation]: node } } };
    return { reason, writes: [mergePatch(claimPath(claim.metadata), patch)] };
  }
  return isLost ? { reason } : undefined;
};

export function reconcileAll(
  reconcile: Reconcile,
  manifests: readonly VolumeManifest[],
  { reading, results = [] }: Poll<Bindings>,
): Decision<undefined> {
  const state = undefined;
  if ('unavailable' in reading) return { state, waitsFor: reading.unavailable };
  const rests = manifests.flatMap((manifest, index) => reconcile(manifest, reading[index] as Binding) ?? []);
  const final = rests.find(({ isFinal }) => isFinal);
  if (final !== undefined) return { state, failure: moveStopped(final) };
  const writes = rests
    .flatMap(({ writes = [] }) => writes)
    .map((write): ApiWrite => ({ ...write, tolerates: 'any' }));
  const refusal = results.find(({ failure }) => failure !== undefined)?.failure;
  return {
    state,
    waitsFor: rests[0] && [rests[0].reason, refusal?.message ?? []].flat().join(': '),
    writes: writes.length === 0 ? undefined : [writes],
    nextPollInMs: refusal === undefined ? 100 : 1000,
  };
}

export function bindingWait(
  reconcile: Reconcile,
  manifests: readonly VolumeManifest[],
  { server, about }: { readonly server: string; readonly about: string },
): Wait {
  return controlledWait({
    what: reconcile === bind ? 'the claims to be bound' : 'the PersistentVolumes to be deleted',
    host: server,
    about,
    fact: bindings(manifests),
    deadlineMs: 120_000,
    initial: undefined,
    decide: (_state, poll) => reconcileAll(reconcile, manifests, poll),
    timedOut: (reason) => moveStopped({ reason }),
  });
}

/** Whether admission lets fleet delete a PersistentVolume and create it again: the first refusal. The second could not be undone. */
export function rebindingRefusal(manifests: readonly VolumeManifest[]): ApiFact<string | undefined> {
  return {
    key: `kubernetes:rebinding-refusal:${manifests.map(({ metadata }) => metadata.name).join(' ')}`,
    read: async (api) => {
      for (const manifest of manifests)
        for (const write of [
          deletion(volumePath(manifest.metadata.name)),
          create(apiPath('v1', 'persistentvolumes'), manifest),
        ]) {
          const failure = await api.dryRun(write);
          // The name is checked after admission.
          if (failure !== undefined && failure.status !== 409) return failure.message;
        }
      return undefined;
    },
    unavailable: ({ message }) => message,
    volatile: true,
  };
}

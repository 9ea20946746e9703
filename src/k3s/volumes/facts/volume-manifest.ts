import type { ApiObject, Metadata, StringMap } from '../../../kubernetes/api-object.ts';
import type { K3sNode } from '../../facts/nodes.ts';
import { type NodeSelectorTerm, selectsNode } from '../../rules/selectors.ts';

/**
 * The PersistentVolumes that the local-path provisioner has made for one node, with all that it takes to create them again.
 * Source: `provisionFor` in provisioner.go of rancher/local-path-provisioner.
 */

const provisioner = 'rancher.io/local-path';
const provisionerAnnotation = 'pv.kubernetes.io/provisioned-by';
const nodeAnnotation = 'local.path.provisioner/selected-node';

/** The reclaim policy of a PersistentVolume that fleet has set to `Retain`, in the same request, in order to delete it. */
export const policyAnnotation = 'fleet.k3s/reclaim-policy';

export type VolumeObject = ApiObject<
  {
    readonly claimRef?: Partial<Metadata>;
    readonly capacity?: StringMap;
    readonly persistentVolumeReclaimPolicy?: string | undefined;
    readonly local?: { readonly path?: string };
    readonly hostPath?: { readonly path?: string; readonly type?: string };
    readonly nodeAffinity?: {
      readonly required?: { readonly nodeSelectorTerms?: readonly NodeSelectorTerm[] };
    };
  },
  { readonly phase?: string }
>;

/** A PersistentVolume without the fields that the API sets. */
export interface VolumeManifest {
  readonly apiVersion: 'v1';
  readonly kind: 'PersistentVolume';
  readonly metadata: Pick<Metadata, 'name' | 'labels' | 'annotations' | 'finalizers' | 'ownerReferences'>;
  readonly spec: NonNullable<VolumeObject['spec']>;
}

interface LabelledNode {
  readonly name: string;
  readonly labels: StringMap;
}

export function labelled({ name, marks }: K3sNode): LabelledNode {
  return { name, labels: marks?.labels ?? {} };
}

export function isMadeByProvisioner(object: VolumeObject): boolean {
  const { annotations = {} } = object.metadata;
  const isOwn = annotations[provisionerAnnotation] === provisioner || nodeAnnotation in annotations;
  return isOwn && affinityOf(object) !== undefined;
}

export function manifestOf({ metadata, spec = {} }: VolumeObject): VolumeManifest {
  const { name, labels, finalizers, ownerReferences } = metadata;
  const { [policyAnnotation]: policy = spec.persistentVolumeReclaimPolicy, ...annotations } =
    metadata.annotations ?? {};
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name, labels, annotations, finalizers, ownerReferences },
    spec: { ...spec, persistentVolumeReclaimPolicy: policy },
  };
}

export type ClaimObject = ApiObject<
  {
    readonly volumeName?: string;
    readonly storageClassName?: string;
    readonly accessModes?: readonly string[];
    readonly resources?: { readonly requests?: StringMap };
  },
  { readonly phase?: string }
>;

export type StorageClassObject = ApiObject & {
  readonly provisioner?: string;
  readonly reclaimPolicy?: string;
};

/** What the provisioner would create for a claim, without a path and a node. `undefined` for a claim of another storage. */
export function blankManifest(
  { metadata, spec = {} }: ClaimObject,
  ownClass: StorageClassObject | undefined,
): VolumeManifest | undefined {
  const { volumeName, storageClassName, accessModes, resources } = spec;
  if (ownClass === undefined ? storageClassName !== 'local-path' : ownClass.provisioner !== provisioner)
    return undefined;
  const { namespace, name, uid, annotations } = metadata;
  const type = annotations?.volumeType ?? ownClass?.metadata.annotations?.defaultVolumeType ?? 'hostPath';
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [''] }];
  const own = {
    accessModes,
    storageClassName,
    capacity: { storage: resources?.requests?.storage ?? '' },
    claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid },
    persistentVolumeReclaimPolicy: ownClass?.reclaimPolicy ?? 'Delete',
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    ...(type.toLowerCase() === 'local' ? { local: {} } : { hostPath: { type: 'DirectoryOrCreate' } }),
  };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: volumeName ?? `pvc-${uid}`, annotations: { [provisionerAnnotation]: provisioner } },
    spec: own,
  };
}

export function pathOf({ spec }: Pick<VolumeObject, 'spec'>): string | undefined {
  return (spec?.local ?? spec?.hostPath)?.path;
}

export function withPath(manifest: VolumeManifest, path: string): VolumeManifest {
  const kind = manifest.spec.local === undefined ? 'hostPath' : 'local';
  return { ...manifest, spec: { ...manifest.spec, [kind]: { ...manifest.spec[kind], path } } };
}

export function termsOf({ spec }: Pick<VolumeObject, 'spec'>): readonly NodeSelectorTerm[] {
  return spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
}

/** The one label that the provisioner writes: by default the Node's `kubernetes.io/hostname`. */
export function affinityOf(
  volume: Pick<VolumeObject, 'spec'>,
): { readonly key: string; readonly value: string } | undefined {
  const [first, ...others] = termsOf(volume).flatMap(({ matchExpressions = [] }) => matchExpressions);
  const [value, ...more] = first?.operator === 'In' ? (first.values ?? []) : [];
  return first === undefined || value === undefined || others.length + more.length > 0
    ? undefined
    : { key: first.key, value };
}

export function isOnNode(manifest: VolumeManifest, node: LabelledNode): boolean {
  return selectsNode(termsOf(manifest), node);
}

/** The Node in the annotation, which older provisioners do not write. */
export function selectedNodeOf(manifest: VolumeManifest): string | undefined {
  return manifest.metadata.annotations?.[nodeAnnotation];
}

/** `undefined` if the node lacks the label of the affinity. */
export function forNode(
  manifest: VolumeManifest,
  { name, labels }: LabelledNode,
): VolumeManifest | undefined {
  const key = affinityOf(manifest)?.key ?? '';
  const value = labels[key];
  if (value === undefined) return undefined;
  const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }];
  return {
    ...manifest,
    metadata: {
      ...manifest.metadata,
      annotations: { ...manifest.metadata.annotations, [nodeAnnotation]: name },
    },
    spec: { ...manifest.spec, nodeAffinity: { required: { nodeSelectorTerms } } },
  };
}

/** A PersistentVolume as it is now, for the node of an earlier manifest. */
export function forSameNode(current: VolumeManifest, earlier: VolumeManifest): VolumeManifest {
  const { key = '', value = '' } = affinityOf(earlier) ?? {};
  return forNode(current, { name: selectedNodeOf(earlier) ?? value, labels: { [key]: value } }) ?? earlier;
}

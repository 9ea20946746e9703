import type { ApiFact } from '../../../engine/fact.ts';
import { apiPath } from '../../../kubernetes/api-object.ts';
import type { K3sNode } from '../../facts/nodes.ts';
import { type NodeSelectorTerm, selectsNode } from '../../rules/selectors.ts';
import type { MovedVolume } from '../rules/move.ts';
import {
  isMadeByProvisioner,
  manifestOf,
  type VolumeManifest,
  type VolumeObject,
} from './volume-manifest.ts';

/** A PersistentVolume that only some nodes can mount. */
export interface PinnedVolume {
  readonly name: string;
  readonly uid: string;
  /** A move creates it again. */
  readonly createdAt?: string | undefined;
  /** `namespace/name`; empty if it was never bound. */
  readonly claim: string;
  /** `undefined` until the claim is bound. */
  readonly claimUid: string | undefined;
  /** `10Gi` */
  readonly capacity: string;
  /** Its claim was deleted. */
  readonly isReleased: boolean;
  /** It is kept only by its finalizers. */
  readonly isDeleted: boolean;
  readonly terms: readonly NodeSelectorTerm[];
  /** What must exist on its node. Absent for a volume of a driver, and for a path that the kubelet creates at its first use. */
  readonly dataPath?: string | undefined;
  /** Only if the local-path provisioner has made it. */
  readonly manifest?: VolumeManifest | undefined;
}

export interface ProvisionedVolume extends MovedVolume {
  readonly capacity: string;
  /** It has a claim, or is retained. Otherwise the provisioner is about to delete it. */
  readonly isWanted: boolean;
  readonly manifest: VolumeManifest;
}

/** `undefined` if the API does not answer. */
export const pinnedVolumes: ApiFact<readonly PinnedVolume[] | undefined> = {
  key: 'k3s:pinned-volumes',
  read: (api) => api.list({ path: apiPath('v1', 'persistentvolumes'), pick: pinnedVolumeOf }),
  unavailable: () => undefined,
  volatile: true,
};

function pinnedVolumeOf(object: VolumeObject): PinnedVolume | undefined {
  const { metadata, spec = {}, status = {} } = object;
  const { claimRef, capacity, nodeAffinity, local, hostPath } = spec;
  const isProvisioned = metadata.annotations?.['pv.kubernetes.io/provisioned-by'] !== undefined;
  const terms = nodeAffinity?.required?.nodeSelectorTerms ?? [];
  if (terms.length === 0) return undefined;
  return {
    name: metadata.name,
    uid: metadata.uid,
    createdAt: metadata.creationTimestamp,
    claim: claimRef?.namespace && claimRef.name ? `${claimRef.namespace}/${claimRef.name}` : '',
    claimUid: claimRef?.uid,
    capacity: capacity?.storage ?? '',
    isReleased: status.phase === 'Released' || status.phase === 'Failed',
    isDeleted: metadata.deletionTimestamp !== undefined,
    terms,
    dataPath: local?.path ?? (isProvisioned || hostPath?.type === 'Directory' ? hostPath?.path : undefined),
    manifest: isMadeByProvisioner(object) ? manifestOf(object) : undefined,
  };
}

export function provisionedAmong(volumes: readonly PinnedVolume[]): readonly ProvisionedVolume[] {
  return volumes.flatMap(({ name, claim, capacity, dataPath: path, isReleased, manifest }) => {
    if (path === undefined || manifest === undefined) return [];
    const isWanted = !isReleased || manifest.spec.persistentVolumeReclaimPolicy === 'Retain';
    return { name, claim: isReleased ? '' : claim, path, capacity, isWanted, manifest };
  });
}

/** The names of the nodes that can mount a volume. @param others nodes that may have no Node object */
export function nodesOfVolume(
  { terms }: PinnedVolume,
  nodes: readonly K3sNode[],
  others: Iterable<string>,
): readonly string[] {
  const labels = new Map(nodes.map(({ name, marks }) => [name, marks?.labels]));
  return [...new Set([...labels.keys(), ...others])].filter((name) =>
    selectsNode(terms, { name, labels: labels.get(name) ?? { 'kubernetes.io/hostname': name } }),
  );
}

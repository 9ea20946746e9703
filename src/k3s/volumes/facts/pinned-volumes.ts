import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath, type Metadata, type StringMap } from '../../../kubernetes/api-object.ts';
import type { K3sNode } from '../../facts/nodes.ts';
import { type NodeSelectorTerm, selectsNode } from '../../rules/selectors.ts';

/** A PersistentVolume that only some nodes can mount. */
export interface PinnedVolume {
  readonly name: string;
  readonly uid: string;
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
}

type VolumeObject = ApiObject<
  {
    readonly claimRef?: Partial<Metadata>;
    readonly capacity?: StringMap;
    readonly local?: { readonly path?: string };
    readonly hostPath?: { readonly path?: string; readonly type?: string };
    readonly nodeAffinity?: {
      readonly required?: { readonly nodeSelectorTerms?: readonly NodeSelectorTerm[] };
    };
  },
  { readonly phase?: string }
>;

/** `undefined` if the API does not answer. */
export const pinnedVolumes: ApiFact<readonly PinnedVolume[] | undefined> = {
  key: 'k3s:pinned-volumes',
  read: (api) => api.list({ path: apiPath('v1', 'persistentvolumes'), pick: pinnedVolumeOf }),
  unavailable: () => undefined,
  volatile: true,
};

function pinnedVolumeOf({ metadata, spec = {}, status = {} }: VolumeObject): PinnedVolume | undefined {
  const { claimRef, capacity, nodeAffinity, local, hostPath } = spec;
  const isProvisioned = metadata.annotations?.['pv.kubernetes.io/provisioned-by'] !== undefined;
  const terms = nodeAffinity?.required?.nodeSelectorTerms ?? [];
  if (terms.length === 0) return undefined;
  return {
    name: metadata.name,
    uid: metadata.uid,
    claim: claimRef?.namespace && claimRef.name ? `${claimRef.namespace}/${claimRef.name}` : '',
    claimUid: claimRef?.uid,
    capacity: capacity?.storage ?? '',
    isReleased: status.phase === 'Released' || status.phase === 'Failed',
    isDeleted: metadata.deletionTimestamp !== undefined,
    terms,
    dataPath: local?.path ?? (isProvisioned || hostPath?.type === 'Directory' ? hostPath?.path : undefined),
  };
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

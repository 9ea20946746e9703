import type { ApiFact } from '../../engine/fact.ts';
import { type ApiObject, apiPath, type Metadata, type StringMap } from '../../kubernetes/api-object.ts';
import type { NodeSelectorTerm } from '../rules/selectors.ts';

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
}

type VolumeObject = ApiObject<
  {
    readonly claimRef?: Partial<Metadata>;
    readonly capacity?: StringMap;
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
  const { claimRef, capacity, nodeAffinity } = spec;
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
  };
}

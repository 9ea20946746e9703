import { posix } from 'node:path';
import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import type { ProvisionedVolume } from './pinned-volumes.ts';
import { blankManifest, type ClaimObject, type StorageClassObject, withPath } from './volume-manifest.ts';

export interface Claim {
  /** `namespace/name` */
  readonly claim: string;
  /** Empty until it is bound. */
  readonly volume: string;
  /** It is bound to a PersistentVolume that does not exist. */
  readonly isLost: boolean;
  /** Set if it has no PersistentVolume, and is of the local-path provisioner. It has neither a path nor a node yet. */
  readonly blank?: ProvisionedVolume['manifest'] | undefined;
}

export const allClaims: ApiFact<readonly Claim[] | { readonly unavailable: string }> = {
  key: 'kubernetes:all-claims',
  read: async (api) => {
    const list = <Item>(version: string, kind: string): Promise<readonly Item[]> =>
      api.list({ path: apiPath(version, kind), pick: (one: ApiObject) => one as Item });
    const claims = await list<ClaimObject>('v1', 'persistentvolumeclaims');
    if (claims.length === 0) return [];
    // Afterwards, because a claim is bound only to a PersistentVolume that exists. Its phase may lag behind by 15 s.
    const [volumes, classes] = await Promise.all([
      list<ApiObject>('v1', 'persistentvolumes'),
      list<StorageClassObject>('storage.k8s.io/v1', 'storageclasses'),
    ]);
    const existing = new Set(volumes.map(({ metadata }) => metadata.name));
    return claims.map((object) => {
      const { metadata, spec: { volumeName: volume = '', storageClassName } = {} } = object;
      const ownClass = classes.find((one) => one.metadata.name === storageClassName);
      return {
        claim: `${metadata.namespace}/${metadata.name}`,
        volume,
        isLost: volume !== '' && !existing.has(volume),
        blank:
          existing.has(volume) || metadata.deletionTimestamp ? undefined : blankManifest(object, ownClass),
      };
    });
  },
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: true,
};

/**
 * The volume that the provisioner has made, or would make, for a claim that has no PersistentVolume.
 * @param directories the paths that the nodes have
 * @param parent for a new directory
 */
export function volumeOfClaim(
  { claim, blank }: Claim,
  directories: readonly string[],
  parent: string,
): ProvisionedVolume | undefined {
  if (blank === undefined) return undefined;
  const { name } = blank.metadata;
  const own = `${name}_${claim.replace('/', '_')}`;
  const path = directories.find((one) => posix.basename(one) === own) ?? posix.join(parent, own);
  const capacity = blank.spec.capacity?.storage ?? '';
  return { name, claim, path, capacity, isWanted: true, manifest: withPath(blank, path) };
}

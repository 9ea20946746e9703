import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';
import { Discovery } from '../../../kubernetes/discovery.ts';
import { listEvidence } from '../../facts/deletion-evidence.ts';
import { checkDeletion, type DeletionCheck, dataResources } from '../../facts/deletion-verdicts.ts';

/** k3s selects the objects of an add-on by this label. */
export const ownerLabel = 'objectset.rio.cattle.io/hash';

/** On an Addon: its kinds before a change. k3s forgets a kind when its last object leaves the file, even if that object stays. */
export const earlierKindsAnnotation = 'fleet.k3s/gvks';

/** Kinds that are protected before every change of a manifest. */
export const dataKinds: readonly string[] = dataResources.map(({ kind }) => kind);

/** @param name default: all */
export function addonPath(name?: string): string {
  return apiPath('k3s.cattle.io/v1', 'addons', { namespace: 'kube-system', name });
}

export interface Addon {
  readonly name: string;
  /** All that it has applied, sorted: `apps/v1, Kind=Deployment`, `/v1, Kind=Secret`. */
  readonly kinds: readonly string[];
  /** Whether `earlierKindsAnnotation` has them all. */
  readonly areKindsRecorded: boolean;
}

/** Those of the add-ons that k3s has applied. */
export async function addonsNamed(api: Api, names: readonly string[]): Promise<readonly Addon[]> {
  const all = await api.list({ path: addonPath(), pick: addonOf, onlyMetadata: true, isNeverWatched: true });
  return all.filter(({ name }) => names.includes(name));
}

function addonOf({ metadata: { name, annotations = {} } }: ApiObject): Addon {
  const kindsIn = (key: string): readonly string[] => (annotations[key] ?? '').split(';').filter(Boolean);
  const recorded = kindsIn(earlierKindsAnnotation);
  const kinds = [...new Set([...kindsIn('addon.k3s.cattle.io/gvks'), ...recorded])].sort();
  return { name, kinds, areKindsRecorded: kinds.every((kind) => recorded.includes(kind)) };
}

/**
 * Checks the deletion of all objects of these add-ons.
 * @param applied from `addonsNamed`. Of an add-on that is not among them, only `dataKinds` are found
 * @throws ApiFailure if one of their kinds cannot be listed
 */
export async function checkAddons(
  api: Api,
  names: readonly string[],
  applied: readonly Addon[],
  discovery = new Discovery(api),
): Promise<DeletionCheck> {
  const served = [...new Set(applied.flatMap(({ kinds }) => kinds))].map((text) => {
    const [, apiVersion, kind = ''] = /^\/?(.+), Kind=(.+)$/.exec(text) ?? [];
    return apiVersion === undefined ? undefined : discovery.ofKind(apiVersion, kind);
  });
  const listings = [...served, ...dataResources].map(async (discovered) => {
    const resource = await discovered;
    return resource === undefined ? [] : listEvidence(api, resource, { labelSelector: ownerLabel });
  });
  const objects = (await Promise.all(listings)).flat().filter(({ addon }) => names.includes(addon));
  return checkDeletion(api, objects, { discovery });
}

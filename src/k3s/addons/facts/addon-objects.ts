import type { ApiFact } from '../../../engine/fact.ts';
import { type ApiObject, apiPath } from '../../../kubernetes/api-object.ts';
import { addonPath } from './owned-objects.ts';

/** The add-ons in the API, and those of their objects that users often edit. */
export interface AddonObjects {
  /** The names of the Addons that k3s has applied. */
  readonly addons: readonly string[];
  readonly storageClasses: readonly { readonly name: string; readonly isDefault: boolean }[];
  /** For each ConfigMap in kube-system, the keys that were last written by another client than k3s. */
  readonly editedKeys: ReadonlyMap<string, readonly string[]>;
}

/** `undefined` if the API does not answer. */
export const addonObjects: ApiFact<AddonObjects | undefined> = {
  key: 'k3s:addon-objects',
  read: async (api) => {
    const [addons, storageClasses, configMaps] = await Promise.all([
      api.list({ path: addonPath(), pick: nameOf, onlyMetadata: true }),
      api.list({
        path: apiPath('storage.k8s.io/v1', 'storageclasses'),
        pick: storageClassOf,
        onlyMetadata: true,
      }),
      api.list({
        path: apiPath('v1', 'configmaps', { namespace: 'kube-system' }),
        pick: editsOf,
        onlyMetadata: true,
      }),
    ]);
    return { addons, storageClasses, editedKeys: new Map(configMaps) };
  },
  unavailable: () => undefined,
  volatile: true,
};

function nameOf({ metadata }: ApiObject): string {
  return metadata.name;
}

function storageClassOf({
  metadata: { name, annotations },
}: ApiObject): AddonObjects['storageClasses'][number] {
  return { name, isDefault: annotations?.['storageclass.kubernetes.io/is-default-class'] === 'true' };
}

/** The deploy controller of k3s calls itself `deploy@NODE`, and in old versions `k3s`. */
function editsOf({ metadata }: ApiObject): readonly [name: string, keys: readonly string[]] {
  const fields = (metadata.managedFields ?? [])
    .filter(({ manager = '' }) => !/^(?:deploy@|k3s)/.test(manager))
    .flatMap(({ fieldsV1 }) => Object.keys(fieldsV1?.['f:data'] ?? {}));
  return [metadata.name, fields.map((field) => field.replace(/^f:/, ''))];
}

/** Whether ServiceLB serves a Service; `undefined` if the API does not answer. */
export const isServiceLbUsed: ApiFact<boolean | undefined> = {
  key: 'k3s:servicelb-used',
  read: async (api) => {
    const path = apiPath('apps/v1', 'daemonsets', { labelSelector: 'svccontroller.k3s.cattle.io/svcname' });
    return (await api.list({ path, pick: nameOf, onlyMetadata: true })).length > 0;
  },
  unavailable: () => undefined,
  volatile: true,
};

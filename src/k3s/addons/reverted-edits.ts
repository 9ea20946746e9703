import type { Notice } from '../../engine/step.ts';
import { addonEditReverted, localPathDefaultAgain } from './error-codes.ts';
import type { AddonObjects } from './facts/addon-objects.ts';

/** Source: manifests/ of k3s. */
const packagedConfigMaps = [
  { addon: 'coredns', name: 'coredns', keys: ['Corefile'] },
  {
    addon: 'local-storage',
    name: 'local-path-config',
    keys: ['config.json', 'setup', 'teardown', 'helperPod.yaml'],
  },
] as const;

/**
 * A server applies its packaged manifests at every start, which reverts edits of their objects.
 * @param isApplied whether the server applies an add-on
 */
export function revertedEdits(
  objects: AddonObjects,
  isApplied: (addon: string) => boolean,
): readonly Notice[] {
  const configMaps = packagedConfigMaps.flatMap(({ addon, name, keys }): readonly Notice[] => {
    const edited = keys.filter((key) => objects.editedKeys.get(name)?.includes(key));
    if (edited.length === 0 || !isApplied(addon)) return [];
    return [addonEditReverted({ addon, configMap: name, keys: edited })];
  });
  return [...(isApplied('local-storage') ? defaultStorageClass(objects) : []), ...configMaps];
}

/** @see https://kubernetes.io/docs/concepts/storage/storage-classes/#default-storageclass */
function defaultStorageClass({ storageClasses }: AddonObjects): readonly Notice[] {
  const defaults = storageClasses.filter(({ isDefault }) => isDefault).map(({ name }) => name);
  // Without any class, k3s is still applying the add-on.
  if (defaults.includes('local-path') || storageClasses.length === 0) return [];
  return [localPathDefaultAgain({ defaults })];
}

import type { Notice } from '../../engine/step.ts';
import type { AddonObjects } from './facts/addon-objects.ts';

const keepLocalStorage =
  'To keep your changes, create the empty file server/manifests/local-storage.yaml.skip in the data directory of every server. k3s then no longer updates this add-on.';

/** Source: manifests/ of k3s. */
const packagedConfigMaps = [
  {
    addon: 'coredns',
    name: 'coredns',
    keys: ['Corefile'],
    fix: 'Move your changes to the ConfigMap kube-system/coredns-custom, which CoreDNS imports.',
  },
  {
    addon: 'local-storage',
    name: 'local-path-config',
    keys: ['config.json', 'setup', 'teardown', 'helperPod.yaml'],
    fix: keepLocalStorage,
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
  const configMaps = packagedConfigMaps.flatMap(({ addon, name, keys, fix }): readonly Notice[] => {
    const edited = keys.filter((key) => objects.editedKeys.get(name)?.includes(key));
    if (edited.length === 0 || !isApplied(addon)) return [];
    return [
      {
        code: 'ADDON_EDIT_REVERTED',
        message: `when k3s starts, it reverts the edits of ${edited.join(', ')} in the ConfigMap kube-system/${name}`,
        fix,
      },
    ];
  });
  return [...(isApplied('local-storage') ? defaultStorageClass(objects) : []), ...configMaps];
}

/** @see https://kubernetes.io/docs/concepts/storage/storage-classes/#default-storageclass */
function defaultStorageClass({ storageClasses }: AddonObjects): readonly Notice[] {
  const defaults = storageClasses.filter(({ isDefault }) => isDefault).map(({ name }) => name);
  // Without any class, k3s is still applying the add-on.
  if (defaults.includes('local-path') || storageClasses.length === 0) return [];
  const others =
    defaults.length === 0
      ? ''
      : `, beside ${defaults.join(', ')}: claims without a class get the one that was created last`;
  return [
    {
      code: 'DEFAULT_STORAGE_CLASS',
      message: `when k3s starts, it makes local-path a default StorageClass again${others}`,
      fix: `If no volume needs local-path, add local-storage to disable in server_config_yaml. ${keepLocalStorage}`,
    },
  ];
}

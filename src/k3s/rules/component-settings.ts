import { type SettingSources, settingValues } from './effective-setting.ts';

/** The deprecated names under which k3s also accepts the arguments of a component. */
const formerNames: Readonly<Record<string, string>> = {
  'kube-controller-manager-arg': 'kube-controller-arg',
  'kube-cloud-controller-manager-arg': 'kube-cloud-controller-arg',
};

/**
 * The flags that a component gets from `kubelet-arg`, `kube-apiserver-arg` and the like, by name. The last value of a flag counts, and a
 * flag without a value is `true`.
 */
export function componentFlags(setting: string, sources: SettingSources): ReadonlyMap<string, string> {
  const names = [formerNames[setting] ?? [], setting].flat();
  return new Map(
    names
      .flatMap((name) => settingValues(name, sources))
      .map((text): [string, string] => {
        const [, flag = '', value = 'true'] = /^-*([^=]*)(?:=([\s\S]*))?$/.exec(text) ?? [];
        return [flag, value];
      }),
  );
}

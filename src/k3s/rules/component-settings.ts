import { type SettingSources, settingValues } from './effective-setting.ts';

/** The deprecated names under which k3s also accepts the arguments of a component. */
const formerNames: Readonly<Record<string, string>> = {
  'kube-controller-manager-arg': 'kube-controller-arg',
  'kube-cloud-controller-manager-arg': 'kube-cloud-controller-arg',
};

/** One value of `kubelet-arg`, `kube-apiserver-arg` and the like. */
export interface ComponentArgument {
  /** The name of the k3s setting as it is written. */
  readonly setting: string;
  /** `max-pods=200` */
  readonly text: string;
  readonly flag: string;
  /** `true` for a flag without a value. */
  readonly value: string;
}

export function componentArguments(name: string, sources: SettingSources): readonly ComponentArgument[] {
  return [formerNames[name] ?? [], name].flat().flatMap((setting) =>
    settingValues(setting, sources).map((text) => {
      const [, flag = '', value = 'true'] = /^-*([^=]*)(?:=([\s\S]*))?$/.exec(text) ?? [];
      return { setting, text, flag, value };
    }),
  );
}

/** The flags that a component gets, by name. The last value of a flag counts. */
export function componentFlags(setting: string, sources: SettingSources): ReadonlyMap<string, string> {
  return new Map(componentArguments(setting, sources).map(({ flag, value }) => [flag, value]));
}

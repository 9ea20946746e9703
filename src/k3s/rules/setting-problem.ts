/** Why k3s or a program that it starts does not accept a value. */
export interface InvalidValue {
  /** The end of a sentence that begins with the setting and its value. */
  readonly because: string;
  readonly fix: string;
  /** False if k3s starts with the value, but probably does not behave as intended. */
  readonly isFatal: boolean;
}

/**
 * The warning for an unknown name or value, if the release is newer than fleet's tables.
 * @param expected `a k3s component`
 */
export function uncheckedValue(expected: string): InvalidValue {
  return {
    because: `could not be checked: it is not ${expected} in the releases that fleet knows, but may be in a newer one`,
    fix: 'Look it up in the release notes of k3s, or upgrade fleet.',
    isFatal: false,
  };
}

/** A setting that k3s would refuse, ignore, or misread. */
export interface SettingProblem {
  /** The flag without dashes, the key, or a word that is neither. */
  readonly name: string;
  /** As it is written, possibly with its value. Without secrets. */
  readonly setting: string;
  /** For a setting such as `kubelet-arg`: the flag or feature gate that was removed. */
  readonly argument?: string;
  readonly because: string;
  readonly fix: string;
  /** Whether the problem stops a run before any change. */
  readonly isFatal: boolean;
  /** The index of an argument, or a zero-based character offset in a file. */
  readonly at: { readonly in: 'args' | 'config' | 'registries'; readonly index: number };
  /** The invalid entry, if the setting at that position has several. Only for finding its position: it may be a secret. */
  readonly entry?: string;
  /** The name is unknown in this release, but may be valid in another one that a channel can resolve to. */
  readonly dependsOnRelease?: boolean;
  /** Earlier minor versions accept the setting. */
  readonly dependsOnMinor?: true;
}

/** The details of an error about a `SettingProblem`. */
export interface SettingDetails {
  readonly setting: string;
  readonly written: string;
  readonly argument?: string;
  readonly reason: string;
  readonly correction: string;
}

export function settingDetails({ name, setting, argument, because, fix }: SettingProblem): SettingDetails {
  return { setting: name, written: setting, argument, reason: because, correction: fix };
}

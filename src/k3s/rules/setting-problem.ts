/** Why k3s or a program that it starts does not accept a value. */
export interface InvalidValue {
  /** The end of a sentence that begins with the setting and its value. */
  readonly because: string;
  readonly fix: string;
  /** False if k3s starts with the value, but probably does not behave as intended. */
  readonly isFatal: boolean;
}

/** A setting that k3s would refuse, ignore, or misread. */
export interface SettingProblem {
  /** Without secrets. */
  readonly setting: string;
  readonly because: string;
  readonly fix: string;
  /** Whether the problem stops a run before any change. */
  readonly isFatal: boolean;
  /** The index of an argument, or a zero-based character offset in a file. */
  readonly at: { readonly in: 'args' | 'config' | 'registries'; readonly index: number };
  /** The setting's name is unknown, so it may be valid in a version newer than fleet knows. */
  readonly isName?: true;
  /** Earlier minor versions accept the setting. */
  readonly dependsOnMinor?: true;
}

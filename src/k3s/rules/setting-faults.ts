import { argumentProblems } from './argument-faults.ts';
import { configProblems } from './config-faults.ts';
import { configOf, secretKeys } from './config-text.ts';
import { readConfig, textOf } from './config-yaml.ts';
import { isKnownSetting, unknownSettings } from './known-flags.ts';
import type { Role } from './paths.ts';
import { longName, readFlags } from './read-flags.ts';
import { registriesProblems } from './registries-faults.ts';
import { wrongValue } from './setting-values.ts';
import type { K3sVersion } from './version.ts';

/** The settings of k3s on a node as the user wrote them. */
export interface WrittenForK3s {
  readonly role: Role;
  readonly args: readonly string[];
  /** The text of config.yaml. */
  readonly config: string | undefined;
  /** The text of registries.yaml. */
  readonly registries: string | undefined;
}

/** A setting that k3s would refuse, ignore, or take for something else. */
export interface SettingProblem {
  /** Without secrets. */
  readonly setting: string;
  readonly because: string;
  readonly fix: string;
  /** Whether nothing may be changed before it is corrected. */
  readonly isFatal: boolean;
  /** The index of a word of the arguments, or the place in a text in characters from 0. */
  readonly at: { readonly in: 'args' | 'config' | 'registries'; readonly index: number };
  /** Whether the release may have the setting nevertheless, if it is newer than fleet knows. */
  readonly isName?: true;
}

/** Everything that is wrong with the settings of a node for a release, at most one fault for each setting. */
export function settingProblems(written: WrittenForK3s, version: K3sVersion): readonly SettingProblem[] {
  const { role, args, config, registries } = written;
  const isKnown = (name: string): boolean => isKnownSetting(role, version, name);
  const shapes = [
    ...argumentProblems(args, isKnown).map(({ word, ...problem }) => ({
      ...problem,
      at: { in: 'args', index: word } as const,
    })),
    ...configProblems(config ?? '').map(({ offset, ...problem }) => ({
      ...problem,
      at: { in: 'config', index: offset } as const,
    })),
  ];
  const names = unknownNames(written, version);
  const before = new Set([...shapes, ...names].map(({ at }) => `${at.in} ${at.index}`));
  const values = wrongValues(written, version).filter(({ at }) => !before.has(`${at.in} ${at.index}`));
  const others = names.filter(
    ({ at }) => !shapes.some((one) => one.at.in === at.in && one.at.index === at.index),
  );
  return [
    ...shapes,
    ...others,
    ...values,
    ...registriesProblems(registries ?? '').map(({ path, offset, ...problem }) => ({
      ...problem,
      setting: path === '' ? 'the text' : path,
      at: { in: 'registries', index: offset } as const,
    })),
  ];
}

function unknownNames({ role, args, config }: WrittenForK3s, version: K3sVersion): readonly SettingProblem[] {
  const entries = readConfig(config ?? '').entries ?? [];
  return unknownSettings(role, version, configOf(config), args).map(
    ({ setting, word, isFlag, ...problem }) => ({
      ...problem,
      setting,
      isName: true,
      at: isFlag
        ? { in: 'args', index: word ?? 0 }
        : { in: 'config', index: entries.find(({ key }) => key === setting)?.at ?? 0 },
    }),
  );
}

function wrongValues(written: WrittenForK3s, version: K3sVersion): readonly SettingProblem[] {
  const { role, args, config } = written;
  const flags = readFlags(args).flags.map(({ name, value, at }) => ({
    name,
    value,
    setting: `--${name}`,
    at: { in: 'args', index: at } as const,
  }));
  const entries = (readConfig(config ?? '').entries ?? []).flatMap(({ key, value, at }) =>
    [value].flat().map((item) => ({
      name: longName(key),
      value: textOf(item),
      setting: key,
      at: { in: 'config', index: at } as const,
    })),
  );
  return [...entries, ...flags].flatMap(({ name, value, setting, at }): SettingProblem[] => {
    if (!isKnownSetting(role, version, name)) return [];
    const wrong = wrongValue(name, value, version);
    if (wrong === undefined) return [];
    const shown =
      value === '' || secretKeys.has(name) ? setting : `${setting}${at.in === 'args' ? '=' : ': '}${value}`;
    return [{ ...wrong, setting: shown, at }];
  });
}

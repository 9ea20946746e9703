import { isDeepStrictEqual } from 'node:util';
import { registriesProblems } from '../registries/rules/registries-problems.ts';
import { configOf, secretKeys } from '../rules/config-text.ts';
import { readConfig, textOf } from '../rules/config-yaml.ts';
import { isKnownSetting, unknownSettings } from '../rules/known-flags.ts';
import type { Role } from '../rules/paths.ts';
import { longName, readFlags } from '../rules/read-flags.ts';
import type { SettingProblem } from '../rules/setting-problem.ts';
import type { K3sVersion } from '../rules/version.ts';
import { argumentProblems } from './argument-problems.ts';
import { removedArguments } from './component-removals.ts';
import { configProblems } from './config-problems.ts';
import { entriesOf, invalidValue } from './setting-values.ts';

/** The settings of k3s on a node as the user wrote them. */
export interface WrittenForK3s {
  readonly role: Role;
  readonly args: readonly string[];
  /** The text of config.yaml. */
  readonly config: string | undefined;
  /** The text of registries.yaml. */
  readonly registries: string | undefined;
}

/**
 * Everything that is wrong with the settings of a node for a release. A malformed setting has only one problem.
 * @param versionName for messages, if `version` only stands for a minor version
 */
export function settingProblems(
  written: WrittenForK3s,
  version: K3sVersion,
  versionName = version.text,
): readonly SettingProblem[] {
  const { role, args, config, registries } = written;
  const isKnown = (name: string): boolean => isKnownSetting(role, version, name);
  const shapes = [...argumentProblems(args, isKnown), ...configProblems(config ?? '')];
  const names = unknownNames(written, version, versionName);
  const before = new Set([...shapes, ...names].map(({ at }) => `${at.in} ${at.index}`));
  const values = invalidValues(written, version).filter(({ at }) => !before.has(`${at.in} ${at.index}`));
  const others = names.filter(
    ({ at }) => !shapes.some((one) => one.at.in === at.in && one.at.index === at.index),
  );
  return [...shapes, ...others, ...values, ...registriesProblems(registries ?? '')];
}

function unknownNames(
  { role, args, config }: WrittenForK3s,
  version: K3sVersion,
  versionName: string,
): readonly SettingProblem[] {
  const entries = readConfig(config ?? '').entries ?? [];
  return unknownSettings(role, version, configOf(config), args, versionName).map(
    ({ setting, word, isFlag, ...problem }) => ({
      ...problem,
      setting,
      at: isFlag
        ? { in: 'args', index: word ?? 0 }
        : { in: 'config', index: entries.find(({ key }) => key === setting)?.at ?? 0 },
    }),
  );
}

function invalidValues(written: WrittenForK3s, version: K3sVersion): readonly SettingProblem[] {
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
  const all = [...entries, ...flags].flatMap((one) =>
    entriesOf(one.name, one.value).map((value) => ({ ...one, value })),
  );
  const removed = all.some(({ name }) => name.endsWith('-arg'))
    ? removedArguments(role, { args, env: new Map(), configs: [configOf(config)] }, version)
    : [];
  const isListed = (index: number): boolean =>
    [all[index - 1], all[index + 1]].some(
      (other) => other !== undefined && isDeepStrictEqual(other.at, all[index]?.at),
    );
  return all.flatMap(({ name, value, setting, at }, index): SettingProblem[] => {
    const entry = isListed(index) ? { entry: value } : {};
    if (!isKnownSetting(role, version, name)) return [];
    const invalid = invalidValue(name, value, version);
    if (invalid === undefined)
      return removed
        .filter((argument) => argument.setting === name && argument.value === value)
        .map(({ name: argument, because, fix, isFatal }) => ({
          name,
          setting,
          argument,
          because,
          fix,
          isFatal,
          at,
          ...entry,
          dependsOnMinor: true,
        }));
    const shown =
      value === '' || secretKeys.has(name) ? setting : `${setting}${at.in === 'args' ? '=' : ': '}${value}`;
    return [{ ...invalid, name, setting: shown, at, ...entry }];
  });
}

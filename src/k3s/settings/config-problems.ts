import { isDeepStrictEqual } from 'node:util';
import { isDict } from '../../core/dict.ts';
import { secretKeys } from '../rules/config-text.ts';
import { type ConfigEntry, readConfig, textOf } from '../rules/config-yaml.ts';
import { isList } from '../rules/effective-setting.ts';
import { longName } from '../rules/read-flags.ts';
import type { SettingProblem } from '../rules/setting-problem.ts';
import { typographicIn } from '../rules/typographic.ts';

/** Finds duplicate keys, and values that k3s cannot convert to arguments. */
export function configProblems(text: string): readonly SettingProblem[] {
  const entries = readConfig(text).entries ?? [];
  return entries.flatMap((entry, index) => {
    const problem = (because: string, fix: string, isFatal = true): SettingProblem[] => [
      { name: entry.key, setting: entry.key, at: { in: 'config', index: entry.at }, because, fix, isFatal },
    ];
    const lookAlike = typographicIn(entry.key);
    if (lookAlike !== undefined) return problem(`contains ${lookAlike.what}`, `Write ${lookAlike.correct}.`);
    const earlier = entries
      .slice(0, index)
      .find((one) => longName(one.key) === longName(entry.key) && !entry.isAdded);
    if (earlier !== undefined && !isDeepStrictEqual(earlier.value, entry.value)) {
      return problem(
        'is set twice, and k3s uses only the last one',
        isList(entry.key) ? `Write one list: ${entry.key}: [FIRST, SECOND].` : 'Remove one of them.',
      );
    }
    return shapeProblem(entry, problem);
  });
}

function shapeProblem(
  { key, value }: ConfigEntry,
  problem: (because: string, fix: string, isFatal?: boolean) => SettingProblem[],
): SettingProblem[] {
  const items = [value].flat();
  const mapping = items.find((item) => item !== null && typeof item === 'object');
  if (mapping !== undefined) {
    const isSecret = secretKeys.has(key);
    const pairs = Array.isArray(mapping)
      ? mapping.map(textOf)
      : Object.entries(mapping as object).map(([name, one]) => `${name}=${textOf(one)}`);
    const all = items.flatMap((item) =>
      isDict(item) ? Object.entries(item).map(([name, one]) => `${name}=${textOf(one)}`) : [textOf(item)],
    );
    return problem(
      Array.isArray(mapping) ? 'has a list inside its list' : 'has a mapping where k3s expects strings',
      isList(key) && !isSecret
        ? `Write ${key}: [${(Array.isArray(mapping) ? pairs : all).join(', ')}].`
        : 'Write a single string.',
    );
  }
  if (secretKeys.has(key) && typeof value === 'string' && /^\d(?:\.\d+)?e\+\d+$/.test(value))
    return problem('is a number without quotes, of which k3s keeps only 17 digits', 'Write it in quotes.');
  if (items.length > 1 && !isList(key))
    return problem('has several values, and k3s uses only the last one', 'Write one value.', false);
  return [];
}

import { sha256Of } from '../../ansible/facts/file.ts';
import { settingsIn } from '../../core/yaml-settings.ts';
import type { ShortDiff } from '../../engine/step.ts';

/** One setting that a run changes on a node. The fields are digests, so that the record of a rollout holds no values. */
export interface Edit {
  readonly setting: string;
  readonly from: string;
  readonly to: string;
}

/** Stands for the unknown edits in files that k3s has not read yet. */
export const filesEdit: Edit = { setting: 'files', from: '', to: '' };

/** Equal for edits that give a setting the same value, on any node. */
export function idOf({ setting, to }: Edit): string {
  return `${setting}=${to}`;
}

/** The edits in the differences that a plan shows. Comments and order do not count. */
export function editsIn(diffs: readonly ShortDiff[]): readonly Edit[] {
  return diffs.flatMap((diff) => {
    // Any other file is one setting, however long it is.
    if (diff.syntax === undefined) return editOf(diff.subject, diff.before, diff.after);
    const [before, after] = [new Map(settingsOf(diff, diff.before)), new Map(settingsOf(diff, diff.after))];
    return (
      [...new Set([...before.keys(), ...after.keys()])]
        // Both sides of a changed secret are masked.
        .filter((name) => diff.syntax === 'item' || before.get(name) !== after.get(name))
        .map((name) => editOf(name, before.get(name), after.get(name)))
    );
  });
}

export function editOf(setting: string, from: string | undefined, to: string | undefined): Edit {
  const digest = (text: string | undefined): string =>
    text === undefined ? '' : sha256Of(text).slice(0, 12);
  return { setting: digest(setting), from: digest(from), to: digest(to) };
}

type Setting = readonly [name: string, value: string];

function settingsOf({ subject, syntax }: ShortDiff, text = ''): readonly Setting[] {
  const keys = syntax === 'yaml' ? settingsIn(text) : undefined;
  if (keys !== undefined)
    return [...keys].flatMap(([key, value]) =>
      [value].flat().map((item) => settingOf(key.replace(/\+$/, ''), item, Array.isArray(value))),
    );
  return text
    .split('\n')
    .filter((line) => !/^\s*(?:#|$)/.test(line))
    .map((line) => {
      const [, flag, value = 'true'] = (syntax === 'list' && /^--?([^= ]+)(?:[= ](.*))?$/.exec(line)) || [];
      // Any flag may be repeated.
      return flag === undefined ? settingOf(subject, line.trim(), true) : settingOf(flag, value, true);
    });
}

/** Each item of a list is a setting of its own, and so is the `max-pods` in `kubelet-arg: max-pods=1`. */
function settingOf(key: string, value: string, isItem: boolean): Setting {
  return [isItem || value.includes('=') ? `${key} ${value.split('=')[0]}` : key, value];
}

import { secretSpans } from '../../../core/secrets/secret-places.ts';
import { commaParts } from '../../../core/words.ts';
import type { HostView } from '../../../engine/step.ts';
import { k3sNode } from '../../node-view/node.ts';
import { secretKeys } from '../../rules/config-text.ts';
import { textOf } from '../../rules/config-yaml.ts';
import { isList, switchValue } from '../../rules/effective-setting.ts';
import { longName, readFlags, switches } from '../../rules/read-flags.ts';
import { overlaps } from '../service-diff.ts';
import { secretsOfVariables } from '../shown-settings.ts';

/** One value of a k3s setting. */
export interface SettingItem {
  readonly name: string;
  readonly value: string;
}

export interface FlagItem extends SettingItem {
  readonly words: readonly string[];
}

export interface ConfigItem extends SettingItem {
  readonly key: string;
  /** With its YAML type. */
  readonly written: unknown;
  readonly isInList: boolean;
}

export function flagItems(args: readonly string[]): readonly FlagItem[] {
  return readFlags(args).flags.map(({ name, value, at, valueAt }) => ({
    name,
    value,
    words: args.slice(at, valueAt + 1),
  }));
}

export function configItems(config: Readonly<Record<string, unknown>>): readonly ConfigItem[] {
  return Object.entries(config).flatMap(([key, all]) =>
    [all].flat().map((written) => ({
      name: longName(key.replace(/\+$/, '')),
      value: textOf(written),
      key,
      written,
      isInList: Array.isArray(all),
    })),
  );
}

/** The values that k3s reads from an item, in one spelling. */
export function valuesOf({ name, value }: SettingItem): readonly string[] {
  if (switches.has(name)) return [switchValue(value) ?? 'false'];
  if (name.endsWith('-arg')) return [value.replace(/^-+/, '')];
  if (name === 'data-dir') return [value.replace(/(.)\/+$/, '$1')];
  return isList(name) ? commaParts(value) : [value];
}

/** Lists with one address for each IP family, to which nothing can be added. */
const addressLists = /-(?:ip|cidr)$|^cluster-dns$/;

/** Whether `items` decide all that `item` sets: the setting, or in a list its label, argument or entry. */
export function isDecidedBy(items: readonly SettingItem[], item: SettingItem): boolean {
  const keysOf = (one: SettingItem): readonly string[] =>
    isList(one.name) && !addressLists.test(one.name)
      ? valuesOf(one).map((value) => `${one.name} ${value.split('=')[0]}`)
      : [one.name];
  const decided = items.flatMap(keysOf);
  return keysOf(item).every((key) => decided.includes(key));
}

/** Whether a value is a secret by its name or form, is a secret of the inventory, or is replaced by one. */
export function isSecretItem(host: HostView, item: SettingItem): boolean {
  const { name, value } = item;
  if (secretKeys.has(name) || [`--${name}=${value}`, value].some((text) => secretSpans(text).length > 0))
    return true;
  const { role, extraArgs, config } = k3sNode(host);
  const secrets = secretsOfVariables(host, `extra_${role}_args`, `${role}_config_yaml`);
  const replacing = [...flagItems(extraArgs), ...configItems(config)].filter((one) =>
    isDecidedBy([one], item),
  );
  return [item, ...replacing].some((one) => overlaps(one.value, secrets));
}

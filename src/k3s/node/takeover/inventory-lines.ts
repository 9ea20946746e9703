import { stringify } from 'yaml';
import { isTemplate } from '../../../ansible/jinja/template-text.ts';
import { groupBy } from '../../../core/grouping.ts';
import { quote } from '../../../core/shell.ts';
import type { HostView, Notice } from '../../../engine/step.ts';
import { installedSettings } from '../../node-view/host-settings.ts';
import { k3sNode } from '../../node-view/node.ts';
import { configOf } from '../../rules/config-text.ts';
import { isList } from '../../rules/effective-setting.ts';
import type { K3sVersion } from '../../rules/version.ts';
import { settingProblems } from '../../settings/check-settings.ts';
import { settingsNotInInventory, type UnmanagedSettings } from '../error-codes.ts';
import { overlaps } from '../service-diff.ts';
import { isSecretVariable, secretsOfVariables } from '../shown-settings.ts';
import { type InstalledFiles, type LostSetting, lostSettings, shownName } from './lost-settings.ts';
import {
  type ConfigItem,
  configItems,
  type FlagItem,
  flagItems,
  isDecidedBy,
  isSecretItem,
  type SettingItem,
} from './setting-items.ts';

export type TakenOverFiles = InstalledFiles & { readonly keptConfig?: string | undefined };

/** The new value of one inventory variable. */
interface Advice {
  readonly lines: readonly string[];
  /** The names of the secrets that the lines lack. */
  readonly secrets: readonly string[];
}

/** In the inventory, these would make a wiped node create a second cluster, join a dead server or miss a rotation. */
const joinSettings: readonly string[] = ['cluster-init', 'server', 'token'];

/**
 * Warns of the unmanaged settings that the inventory would end, with the lines that keep them.
 * @param version the installed one
 */
export function takeoverNotice(
  host: HostView,
  files: TakenOverFiles,
  version: K3sVersion | undefined,
): Notice | undefined {
  const lost = reportedSettings(host, files);
  return lost.length === 0 ? undefined : settingsNotInInventory(keepingLines(host, files, lost, version));
}

export function reportedSettings(host: HostView, files: TakenOverFiles): readonly LostSetting[] {
  // Once fleet has run on an agent, its old address may be a server that was removed since.
  const followsInventory = k3sNode(host).role === 'agent' && files.keptConfig !== undefined;
  return lostSettings(host, files).filter(({ name }) => name !== 'server' || !followsInventory);
}

export function isValidItem(
  host: HostView,
  { name, value }: SettingItem,
  version: K3sVersion | undefined,
): boolean {
  const { role } = k3sNode(host);
  const written = { role, args: [`--${name}=${value}`], config: undefined, registries: undefined };
  return version === undefined || !settingProblems(written, version).some(({ isFatal }) => isFatal);
}

export function keepingLines(
  host: HostView,
  files: InstalledFiles,
  lost: readonly LostSetting[],
  version: K3sVersion | undefined,
): UnmanagedSettings {
  const isValid = (item: SettingItem): boolean => isValidItem(host, item, version);
  const secret = lost.filter(({ kind, isSecret }) => isSecret && kind !== 'variable');
  const shown = lost.filter(({ isSecret }) => !isSecret);
  const advice = [
    ...settingsAdvice(host, files, shown.filter(isValid), isValid),
    ...environmentAdvice(host, lost),
  ];
  const unique = (names: readonly string[]): readonly string[] => [...new Set(names)];
  return {
    settings: unique(lost.map(shownName)),
    paths: unique(lost.map(({ path }) => path)),
    lines: advice.flatMap(({ lines }) => lines),
    secrets: unique([...secret.map(({ name }) => name), ...advice.flatMap(({ secrets }) => secrets)]),
    invalid: unique(shown.filter((one) => !isValid(one)).map(shownName)),
  };
}

/** Each setting goes back to the place that has it now, and the inventory's conflicting values are dropped. */
function settingsAdvice(
  host: HostView,
  files: InstalledFiles,
  lost: readonly LostSetting[],
  isValid: (item: SettingItem) => boolean,
): readonly Advice[] {
  const { role, extraArgs, config } = k3sNode(host);
  const hasVariable = ({ name, lostWith }: LostSetting): boolean =>
    name === 'server' ? role === 'agent' : lostWith === 'drop-in' && isList(name);
  const inPlace = lost.filter((one) => !hasVariable(one));
  const merged = <Item extends SettingItem>(
    variable: string,
    kind: LostSetting['kind'],
    {
      installed,
      desired,
      added = [],
    }: Record<'installed' | 'desired', readonly Item[]> & { added?: readonly Item[] },
    format: Format<Item>,
  ): readonly Advice[] => {
    const isLosing = inPlace.some((one) => one.kind === kind);
    // With all items of a file in their order, k3s needs no restart.
    const kept = installed.filter((one) =>
      isLosing
        ? isValid(one) && (!joinSettings.includes(one.name) || isDecidedBy(inPlace, one))
        : desired.some(({ name, value }) => name === one.name && value === one.value),
    );
    const needsChange = isLosing || added.length > 0 || desired.some((one) => isDecidedBy(lost, one));
    if (!needsChange || isSecretVariable(host, variable)) return [];
    const others = desired.filter((one) => !isDecidedBy([...kept, ...lost], one));
    return [adviceFor(variable, [...kept, ...added, ...others], (one) => isSecretItem(host, one), format)];
  };
  // Only a flag takes precedence over fleet's drop-in.
  const overridden = inPlace.filter(({ lostWith }) => lostWith === 'drop-in');
  const flags = {
    installed: flagItems(installedSettings(files.there, files).args),
    desired: flagItems(extraArgs),
    added: flagItems(overridden.map(({ name, value }) => `--${name}=${value}`)),
  };
  const keys = { installed: configItems(configOf(files.config.text)), desired: configItems(config) };
  return [
    ...merged(`extra_${role}_args`, 'flag', flags, flagList),
    ...merged(`${role}_config_yaml`, 'key', keys, configBlock),
    { lines: variableLines(lost.filter(hasVariable)), secrets: [] },
  ];
}

/** What follows the variable's name on its line, and the lines below. */
type Format<Item> = (items: readonly Item[]) => readonly [string, ...string[]];

function adviceFor<Item extends SettingItem>(
  variable: string,
  items: readonly Item[],
  isSecret: (item: Item) => boolean,
  format: Format<Item>,
): Advice {
  const shown = items.filter((one) => !isSecret(one));
  const [head, ...lines] = shown.length === 0 ? [' ""'] : format(shown);
  return {
    lines: [`${variable}:${head}`, ...lines.map((line) => `  ${line}`)],
    secrets: items.filter(isSecret).map(({ name }) => name),
  };
}

const flagList: Format<FlagItem> = (items) => [
  '',
  ...items.map(({ words }) => `- ${literal(words.map(quote).join(' '))}`),
];

/** As a string, which reaches config.yaml with its quotes. */
const configBlock: Format<ConfigItem> = (items) => {
  const lines = groupBy(items, ({ name }) => name).flatMap((same) => {
    const [{ key, written, isInList }] = same;
    return same.length === 1 && !isInList
      ? [`${scalar(key)}: ${scalar(written)}`]
      : [`${scalar(key)}:`, ...same.map((one) => `  - ${scalar(one.written)}`)];
  });
  return [lines.some(isTemplate) ? ' !unsafe |' : ' |', ...lines];
};

/** An unmanaged variable stays unless the inventory sets it, so its value need not be shown. */
function environmentAdvice(host: HostView, lost: readonly LostSetting[]): readonly Advice[] {
  const { extraServiceEnvs, extraInstallEnvs } = k3sNode(host).settings;
  const assignments = {
    extra_service_envs: extraServiceEnvs,
    extra_install_envs: Object.entries(extraInstallEnvs).map((pair) => pair.join('=')),
  };
  return Object.entries(assignments).flatMap(([variable, all]) => {
    const items = all.map((value): SettingItem => ({ name: value.replace(/=.*/s, ''), value }));
    const others = items.filter((one) => !isDecidedBy(lost, one));
    if (others.length === items.length) return [];
    const secrets = secretsOfVariables(host, variable);
    return adviceFor(
      variable,
      others,
      (one) => overlaps(one.value, secrets) || isSecretItem(host, one),
      (shown) => [
        '',
        ...shown.map(({ name, value }) =>
          variable === 'extra_service_envs'
            ? `- ${literal(value)}`
            : `${name}: ${literal(value.slice(name.length + 1))}`,
        ),
      ],
    );
  });
}

/** For an agent's server, and for `node_ip`, `cluster_cidr` and `service_cidr`, which are named after their settings. */
function variableLines(lost: readonly LostSetting[]): readonly string[] {
  return groupBy(lost, ({ name }) => name).map((same) => {
    const [{ name, value }] = same;
    return name === 'server'
      ? `api_endpoint: ${literal(value)}`
      : `${name.replace('-', '_')}: ${literal(same.map((one) => one.value).join(','))}`;
  });
}

/** A node's text must not become a template on the control node. */
function literal(text: string): string {
  return isTemplate(text) ? `!unsafe ${JSON.stringify(text)}` : scalar(text);
}

/** One line of YAML 1.1, which both Ansible and k3s read. */
function scalar(value: unknown): string {
  const text = stringify(value, { version: '1.1', lineWidth: 0 }).trimEnd();
  return text.includes('\n') ? JSON.stringify(value) : text;
}

import { MASK } from '../../../core/secrets/secret-places.ts';
import { dangerSubject, type KnownDanger } from '../../../engine/danger.ts';
import { type ImpactCheck, impactCheck } from '../../../engine/impact.ts';
import type { HostView } from '../../../engine/step.ts';
import type { Installation } from '../../facts/installation.ts';
import { configPartsFolder } from '../../facts/kept.ts';
import { isWritten } from '../../facts/written-files.ts';
import { writtenNetwork } from '../../network/addresses.ts';
import { agentJoinUrl } from '../../network/join-url.ts';
import {
  askConfigFiles,
  type ConfigFiles,
  desiredSettings,
  installedSettings,
} from '../../node-view/host-settings.ts';
import { k3sNode } from '../../node-view/node.ts';
import type { K3sNodeView } from '../../node-view/node-view.ts';
import { askInstallation } from '../../node-view/queries.ts';
import { replacedComponents, writtenSettings } from '../../node-view/written-settings.ts';
import { configOf } from '../../rules/config-text.ts';
import {
  effectiveSetting,
  isList,
  isSet,
  type SettingSources,
  settingsIn,
  settingValues,
} from '../../rules/effective-setting.ts';
import { configPath, fleetConfigPath, nodeNamePath } from '../../rules/paths.ts';
import { switches } from '../../rules/read-flags.ts';
import { hasUnmanagedUnit, unmanagedVariables } from '../install-environment.ts';
import { isSecretVariable } from '../shown-settings.ts';
import { configItems, flagItems, isSecretItem, type SettingItem, valuesOf } from './setting-items.ts';

export interface InstalledFiles extends ConfigFiles {
  readonly there: Installation;
}

/** A setting on a host that fleet has no record of writing. */
interface UnmanagedSetting extends SettingItem {
  /** `flag`, `key`, `variable`: fleet rewrites its place. `untouched`: it stays, but another value can take precedence. */
  readonly kind: 'flag' | 'key' | 'variable' | 'untouched';
  readonly path: string;
}

export interface LostSetting extends UnmanagedSetting {
  /** The file whose change ends it. */
  readonly lostWith: 'service' | 'config' | 'drop-in';
  readonly isSecret: boolean;
}

/** The unmanaged settings that k3s uses now, and would not use with the inventory. */
export function lostSettings(
  host: HostView,
  files: InstalledFiles,
  node = k3sNode(host),
): readonly LostSetting[] {
  const { there } = files;
  if (there.args === undefined) return [];
  const before = installedSettings(there, files);
  const desired = desiredSettings(node, files, there);
  const kept = [...unmanagedVariables(there)];
  const after = { ...desired, env: new Map([...kept, ...desired.env]) };
  const { env } = writtenSettings(node);
  // `isSuppliedByFleet` compares the address that fleet writes there.
  if (node.role === 'agent' && !env.has('K3S_URL')) after.env.delete('K3S_URL');
  const settings = unmanagedSettings(node, files, before)
    .filter(
      (one) => isInEffect(one, before) && !isInEffect(one, after) && !isSuppliedByFleet(host, one, before),
    )
    .map((one): LostSetting => {
      // An earlier value of an encrypted variable is as secret as the present one.
      const variable = one.kind === 'flag' ? `extra_${node.role}_args` : `${node.role}_config_yaml`;
      const isSecret = isSecretItem(host, one) || isSecretVariable(host, variable);
      return { ...one, lostWith: causeOf(node, one), isSecret };
    });
  const variables = kept
    .filter(([name, value]) => name !== 'K3S_TOKEN' && (env.get(name) ?? value) !== value)
    .map(
      ([name, value]): LostSetting => ({
        name,
        value,
        kind: 'variable',
        path: there.envPath,
        lostWith: 'service',
        isSecret: true,
      }),
    );
  return [...settings, ...variables];
}

function unmanagedSettings(
  node: K3sNodeView,
  { there, config, parts, written }: InstalledFiles,
  before: SettingSources,
): readonly UnmanagedSetting[] {
  const inFile = (
    path: string,
    kind: UnmanagedSetting['kind'],
    items: readonly SettingItem[],
  ): readonly UnmanagedSetting[] => items.map(({ name, value }) => ({ name, value, kind, path }));
  const isUnmanaged = hasUnmanagedUnit(there);
  const { env } = writtenSettings(node);
  const variables = [...unmanagedVariables(there)].filter(
    ([name]) => !env.has(name) && (name !== 'K3S_URL' || isUnmanaged),
  );
  const main = isWritten(written, configPath, config.sha256) ? {} : configOf(config.text);
  return [
    ...inFile(there.unitPath ?? '', 'flag', isUnmanaged ? flagItems(before.args) : []),
    ...inFile(there.envPath, 'untouched', settingsIn(new Map(variables))),
    ...inFile(configPath, node.configText?.trim() ? 'key' : 'untouched', configItems(main)),
    ...parts
      .flatMap(({ name, text }) =>
        inFile(`${configPartsFolder}/${name}`, 'untouched', configItems(configOf(text))),
      )
      .filter(({ path }) => path !== fleetConfigPath && path !== nodeNamePath),
  ];
}

function isInEffect(item: SettingItem, sources: SettingSources): boolean {
  const { name } = item;
  const values = isList(name) ? settingValues(name, sources) : [effectiveSetting(name, sources) ?? []].flat();
  const effective = values.flatMap((value) => valuesOf({ name, value }));
  return valuesOf(item).every((value) => effective.includes(value));
}

/** Whether fleet gives k3s the same in another way, or k3s needs it only at its first start. */
function isSuppliedByFleet(host: HostView, item: SettingItem, before: SettingSources): boolean {
  const node = k3sNode(host);
  const { apiEndpoint, apiVip, optTlsSan, k3sServerLocation, token } = node.settings;
  const isAmong = (values: readonly (string | undefined)[]): boolean =>
    valuesOf(item).every((value) => values.includes(value));
  // Source: `shouldBootstrapLoad` in pkg/cluster of k3s.
  const joinsAtEachStart = effectiveSetting('disable-etcd', before) === 'true';
  switch (item.name) {
    case 'cluster-init':
      return true;
    case 'token':
      return !joinsAtEachStart || token !== undefined;
    case 'server':
      if (node.role === 'server') return !joinsAtEachStart;
      return (
        agentJoinUrl(node, host, writtenNetwork(node.cluster, host.fleet), item.value, undefined) ===
        item.value
      );
    case 'data-dir':
      return isAmong([k3sServerLocation]);
    case 'tls-san':
      return isAmong([apiEndpoint, ...apiVip, ...optTlsSan]);
    case 'disable':
      return isAmong(replacedComponents(node, {}));
    default:
      return false;
  }
}

function causeOf(node: K3sNodeView, { kind, name }: UnmanagedSetting): LostSetting['lostWith'] {
  if (kind === 'flag') return 'service';
  if (kind === 'key' || isSet(name, { args: [], configs: [node.config] })) return 'config';
  return name in node.own ? 'drop-in' : 'service';
}

/** As its file spells it. */
export function shownName({ kind, name }: LostSetting): string {
  return kind === 'flag' ? `--${name}` : name;
}

function dangerOf(lost: LostSetting): KnownDanger {
  const { kind, name, path, isSecret } = lost;
  const value = isSecret ? MASK : lost.value;
  const isBare = switches.has(name) && lost.value === 'true';
  const what = {
    flag: `remove --${name}${isBare ? '' : `=${value}`} from the k3s service`,
    key: `remove "${name}: ${value}" from ${path}`,
    variable: `replace the value of ${name} in ${path}`,
    untouched: `override "${name}: ${value}" of ${path}`,
  }[kind];
  return { kind: 'removes', subject: dangerSubject('k3s-setting', kind, name, value), what };
}

/**
 * Announces the unmanaged settings that end with the change of one file.
 * @param node may have all keys of fleet's drop-in as `own`
 */
export function lostSettingsCheck(
  host: HostView,
  file: LostSetting['lostWith'],
  node = k3sNode(host),
): ImpactCheck {
  return impactCheck({ there: askInstallation(node), ...askConfigFiles() }, (files: InstalledFiles) => ({
    dangers: lostSettings(host, files, node)
      .filter(({ lostWith }) => lostWith === file)
      .map(dangerOf),
  }));
}

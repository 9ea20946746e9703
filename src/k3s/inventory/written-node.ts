import { ifReadable } from '../../core/or-else.ts';
import { splitWords } from '../../core/words.ts';
import type { Host } from '../../engine/fleet.ts';
import { SettingValues } from '../../engine/hosts/setting-values.ts';
import { configOf } from '../rules/config-text.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import type { Role } from '../rules/paths.ts';
import { splitAssignment } from '../systemd/env-file.ts';
import { settingOf } from './variables.ts';

/** A node with its k3s settings from the inventory. Invalid variables count as unset. */
export interface WrittenNode {
  readonly host: Host;
  readonly role: Role;
  readonly values: SettingValues;
  readonly config: Readonly<Record<string, unknown>>;
  readonly args: readonly string[];
}

export function writtenNode(host: Host, role: Role): WrittenNode {
  const values = new SettingValues(host);
  const args = ifReadable(() => values.args(`extra_${role}_args`)) ?? '';
  return {
    host,
    role,
    values,
    config: configOf(ifReadable(() => settingOf(host, `${role}_config_yaml`))),
    args: splitWords(args, 'sh') ?? [],
  };
}

/** Flags, config file and environment. */
export function sourcesOf({ host, config, args }: WrittenNode): SettingSources {
  const service = ifReadable(() => settingOf(host, 'extra_service_envs')) ?? [];
  const env = new Map([
    ...Object.entries(ifReadable(() => settingOf(host, 'extra_install_envs')) ?? {}),
    ...service.map(splitAssignment).filter((pair) => pair !== undefined),
  ]);
  return { args, env, configs: [config] };
}

/** The node's `node-ip`, or else its `node_ip`: addresses separated by commas. */
export function nodeIpOf(node: WrittenNode): string | undefined {
  return effectiveSetting('node-ip', sourcesOf(node)) ?? ifReadable(() => settingOf(node.host, 'node_ip'));
}

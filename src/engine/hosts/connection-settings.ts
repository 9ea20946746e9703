import type { ConnectionSettings } from '../../ssh/read-settings.ts';
import type { Host } from '../fleet.ts';
import { SettingValues } from './setting-values.ts';

/** Settings with several names, highest precedence first. Ansible uses the last one in its own list that is set. */
const NAMES: Readonly<Record<string, readonly string[]>> = {
  ansible_host: ['ansible_ssh_host', 'ansible_host'],
  ansible_port: ['ansible_ssh_port', 'ansible_port'],
  ansible_user: ['ansible_ssh_user', 'ansible_user'],
  ansible_password: ['ansible_ssh_password', 'ansible_ssh_pass', 'ansible_password'],
  ansible_ssh_private_key_file: ['ansible_ssh_private_key_file', 'ansible_private_key_file'],
  ansible_become_password: ['ansible_become_pass', 'ansible_become_password'],
  ansible_ssh_host_key_checking: [
    'ansible_ssh_host_key_checking',
    'ansible_host_key_checking',
    'host_key_checking',
  ],
  ansible_ssh_timeout: ['ansible_ssh_timeout', 'ansible_timeout'],
  fleet_ssh_transport: ['fleet_ssh_transport', 'ssh_transport'],
};
const TEXTS = [
  'ansible_user',
  'ansible_connection',
  'ansible_ssh_private_key_file',
  'ansible_become_method',
  'ansible_become_user',
  'ansible_ssh_args',
  'ansible_ssh_common_args',
  'ansible_ssh_extra_args',
  'ansible_ssh_host_key_checking',
];
const SECRETS = ['ansible_password', 'ansible_become_password'];

/**
 * The connection settings of a host from the inventory, with one name for each setting.
 * @param only the settings to read
 * @throws FleetError if a variable has the wrong type or its template fails
 */
export function connectionSettingsOf(host: Pick<Host, 'name' | 'vars'>, only?: RegExp): ConnectionSettings {
  const values = new SettingValues(host as Host);
  const settings: Record<string, unknown> = { name: host.name };
  const take = (setting: string, read: (name: string) => unknown): void => {
    if (only?.test(setting) === false) return;
    for (const name of NAMES[setting] ?? [setting]) {
      // `ansible_host` always exists in templates, but may have no value.
      const value = host.vars.has(name) ? read(name) : undefined;
      if (value === undefined) continue;
      settings[setting] = value;
      return;
    }
  };
  take('ansible_host', (name) => values.text(name));
  const { login, address } = loginAndAddress(String(settings.ansible_host ?? host.name));
  if (address !== host.name) settings.ansible_host = address;
  if (login !== undefined) settings.ansible_user = login;
  for (const setting of TEXTS) take(setting, (name) => values.text(name));
  for (const setting of SECRETS) take(setting, (name) => values.secret(name));
  for (const setting of ['ansible_port', 'ansible_ssh_timeout']) take(setting, (name) => values.number(name));
  take('ansible_become', (name) => values.flag(name));
  take('fleet_ssh_transport', (name) => values.choice(name, ['ssh2', 'openssh']));
  return Object.freeze(settings) as unknown as ConnectionSettings;
}

/** The settings of the implicit localhost. Those of `all` for SSH may need variables that only the other hosts have. */
export function localSettingsOf(host: Host): ConnectionSettings {
  const settings = connectionSettingsOf(host, /^ansible_(?:connection|become)/);
  return settings.ansible_connection === 'local' ? settings : connectionSettingsOf(host);
}

/** Reads an address as ssh does: `me@node1` has a login, and brackets around an IPv6 address are removed. */
export function loginAndAddress(written: string): {
  readonly login: string | undefined;
  readonly address: string;
} {
  const at = written.lastIndexOf('@');
  return {
    login: at > 0 ? written.slice(0, at) : undefined,
    address: written.slice(at + 1).replace(/^\[([0-9a-fA-F:.%]+)\]$/, '$1'),
  };
}

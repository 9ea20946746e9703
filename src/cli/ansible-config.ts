import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { AnsibleConfig, readAnsibleConfig } from '../ansible/config/config-file.ts';
import type { Problem } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import { orElse } from '../core/or-else.ts';
import type { Invocation } from './command.ts';

const configs = new Map<Invocation['console'], AnsibleConfig>();

/**
 * Ansible's configuration, read once per command. With --no-programs it is not read: an unreviewed ansible.cfg could name
 * any file as the inventory.
 */
export function ansibleConfigOf({
  settings,
  console,
}: Pick<Invocation, 'settings' | 'console'>): AnsibleConfig {
  if (settings.noPrograms) return new AnsibleConfig({}, process.cwd());
  return kept(configs, console, () =>
    readAnsibleConfig(process.env, process.cwd(), (warning) => console.warn(warning)),
  );
}

/** Settings of ansible.cfg that decide which hosts are reached and as which user, with their equivalent in fleet. */
const fleetEquivalents: Readonly<Record<string, string>> = {
  'defaults.inventory': '-i or FLEET_INVENTORY',
  'defaults.playbook_dir': '--playbook-dir or ANSIBLE_PLAYBOOK_DIR',
  'defaults.remote_user': 'ansible_user or -u',
  'defaults.remote_port': 'ansible_port',
  'defaults.private_key_file': 'ansible_ssh_private_key_file or --private-key',
  'defaults.host_key_checking': 'host_key_checking or --host-key-checking',
  'defaults.ask_pass': '-k',
  'defaults.vault_password_file': '--vault-password-file or ANSIBLE_VAULT_PASSWORD_FILE',
  'defaults.vault_identity_list': '--vault-id or ANSIBLE_VAULT_IDENTITY_LIST',
  'privilege_escalation.become': 'ansible_become',
  'privilege_escalation.become_method': 'ansible_become_method',
  'privilege_escalation.become_user': 'ansible_become_user',
  'privilege_escalation.become_ask_pass': '-K',
  'ssh_connection.ssh_args': 'ansible_ssh_args',
  'ssh_connection.ssh_common_args': 'ansible_ssh_common_args',
  'ssh_connection.ssh_extra_args': 'ansible_ssh_extra_args',
};

/**
 * Warns that fleet ignores ansible.cfg (ANSIBLE_CONFIG, or the file in the current directory) if it has such settings.
 * Its `inventory` setting counts only if no inventory was `named`.
 */
export function ignoredAnsibleConfig(
  env: Readonly<Record<string, string | undefined>>,
  folder: string,
  named: { readonly inventory: boolean },
): Problem | undefined {
  const file = resolve(folder, env.ANSIBLE_CONFIG || 'ansible.cfg');
  const text = orElse(() => readFileSync(file, 'utf8'), '');
  const settings = settingsIn(text).filter(
    ({ name }) =>
      Object.hasOwn(fleetEquivalents, name) && !(named.inventory && name === 'defaults.inventory'),
  );
  const [first] = settings;
  if (first === undefined) return undefined;
  const keyOf = (name: string): string => name.split('.')[1] ?? name;
  return {
    code: 'ANSIBLE_CFG_NOT_READ',
    message: `fleet does not read ansible.cfg, which sets ${settings.map(({ name }) => keyOf(name)).join(', ')}`,
    fix: `Use the fleet equivalents: ${settings.map(({ name }) => `for ${keyOf(name)}, ${fleetEquivalents[name]}`).join('; ')}.`,
    where: { file, line: first.line },
    blame: 'usage',
  };
}

function settingsIn(text: string): readonly { readonly name: string; readonly line: number }[] {
  let section = '';
  return text.split('\n').flatMap((written, index) => {
    const heading = /^\[([^\]]+)\]/.exec(written)?.[1];
    if (heading !== undefined) section = heading.trim();
    const key = /^([A-Za-z_]+)\s*[=:]/.exec(written)?.[1];
    return key === undefined ? [] : [{ name: `${section}.${key.toLowerCase()}`, line: index + 1 }];
  });
}

import type { AnsibleConfig, ConfigValue } from './config-file.ts';

const on = /^(?:true|yes|on|1|y|t)$/i;
const off = /^(?:false|no|off|0|n|f)$/i;

/**
 * The names are keys, and environment variables without `ANSIBLE_` in lower case. `same` matches the values with which fleet behaves
 * the same anyway.
 */
type Ignored = readonly [names: string, equivalent: string, same?: RegExp];

/** Settings that change what a run does, and that fleet never takes. Source: lib/ansible/config/base.yml of ansible-core 2.18. */
const ignored: readonly Ignored[] = [
  [
    'host_key_checking defaults.host_key_checking ssh_connection.host_key_checking',
    'host_key_checking or --host-key-checking',
    on,
  ],
  ['defaults.playbook_dir', '--playbook-dir or ANSIBLE_PLAYBOOK_DIR'],
  ['transport defaults.transport', 'ansible_connection or -c', /^(?:ssh|smart|paramiko(?:_ssh)?)$/],
  ['defaults.vault_identity_list', '--vault-id or ANSIBLE_VAULT_IDENTITY_LIST'],
  ['ask_vault_pass defaults.ask_vault_pass', '--ask-vault-pass', off],
  ['connection_password_file defaults.connection_password_file', 'ansible_password or -k'],
  ['become_password_file defaults.become_password_file', 'ansible_become_password or -K'],
  [
    'become_exe privilege_escalation.become_exe',
    'a sudo, doas or su in PATH',
    /^(?:\/usr)?(?:\/bin\/)?(?:sudo|doas|su)$/,
  ],
  [
    'become_flags privilege_escalation.become_flags',
    'the keyword environment, or settings in sudoers',
    /^(?:-[HSn]+\s*)+$/,
  ],
  ['run_tags tags.run', '--tags'],
  ['skip_tags tags.skip', '--skip-tags'],
  ['no_log defaults.no_log', 'the keyword no_log', off],
  ['task_timeout defaults.task_timeout', 'the keyword timeout', /^0$/],
  ['strategy defaults.strategy', 'the keyword strategy', /linear$/],
  ['gathering defaults.gathering', 'gather_facts: false', /^(?:implicit|smart)$/],
  ['executable defaults.executable', 'the argument executable of shell', /^(?:\/usr)?\/bin\/sh$/],
  ['error_on_missing_handler defaults.error_on_missing_handler', 'a handler for each notify', on],
  ['defaults.ansible_managed', 'the variable ansible_managed', /^Ansible managed$/],
  ['hash_behaviour defaults.hash_behaviour', 'the filter combine', /^replace$/],
  ['error_on_undefined_vars defaults.error_on_undefined_vars', 'the filter default', on],
  ['inject_fact_vars defaults.inject_facts_as_vars', 'variables that are not named like facts', on],
  ['private_role_vars defaults.private_role_vars', 'include_role, whose variables are private', off],
  ['precedence defaults.precedence', 'ansible_group_priority'],
  ['playbook_vars_root defaults.playbook_vars_root', 'vars_files', /^top$/],
  ['yaml_filename_ext defaults.yaml_valid_extensions', 'files that end in .yml, .yaml or .json'],
  [
    'transform_invalid_group_chars defaults.force_valid_group_names',
    'group names with underscores',
    /^(?:never|ignore)$/,
  ],
  [
    'inventory_ignore defaults.inventory_ignore_extensions inventory.ignore_extensions',
    '-i for each inventory file',
  ],
  [
    'inventory_ignore_regex defaults.inventory_ignore_patterns inventory.ignore_patterns',
    '-i for each inventory file',
  ],
  ['host_pattern_mismatch inventory.host_pattern_mismatch', 'an assert on groups', /^(?:warning|ignore)$/],
];

/** The ignored settings that are set, each with its equivalent in fleet. */
export function ignoredSettings(config: AnsibleConfig): readonly (readonly [ConfigValue, string])[] {
  return ignored.flatMap(([text, equivalent, same]) => {
    const names = text.split(' ');
    const value = config.value({
      variables: names.filter((name) => !name.includes('.')).map((name) => `ANSIBLE_${name.toUpperCase()}`),
      keys: names.filter((name) => name.includes('.')),
    });
    return value === undefined || same?.test(value.text) === true ? [] : [[value, equivalent] as const];
  });
}

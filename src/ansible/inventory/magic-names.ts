/** Ansible's magic variables, which only the run can set (`with`), not the inventory. */
export const MAGIC_NAMES: ReadonlySet<string> = new Set([
  'hostvars',
  'groups',
  'group_names',
  'inventory_hostname',
  'inventory_hostname_short',
  'inventory_dir',
  'inventory_file',
  'playbook_dir',
  'vars',
]);

/** The aliases of each setting, canonical name first. If one is set, Ansible defines all of them for a task. */
const SYNONYMS: readonly (readonly string[])[] = [
  ['ansible_host', 'ansible_ssh_host'],
  ['ansible_user', 'ansible_ssh_user'],
  ['ansible_port', 'ansible_ssh_port'],
  ['ansible_private_key_file', 'ansible_ssh_private_key_file'],
  ['ansible_timeout', 'ansible_ssh_timeout'],
  ['ansible_pipelining', 'ansible_ssh_pipelining'],
  ['ansible_connection'],
  ['ansible_shell_executable'],
];

export const CONNECTION_NAMES: ReadonlyMap<string, readonly string[]> = new Map(
  SYNONYMS.flatMap((names) => names.map((name) => [name, names] as const)),
);

/** Ansible's defaults. The login user and the port have none. */
export const CONNECTION_DEFAULTS: Readonly<Record<string, unknown>> = {
  ansible_connection: 'ssh',
  ansible_timeout: 10,
  ansible_pipelining: false,
  ansible_shell_executable: '/bin/sh',
};

/** Holds the settings from play keywords and flags, by canonical name. The space keeps templates from referencing it. */
export const CONNECTION_KEYWORDS = 'connection keywords';

import { type About, flag, hostKeyChecking, number, oneOf, text } from './variable-kinds.ts';

const scope = 'connection';

const option = (description: string, more: Partial<About> = {}) => text({ scope, description, ...more });
const password = (description: string) => text({ scope, secret: true, description });
const seconds = (description: string) => number({ scope, minimum: 1, example: 30, description });
const transport = (description: string, more: Partial<About> = {}) =>
  oneOf(['ssh2', 'openssh'])({ scope, description, ...more });
const hostKeys = (description: string, more: Partial<About> = {}) =>
  hostKeyChecking({ scope, description, ...more });

/** Ansible's variables for connecting to a host and becoming root there. */
export const connectionVariables = {
  ansible_host: option('The name or address to connect to; the inventory name by default.', {
    example: '192.168.1.10',
  }),
  ansible_port: number({ scope, minimum: 1, maximum: 65535, default: 22, description: 'The SSH port.' }),
  ansible_user: option('The login user.', { example: 'debian' }),
  // Only checked for nodes: other machines may need a connection that fleet does not have.
  ansible_connection: oneOf([
    'ssh',
    'openssh',
    'local',
    'smart',
    'paramiko',
    'paramiko_ssh',
    'ansible.builtin.ssh',
    'ansible.builtin.local',
    'ansible.builtin.paramiko_ssh',
  ])({
    scope: 'node',
    default: 'ssh',
    description:
      'How to reach the host: `ssh`, `local` for this machine, `openssh` for the system’s ssh program.',
  }),
  ansible_ssh_private_key_file: option('The key to log in with.', { example: '~/.ssh/id_ed25519' }),
  ansible_private_key_file: option('Another name for ansible_ssh_private_key_file.'),
  ansible_password: password('The password to log in with.'),
  ansible_ssh_pass: password('Another name for ansible_password.'),
  ansible_ssh_password: password('Another name for ansible_password.'),
  ansible_become: flag({ scope, description: 'Whether to become another user (root) after logging in.' }),
  ansible_become_method: oneOf([
    'sudo',
    'doas',
    'su',
    'ansible.builtin.sudo',
    'community.general.doas',
    'ansible.builtin.su',
  ])({ scope, description: 'How to become another user.', default: 'sudo' }),
  ansible_become_user: option('The user to become.', { default: 'root' }),
  ansible_become_password: password('The password for becoming another user.'),
  ansible_become_pass: password('Another name for ansible_become_password.'),
  ansible_ssh_args: option('Arguments for ssh that replace the defaults.'),
  ansible_ssh_common_args: option('Arguments for ssh: -J, -o ProxyCommand, -i, -p and others.', {
    example: '-J jump.example.org',
  }),
  ansible_ssh_extra_args: option('Extra arguments for ssh.'),
  ansible_ssh_host_key_checking: hostKeys('Whether the host key must be known, as for host_key_checking.'),
  ansible_host_key_checking: hostKeys('Another name for ansible_ssh_host_key_checking.'),
  host_key_checking: hostKeys(
    '`yes`: only known host keys; `accept-new`: unknown ones are added, changed ones refused; `no`: any.',
    { default: 'yes' },
  ),
  ansible_ssh_timeout: seconds('The connection timeout in seconds.'),
  ansible_timeout: seconds('Another name for ansible_ssh_timeout.'),
  ssh_transport: transport(
    '`ssh2`: only the built-in SSH client. `openssh`: the `ssh` program, which is slower, and supports more, such as GSSAPI. If it is not set, fleet tries the built-in client first, and then `ssh` if you have a certificate or a FIDO key.',
    { example: 'openssh' },
  ),
  fleet_ssh_transport: transport('Another name for ssh_transport.'),
};

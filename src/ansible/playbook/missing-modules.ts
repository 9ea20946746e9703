import { shortStepName } from './step-library.ts';

const KUBECTL = "Use 'command: k3s kubectl";

/** Common modules of Ansible that fleet does not have, with what to use instead. A key lists modules with one alternative. */
const alternatives: Readonly<Record<string, string>> = {
  add_host: 'Add the host to the inventory, which cannot change during a run.',
  group_by: 'Use `when` with a fact, or a group in the inventory.',
  async_status: 'fleet always waits for a step; use `timeout`.',
  set_stats: "Use 'set_fact' and 'debug'.",
  update_fact: "Use 'set_fact' with the filter combine.",
  validate_argument_spec: "Check the variables with 'assert'.",
  expect: "Use 'shell' with the program's own flags for unattended use.",

  git: "Use 'command: git …' with `creates`, or get_url of an archive.",
  git_config: "Use 'command: git config …'.",
  subversion: "Use 'command: svn …' with `creates`.",
  synchronize: "Use 'copy' with a folder, or 'unarchive'.",
  archive: "Use 'command: tar …' with `creates`.",
  assemble: "Use 'template' with the parts included.",
  htpasswd: "Use 'copy' with the filter password_hash, or 'command: htpasswd …'.",
  acl: "Use 'command: setfacl …'.",
  capabilities: "Use 'command: setcap …'.",
  patch: "Use 'replace', or 'command: patch …'.",
  xml: "Use 'template' or 'replace'.",
  make: "Use 'command: make …' with `chdir` and `creates`.",

  snap: "Use 'command: snap install …' with `creates`.",
  'cargo flatpak gem homebrew homebrew_cask npm pipx':
    "Run the package manager with 'command' and `creates`.",
  'openbsd_pkg pkgng pkg5 pkgin portinstall sysrc':
    'fleet manages Linux hosts: remove the tasks for other systems.',

  sysvinit: "Use 'service'.",
  pids: "Use 'command: pgrep …' with `register`.",
  shutdown: "Use 'command: shutdown -h +1'.",
  pamd: "Use 'lineinfile' or 'replace' on the file in /etc/pam.d.",
  sudoers: "Write /etc/sudoers.d/NAME with 'copy' and `validate: visudo -cf %s`.",
  kernel_blacklist: "Write /etc/modprobe.d/NAME.conf with 'copy'.",
  seboolean: "Use 'command: setsebool -P …'.",
  sefcontext: "Use 'command: semanage fcontext …'.",
  openssh_keypair: "Use 'user' with generate_ssh_key, or 'command: ssh-keygen …' with `creates`.",
  nmcli: "Use 'command: nmcli …', or write the connection file with 'template'.",
  iptables_state: "Use 'command: iptables-save' or 'command: iptables-restore FILE'.",
  wakeonlan: "Use 'command: wakeonlan …' with `delegate_to: localhost`.",
  mount_facts: "Use 'command: findmnt --json' with `register`.",
  parted: "Use 'command: parted --script …' with `creates`.",
  'lvg lvol': "Use 'command: vgcreate …' or 'command: lvcreate …' with `creates`.",
  'zfs zpool': "Use 'command: zfs …' or 'command: zpool …'.",

  k8s_cluster_info: `${KUBECTL} version', or 'k8s_info'.`,
  k8s_cp: `${KUBECTL} cp …'.`,
  k8s_drain: `${KUBECTL} drain …'; fleet reboot and fleet upgrade drain nodes themselves.`,
  k8s_exec: `${KUBECTL} exec …'.`,
  k8s_json_patch: `${KUBECTL} patch --type=json …'.`,
  k8s_log: `${KUBECTL} logs …'.`,
  k8s_scale: `${KUBECTL} scale …'.`,
  k8s_taint: `${KUBECTL} taint …'.`,
  'helm_info helm_plugin_info helm_pull helm_template': "Use 'command: helm …'.",
};

/** The modules of other products, by a word of the collection's or the module's name. */
const products: readonly (readonly [RegExp, string])[] = [
  [/^win_|\bwindows\b/, 'fleet manages Linux hosts: keep the tasks for Windows in Ansible.'],
  [/\bdocker/, "fleet has no steps for Docker: use 'command: docker …'."],
  [/\bpodman/, "fleet has no steps for Podman: use 'command: podman …'."],
  [
    /hashi_?vault|\bvault_/,
    "fleet has no steps for Vault: use 'uri' with its HTTP API, or 'command: vault …'.",
  ],
  [
    /\bsops\b/,
    'Put the SOPS file into group_vars, host_vars, vars_files or include_vars, where fleet decrypts it.',
  ],
  [
    /\b(?:postgresql|mysql|mariadb|mongodb|redis|rabbitmq)/,
    "fleet has no steps for databases: run the database's client with 'command'.",
  ],
  [
    /\b(?:openssl|x509|acme)_|\bcrypto\b/i,
    "fleet has no steps for certificates: use 'command: openssl …' with `creates`.",
  ],
  [
    /\b(?:proxmox|libvirt|virt(?:_|$)|vmware|lx[cd]_|aws\b|ec2_|azure|gcp_|google\b|hcloud|openstack|digital_?ocean|cloudflare|terraform)/,
    "fleet does not create machines or cloud resources: keep these tasks in Ansible or Terraform, or run the provider's CLI with 'command'.",
  ],
];

const byName: ReadonlyMap<string, string> = new Map(
  Object.entries(alternatives).flatMap(([names, instead]) => names.split(' ').map((name) => [name, instead])),
);

export const missingModuleNames: readonly string[] = [...byName.keys()];

/** The alternative for a name that is not known as a module, a step or a misspelt step. */
export const anyModuleAlternative =
  "fleet runs no Python modules: use 'command' or 'uri', or write a custom step (docs/custom-steps.md). 'fleet doc' lists all steps.";

/** What to use instead of a module; `undefined` for a name that may be a misspelt step. */
export function insteadOfModule(name: string): string | undefined {
  const short = shortStepName(name);
  const known = byName.get(short) ?? products.find(([pattern]) => pattern.test(name))?.[1];
  return known ?? (short.includes('.') ? anyModuleAlternative : undefined);
}

/** What to type in fleet for the commands and flags of Terraform, kubectl, Ansible, k3sup and k0sctl. Keys list words with spaces between. */
type Hints = Readonly<Record<string, string>>;

const commandHints: Hints = {
  'apply create deploy install bootstrap provision sync converge site':
    'Use `fleet up`: it creates the cluster, or updates it to match the inventory.',
  'join add add-node scale':
    'Add the host to the inventory, then run `fleet up`. `fleet remove HOST` removes a node.',
  'label taint annotate edit patch set':
    'Change the inventory, then run `fleet up`. `fleet explain` lists the variables.',
  import:
    'List the hosts of the running cluster in an inventory, then run `fleet plan`: fleet keeps no state file.',
  'destroy uninstall teardown purge': 'Use `fleet reset`: it uninstalls k3s and deletes the cluster data.',
  down: 'Use `fleet reset` to delete a cluster, `fleet stop` to stop it, or `fleet try down` for a test cluster.',
  'delete rm': 'Use `fleet remove HOST` for a node, or `fleet reset` for the whole cluster.',
  'diff preview dry-run': 'Use `fleet plan`, with --diff for the contents of files.',
  refresh:
    'Use `fleet plan` or `fleet drift`: fleet keeps no state file, and queries the hosts in every run.',
  'get describe list ls nodes top cluster-info info health state output':
    'Use `fleet status` for the cluster, or `fleet inventory` for hosts and variables.',
  'ready wait': 'Use `fleet status --wait`.',
  'drain cordon': 'Use `fleet reboot`, `fleet upgrade` or `fleet remove`, which drain nodes; or kubectl.',
  'uncordon force-unlock unlock':
    'Use `fleet repair`: it uncordons nodes and releases locks after an interrupted run.',
  rollout: 'Use `fleet restart` or `fleet upgrade`; `fleet status --wait` waits for the result.',
  update: 'Use `fleet up` to apply the inventory, or `fleet upgrade` for another k3s version.',
  'etcd-snapshot': 'Use `fleet snapshot save`.',
  undo: 'Use `fleet rollback` for an upgrade, or `fleet snapshot restore`. A node whose change fails is rolled back automatically.',
  'config get-config get-kubeconfig context login':
    'Use `fleet kubeconfig` for the kubeconfig, or `fleet inventory` for variables.',
  'node-token':
    'fleet passes the token to new nodes: add them to the inventory and run `fleet up`. `fleet rotate token` replaces it.',
  'certificate certificates': 'Use `fleet certs` for expiry dates, or `fleet rotate certs`.',
  'secrets-encrypt': 'Use `fleet rotate encryption-keys`.',
  'exec ssh shell command adhoc ansible console': 'Use `fleet run PATTERN -- COMMAND`.',
  'logs log events':
    'Use `fleet report` for the last run, or `fleet run -b server -- journalctl -u k3s` for the log of k3s.',
  'playbook ansible-playbook': 'Use `fleet play FILE`.',
  'setup gather-facts': 'Use `fleet facts` for facts, or `fleet init` and `fleet up` for a new cluster.',
  'graph hosts ansible-inventory': 'Use `fleet inventory`.',
  'lint fmt test syntax-check ansible-lint':
    'Use `fleet validate` for an inventory, or `fleet play --syntax-check FILE` for a playbook.',
  'preflight doctor check-config': 'Use `fleet check`.',
  'docs man modules providers ansible-doc api-resources':
    'Use `fleet doc` for steps, or `fleet explain` for variables and error codes.',
  'vault ansible-vault':
    'Encrypt with ansible-vault itself. fleet reads vaults: `fleet up --ask-vault-pass`.',
  'galaxy ansible-galaxy': 'Install roles with ansible-galaxy itself; `fleet play FILE` finds them.',
  'workspace workspaces': 'Choose a cluster with -i or --cluster: `fleet plan -i FILE`.',
  version: 'Use `fleet --version`; `fleet status` shows the k3s versions.',
  'sbom notices': 'Use `fleet licenses`.',
};

/** Other words for the subcommands of fleet. */
const actionSynonyms: Hints = {
  'create take backup new': 'save',
  'list show': 'ls',
  'download fetch': 'get pull',
  'rm remove': 'delete prune down',
  'destroy delete reset stop': 'down prune',
  'certificate certificates': 'certs',
  'keys secrets secrets-encrypt': 'encryption-keys',
};

const flagHints: Hints = {
  '--list-tasks': 'Use --list-steps instead.',
  '--start-at-task': 'Use --start-at instead.',
  '--syntax-check':
    'Use `fleet validate` for an inventory, or `fleet play --syntax-check FILE` for a playbook.',
  '-T': 'Use --timeout instead.',
  '--become-method': 'Write -e ansible_become_method=…',
  '--ssh-common-args': 'Write -e ansible_ssh_common_args=…',
  '--ssh-extra-args': 'Write -e ansible_ssh_extra_args=…',
  '--flush-cache': 'Leave it out: facts are gathered again in every run.',
  '-M': 'Leave it out: custom steps are loaded from steps/ next to the playbook.',
  '-auto-approve --auto-approve': 'Use --yes instead.',
  '--dry-run': 'Use `fleet plan`, or --check.',
  '-destroy --destroy': 'Use `fleet reset --check`.',
  '-detailed-exitcode --detailed-exitcode':
    'Leave it out: `fleet plan` always exits with 2 if there are changes.',
  '-out': 'Write --out.',
  '-target --target': 'Use --limit instead.',
  '-var --var -var-file --var-file': 'Use -e name=value, or -e @FILE.',
  '-parallelism --parallelism --concurrency': 'Use --forks instead.',
  '-json --json': 'Use --output json.',
  '-no-color --no-color': 'Use --color never.',
  '--config --filename --inventory-file': 'Name the inventory with -i.',
  '--context': 'Choose the cluster with -i or --cluster.',
  '--kubeconfig --local-path': 'Write -e kubeconfig=PATH.',
  '--ip --server-ip': 'Hosts are listed in the inventory: `fleet init --server HOST` writes one.',
  '--ssh-key --key-file': 'Use --private-key instead.',
  '--k3s-version --k3s-channel': 'Set k3s_version in the inventory, or use `fleet upgrade --to VERSION`.',
};

function lookUp(hints: Hints, word: string): string | undefined {
  return Object.entries(hints).find(([words]) => words.split(' ').includes(word))?.[1];
}

export const commandHint = (word: string): string | undefined => lookUp(commandHints, word);
export const flagHint = (flag: string): string | undefined => lookUp(flagHints, flag);
export const actionsMeantBy = (word: string): readonly string[] =>
  lookUp(actionSynonyms, word)?.split(' ') ?? [];

/** Message and fix of the codes whose texts are built at run time and cannot be read from the sources. */
export const errorTexts: Readonly<Record<string, { readonly message?: string; readonly fix?: string }>> = {
  ADDON_NOT_RUNNING: {
    message: 'k3s add-ons are not running, or are still starting.',
    fix: 'Inspect the pods that the warning names: kubectl describe pods -n kube-system POD.',
  },
  ADDRESS_TWICE: { message: 'Two hosts of the inventory have the same address.' },
  API_VIP: {
    message: 'The virtual IP is not a valid address, or belongs to a node or to a cluster network.',
    fix: 'Set api_vip to a free address in the network of the servers.',
  },
  AUTH_FAILED: {
    fix: 'Run the ssh command that the error shows. With ssh_transport: ssh2, certificates and FIDO keys do not work.',
  },
  BECOME_FAILED: {
    fix: 'Run the command that the error shows as the login user on the host, and allow it there.',
  },
  CERTIFICATE_ENDS: { message: 'Certificates of a node expire within 30 days, or have expired.' },
  CHART_INVALID: { fix: 'Correct the file of the local chart that the error names.' },
  CHART_NOT_FOUND: {
    message: 'A Helm chart or its version is not in the repository.',
    fix: 'Check its name and version.',
  },
  CLUSTERS_OVERLAP: {
    fix: 'Change the address or name in one of the clusters, unless they are in separate networks.',
  },
  CLUSTER_MAY_BE_AWAY: { message: 'No reachable server has a cluster, but an unreachable one may have it.' },
  CONNECTION_SETTING_INVALID: {
    message: 'A connection variable has an invalid value.',
    fix: 'Correct the variable that the error names.',
  },
  CONNECT_RETRIED: {
    message: 'A connection was dropped and is being retried.',
    fix: 'No action is needed unless it happens often.',
  },
  DOWNLOAD_FAILED: { fix: 'Check the address, the network and HTTPS_PROXY.' },
  EXCESS_ARGUMENT: { fix: 'See `fleet help COMMAND`.' },
  FILE_ABSENT: { fix: 'Correct the path, unless fleet runs on another machine.' },
  FILE_REFUSED: { fix: 'Free some space or change the permissions, then run the same command again.' },
  HOST_KEY_ACCEPTED: { fix: 'Compare its fingerprint with the fingerprint on the host.' },
  HOST_KEY_UNCHECKED: {
    fix: 'Use --host-key-checking accept-new, which adds unknown keys and refuses changed ones.',
  },
  HOST_SKIPPED: {
    message: "A host is in the cluster's group, but is neither a server nor an agent.",
    fix: 'Add it to the server or agent group, or remove it from the cluster group.',
  },
  INVENTORY_NAME: { fix: 'Correct the name of the host or group in that line.' },
  INVENTORY_PROGRAM_ANSWER: {
    message: 'An inventory program printed something other than one JSON object of groups.',
  },
  INVENTORY_PROGRAM_FAILED: {
    message: 'An inventory program could not be run, failed or took too long.',
    fix: 'Run it with --list by hand.',
  },
  K3S_SETTING: { fix: 'Correct the setting at that position; the error lists the values that k3s accepts.' },
  LEFT_OUT: { fix: 'Make the host reachable, then run the same command again.' },
  LIMIT_MEANINGLESS: {
    message:
      'A removal, a restore or a rotation of the token, the CAs or the encryption keys cannot be limited to some hosts.',
    fix: 'Remove --limit.',
  },
  MANIFEST_FAILED: { message: 'k3s cannot apply a manifest; the error has its reason.' },
  MINOR_SKIPPED: {
    message:
      'A server would skip a minor version, or join servers that are more than one minor version older.',
    fix: 'Upgrade one minor version at a time: fleet upgrade --upgrade-path auto.',
  },
  NOTHING_CHECKED: { fix: 'Validate it where its programs may run and its vault can be opened.' },
  NOTHING_TO_TAKE_BACK: {
    message: 'No restore was interrupted, or the snapshot is already restored.',
    fix: 'Finish the restore, or restore the snapshot before-restore-….',
  },
  NO_DOCKER: {
    message: 'Docker is not installed, not running, not accessible to this user, or on another machine.',
    fix: 'Start Docker on this machine, and give your user access to it.',
  },
  NO_SNAPSHOTS: {
    message: 'The cluster uses an external datastore, which k3s cannot snapshot.',
    fix: 'Back it up with its own tools, together with server/token of any server.',
  },
  OTHER_DATASTORE: {
    message: 'A SQLite snapshot cannot be restored on a server with etcd, nor the reverse.',
    fix: 'Restore it on a single server without cluster-init, or convert the server to etcd first.',
  },
  OUTSIDE_WINDOW: {
    message: 'The next nodes must restart, but their maintenance_window is closed.',
    fix: 'Run it again within the window, or now with --now.',
  },
  OWN_DATA: {
    fix: 'To delete the data of that server, run: fleet reset --limit HOST.',
    message: 'A server runs a separate SQLite cluster, while the others form an etcd cluster.',
  },
  PLAYBOOK_FILE_MISSING: { fix: 'Check the path. The error lists the folders that were searched.' },
  PLAYBOOK_HANDLER_UNKNOWN: { fix: 'Correct the name in notify, or add the handler.' },
  PLAYBOOK_KEY_UNKNOWN: { fix: 'Correct the key; the error suggests a similar one.' },
  PLAYBOOK_ROLE_MISSING: { fix: 'Check the name of the role, or install it beside the playbook.' },
  PLAYBOOK_SETTING: {
    message:
      "An inventory of techno-tim's k3s-ansible uses a setting that fleet does not support, or handles differently.",
    fix: 'Follow the fix in the error. docs/from-k3s-ansible.md explains how fleet maps each variable.',
  },
  PLAYBOOK_START_AT_UNKNOWN: { fix: 'See --list-steps for the names of the tasks.' },
  PLAYBOOK_STEP_UNKNOWN: { fix: 'See `fleet doc` for all steps.' },
  PLAYBOOK_TASK: { fix: 'Write a task as `- name: …` with its step below.' },
  PLAYBOOK_TASKS_NOT_A_LIST: { fix: 'Begin each task with a dash.' },
  PREFLIGHT: {
    message: 'A check of `fleet check` has found a problem that does not prevent k3s from starting.',
    fix: 'See docs/reference/preflight.md.',
  },
  QUORUM_AT_RISK: {
    fix: 'Bring the unhealthy members back, or remove those that are gone for good: fleet remove HOST.',
    message:
      'Restarting or removing this server would lose the etcd quorum, because another member is not healthy.',
  },
  REFUSED: {
    message: 'A step refuses to change a host. The message says why.',
    fix: 'Follow the fix that the error shows.',
  },
  SCRIPT_UNSENDABLE: { fix: 'Report it: this is a bug in fleet.' },
  SELINUX_PACKAGES: {
    fix: 'Name repositories that have the packages with --rpm-repo, or check --selinux-url.',
  },
  SELINUX_POLICY_READ_ONLY: {
    fix: 'Install k3s-selinux with rpm-ostree or transactional-update, and reboot. The error has the command.',
  },
  SERVER_COUNT: { message: 'With this number of servers, the etcd quorum does not survive a failure.' },
  SSH_OPTION_IGNORED: {
    message: 'An ssh option has no effect on the built-in SSH client.',
    fix: 'Remove it, or use ssh_transport: openssh.',
  },
  STEP_FILE: {
    message: 'A file with custom steps cannot be loaded.',
    fix: 'Correct the line that the error names.',
  },
  STEP_UNKNOWN: { fix: 'See `fleet doc` for all steps.' },
  TWO_CLUSTERS: {
    message: 'Servers of the inventory belong to different clusters.',
    fix: 'Run fleet status, then remove or reset the servers of the unwanted cluster.',
  },
  UNFINISHED_JOB: { fix: 'Wait: fleet continues when the job has ended.' },
  UNKNOWN_ARGUMENT: { fix: 'See `fleet doc STEP` for the arguments.' },
  UNKNOWN_COMMAND: { fix: 'See `fleet help`.' },
  UNKNOWN_FLAG: { fix: 'See `fleet help COMMAND`.' },
  UNREACHABLE: {
    fix: 'Bring them back, or continue without them: fleet up --tolerate-down.',
    message: 'Hosts of the cluster cannot be reached.',
  },
  VARIABLE_TYPO: { fix: 'If you meant the suggested variable, correct the name.' },
  VARIABLE_UNKNOWN: { fix: 'See `fleet explain` for all variables.' },
  VAULT_DAMAGED: { message: 'A vault value is incomplete or was changed.' },
  VAULT_PASSWORD_SOURCE: {
    message: 'A vault password file or program cannot be used, or there is no terminal to ask on.',
    fix: 'Check --vault-id and --vault-password-file.',
  },
  K3S_VERSION_FORM: {
    fix: 'Write a version such as v1.33.4+k3s1, a minor version such as "v1.33", or a channel.',
  },
  PLAYBOOK_DUPLICATE_KEY: { message: 'A key is written twice in one mapping.' },
  PLAYBOOK_NOT_A_LIST: { message: 'A playbook must be a list of plays.' },
  PLAYBOOK_TWO_DOCUMENTS: { fix: 'Split the file, or remove the second "---".' },
  YAML_SEVERAL_DOCUMENTS: { fix: 'Remove the second "---", or split the file.' },
  YAML_SYNTAX: { fix: 'Check the indentation and the quotes of the line that the error names.' },
  YAML_VALUE: {
    fix: 'Correct the value, or put it into quotes.',
    message: 'A value cannot be read, for example because of an unknown tag.',
  },
  TOO_MANY_UNAVAILABLE: { fix: 'Repair the agents that are not Ready, or raise max_unavailable.' },
};

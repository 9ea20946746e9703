/** Message and fix of codes whose texts are put together while fleet runs, so that they cannot be read from the sources. */
export const errorTexts: Readonly<Record<string, { readonly message?: string; readonly fix?: string }>> = {
  ADDON_NOT_RUNNING: {
    message: 'Add-ons of k3s do not run, or are still starting.',
    fix: 'Look at the pods that the warning names: kubectl describe pods -n kube-system POD.',
  },
  ADDRESS_TWICE: { message: 'Two hosts of the inventory have the same address.' },
  API_VIP: {
    message: 'The virtual address of the API is none, or belongs to a node or to a network of the cluster.',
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
    message: 'A variable about the connection has a wrong value.',
    fix: 'Correct the variable that the error names.',
  },
  CONNECT_RETRIED: {
    message: 'A connection was dropped and is tried again.',
    fix: 'Nothing, unless it happens often.',
  },
  DOWNLOAD_FAILED: { fix: 'Check the address, the network and HTTPS_PROXY.' },
  EXCESS_ARGUMENT: { fix: 'See `fleet help COMMAND`.' },
  FILE_ABSENT: { fix: 'Correct the path, unless fleet runs on another machine.' },
  FILE_REFUSED: { fix: 'Free some space or change the permissions, then run the same command again.' },
  HOST_KEY_ACCEPTED: { fix: 'Compare its fingerprint with the one that the host shows.' },
  HOST_KEY_UNCHECKED: {
    fix: 'Use --host-key-checking accept-new, which adds unknown keys and refuses changed ones.',
  },
  HOST_SKIPPED: {
    message: "A host is in the cluster's group, but is neither a server nor an agent.",
    fix: 'Put it into one of these groups, or outside of the cluster.',
  },
  INVENTORY_NAME: { fix: 'Correct the name of the host or group in that line.' },
  INVENTORY_PROGRAM_ANSWER: {
    message: 'An inventory program printed something other than one JSON object of groups.',
  },
  INVENTORY_PROGRAM_FAILED: {
    message: 'An inventory program could not be run, failed or took too long.',
    fix: 'Run it with --list by hand.',
  },
  K3S_SETTING: { fix: 'Correct the word at that place; the error names what k3s takes.' },
  LEFT_OUT: { fix: 'Make the host reachable, then run the same command again.' },
  LIMIT_MEANINGLESS: {
    message:
      'A removal, a restore or a rotation of the token, the CAs or the encryption keys cannot be limited to some hosts.',
    fix: 'Leave out --limit.',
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
    message: 'Docker is missing, does not run, is closed to this user, or runs on another machine.',
    fix: 'Start Docker on this machine, and let your user use it.',
  },
  NO_SNAPSHOTS: {
    message: 'The cluster uses an external database, of which there are no snapshots.',
    fix: 'Back it up with its own tools, together with server/token of any server.',
  },
  OTHER_DATASTORE: {
    message: 'A snapshot of SQLite is to be restored on a server with etcd, or the reverse.',
    fix: 'Restore it on a single server without cluster-init, or convert the server to etcd first.',
  },
  OUTSIDE_WINDOW: {
    message: 'The next nodes must restart, and the time is outside of their maintenance_window.',
    fix: 'Run it again within the window, or now with --now.',
  },
  OWN_DATA: {
    fix: 'If the data of that server may go: fleet reset --limit HOST.',
    message: 'A server has a cluster of its own on SQLite, while the others form one on etcd.',
  },
  PLAYBOOK_FILE_MISSING: { fix: 'Check the path. The error lists the folders that were searched.' },
  PLAYBOOK_HANDLER_UNKNOWN: { fix: 'Correct the name in notify, or add the handler.' },
  PLAYBOOK_KEY_UNKNOWN: { fix: 'Correct the key; the error suggests a similar one.' },
  PLAYBOOK_ROLE_MISSING: { fix: 'Check the name of the role, or install it beside the playbook.' },
  PLAYBOOK_SETTING: {
    message:
      "An inventory of techno-tim's k3s-ansible asks for something that fleet does not do, or does otherwise.",
    fix: 'Do what the error says. docs/from-k3s-ansible.md tells what fleet makes of each variable.',
  },
  PLAYBOOK_START_AT_UNKNOWN: { fix: 'See --list-steps for the names of the tasks.' },
  PLAYBOOK_STEP_UNKNOWN: { fix: 'See `fleet doc` for all steps.' },
  PLAYBOOK_TASK: { fix: 'Write a task as `- name: …` with its step below.' },
  PLAYBOOK_TASKS_NOT_A_LIST: { fix: 'Begin each task with a dash.' },
  PREFLIGHT: {
    message: 'A check of `fleet check` has found a problem that does not keep k3s from starting.',
    fix: 'See docs/reference/preflight.md.',
  },
  QUORUM_AT_RISK: {
    fix: 'Bring the unhealthy members back, or remove those that are gone for good: fleet remove HOST.',
    message:
      'Restarting or removing this server would lose the quorum of etcd, because another member is not healthy.',
  },
  REFUSED: {
    message: 'A step refuses to change a host. The message says why.',
    fix: 'Follow the fix that the error shows.',
  },
  SCRIPT_UNSENDABLE: { fix: 'Report it: this is a defect of fleet.' },
  SELINUX_PACKAGES: {
    fix: 'Name repositories that have the packages with --rpm-repo, or check --selinux-url.',
  },
  SELINUX_POLICY_READ_ONLY: {
    fix: 'Install k3s-selinux with rpm-ostree or transactional-update, and reboot. The error has the command.',
  },
  SERVER_COUNT: { message: 'The number of servers gives no quorum that survives a failure.' },
  SSH_OPTION_IGNORED: {
    message: 'An ssh option has no effect on fleet’s own connections.',
    fix: 'Remove it, or use ssh_transport: openssh.',
  },
  STEP_FILE: {
    message: 'A file of your own steps cannot be used.',
    fix: 'Correct the line that the error names.',
  },
  STEP_UNKNOWN: { fix: 'See `fleet doc` for all steps.' },
  TWO_CLUSTERS: {
    message: 'Servers of the inventory belong to different clusters.',
    fix: 'Look at fleet status, then remove or reset the servers that are not to stay.',
  },
  UNFINISHED_JOB: { fix: 'Wait: fleet continues when the job has ended.' },
  UNKNOWN_ARGUMENT: { fix: 'See `fleet doc STEP` for the arguments.' },
  UNKNOWN_COMMAND: { fix: 'See `fleet help`.' },
  UNKNOWN_FLAG: { fix: 'See `fleet help COMMAND`.' },
  UNREACHABLE: {
    fix: 'Bring them back, or continue without them: fleet up --tolerate-down.',
    message: 'Hosts of the cluster cannot be reached.',
  },
  VARIABLE_TYPO: { fix: 'Correct the name, if the one in the message is meant.' },
  VARIABLE_UNKNOWN: { fix: 'See `fleet explain` for all variables.' },
  VAULT_DAMAGED: { message: 'A vault value is incomplete or was changed.' },
  VAULT_PASSWORD_SOURCE: {
    message: 'A vault password file or program cannot be used, or there is no terminal to ask on.',
    fix: 'Check --vault-id and --vault-password-file.',
  },
  K3S_VERSION_FORM: {
    fix: 'Write a release such as v1.33.4+k3s1, a minor version such as "v1.33", or a channel.',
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
  TOO_MANY_UNAVAILABLE: { fix: 'Bring the agents back that are not Ready, or raise max_unavailable.' },
};

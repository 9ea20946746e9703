import { exampleMinor, exampleVersion } from '../../k3s/rules/example-version.ts';

/** The meaning and the fix of codes whose texts are built at run time, or say too little without their values. */
export const writtenTexts: Readonly<Record<string, { readonly message?: string; readonly fix?: string }>> = {
  ADDON_EDIT_REVERTED: {
    fix: 'Move changes of CoreDNS to the ConfigMap coredns-custom. For other add-ons, create a .skip file beside the manifest.',
  },
  ADDON_NOT_RUNNING: {
    message: 'k3s add-ons cannot run, or no node can run CoreDNS.',
    fix: 'Inspect the pods that the warning names: kubectl describe pods -n kube-system POD.',
  },
  ADDRESS_TWICE: { message: 'Two hosts of the inventory have the same address.' },
  AIRGAP_ARCHIVE: {
    message:
      'k3s cannot use an image archive of airgap_dir: it is damaged, not an image archive, misnamed, or for another architecture. It is only a warning for a node that already has the same file.',
    fix: 'Download or save the archive again, or move the file out of airgap_dir. fleet airgap verify checks all files.',
  },
  AIRGAP_IMAGES_VERSION: {
    message: 'The k3s image archive is for a different version than k3s_version.',
  },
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
  CA_NOT_TRUSTED: {
    message: 'Custom CAs do not chain to the current root CA of the cluster.',
    fix: 'Issue the new CAs from that root, or cross-sign the new root with it: see docs/certificates.md.',
  },
  CERTIFICATE_ENDS: { message: 'Certificates of a node expire within 30 days, or have expired.' },
  CHANNEL_REFUSED: { message: 'The SSH server of a host did not start another session.' },
  CHART_INVALID: { fix: 'Correct the file of the local chart that the error names.' },
  CHART_NOT_FOUND: {
    message: 'A Helm chart or its version is not in the repository.',
    fix: 'Check its name and version.',
  },
  CHART_SETTING: { message: 'An entry of `charts` is not valid.' },
  CHECKOUT_BEHIND: {
    message:
      'The git checkout is behind the commit that was last applied, and the files of the cluster differ.',
    fix: 'Update the checkout: git pull. To go back, commit a git revert, or add --allow-older-commit.',
  },
  CHECKOUT_UNKNOWN: {
    fix: 'Install git, or fix the error that `git status` shows in the directory of the inventory.',
  },
  CLUSTERS_OVERLAP: {
    message: 'Two clusters use the same address or name.',
    fix: 'Change the address or name in one of the clusters, unless they are in separate networks.',
  },
  CLUSTER_MAY_BE_AWAY: { message: 'No reachable server has a cluster, but an unreachable one may have it.' },
  COMMAND_FAILED: { message: 'A command on a host exited with an error.' },
  CONFIG_YAML: { message: 'A variable that holds a k3s config file is not a valid one.' },
  CONNECTION_SETTING_INVALID: {
    message: 'A connection variable has an invalid value.',
    fix: 'Correct the variable that the error names.',
  },
  CONNECT_RETRIED: {
    message: 'A connection was dropped and is being retried.',
    fix: 'No action is needed unless it happens often.',
  },
  CONTEXT_TAKEN: {
    message: 'The kubeconfig has a context of this name for another cluster.',
    fix: 'Set cluster_context to another name, or delete the context if the other cluster is gone.',
  },
  DOCKER_FAILED: { message: 'A Docker command of `fleet try` failed.' },
  DOWNLOAD_FAILED: {
    message: 'A file could not be downloaded.',
    fix: 'Check the address, the network and HTTPS_PROXY.',
  },
  EXCESS_ARGUMENT: { fix: 'See `fleet help COMMAND`.' },
  FILE_ABSENT: { fix: 'Correct the path, unless fleet runs on another machine.' },
  FILE_REFUSED: { fix: 'Free some space or change the permissions, then run the same command again.' },
  GIT_BRANCH: {
    message:
      'The clone of a worker has no branch checked out, or lacks the branch of --branch; or HEAD fits several branches that have workers.',
  },
  HOST_KEY_ACCEPTED: { fix: 'Compare its fingerprint with the fingerprint on the host.' },
  HOST_KEY_UNCHECKED: {
    fix: 'Use --host-key-checking accept-new, which adds unknown keys and refuses changed ones.',
  },
  HOST_SKIPPED: {
    message: "A host is in the cluster's group, but is neither a server nor an agent.",
    fix: 'Add it to the server or agent group, or remove it from the cluster group.',
  },
  HOST_UNREACHABLE: { message: 'fleet cannot open an SSH connection to a host, or has lost it.' },
  IMAGE_NOT_FOUND: { message: 'A registry does not have a container image, or denies access to it.' },
  INI_QUOTES: {
    message: 'A quote in an INI inventory is not closed.',
    fix: 'Close the quote, or escape it with a backslash.',
  },
  INI_SECTION: {
    message: 'A section header in an INI inventory is not valid.',
    fix: 'Write [name], [name:vars] or [name:children], without spaces.',
  },
  INI_VARIABLE: {
    message: 'A variable in an INI inventory is not written as name=value.',
    fix: 'Write name=value without spaces.',
  },
  INSTALL_SCRIPT_WRONG: { message: 'The k3s install script is not the expected file.' },
  INVENTORY_GROUP_SKIPPED: {
    message: 'A key of the inventory is in the place of a group but is not a dict, so it is skipped.',
    fix: 'Move variables below "vars:" of a group, or remove the key.',
  },
  INVENTORY_GROUP_UNKNOWN: {
    message: 'An INI inventory refers to a group that no section defines.',
    fix: 'Add the section, or correct the name.',
  },
  INVENTORY_LEVEL: {
    message: 'A key such as "hosts:" or "vars:" is at the wrong level of a YAML inventory.',
    fix: 'Put it below a group, such as "all:" or "k3s_cluster:".',
  },
  INVENTORY_NAME: { fix: 'Correct the name of the host or group in that line.' },
  INVENTORY_OBJECT: {
    message: 'An inventory object that was passed to the library contains a value that is not plain data.',
  },
  INVENTORY_PLUGIN: {
    message: 'The file configures an inventory plugin of Ansible, which fleet cannot run.',
    fix: 'Write its result to a file: ansible-inventory -i FILE --list --yaml > inventory.yml',
  },
  INVENTORY_PROGRAM_ANSWER: {
    message: 'An inventory program printed something other than one JSON object of groups.',
  },
  INVENTORY_PROGRAM_FAILED: {
    message: 'An inventory program could not be run, failed or took too long.',
    fix: 'Run it with --list by hand.',
  },
  INVENTORY_RANGE: { message: 'A range of hosts in the inventory is not valid.' },
  INVENTORY_SHAPE: {
    message: 'A YAML inventory, or a group in it, does not have the expected structure.',
    fix: 'Write a dict of groups, each with "hosts:", "children:" or "vars:".',
  },
  INVENTORY_TERRAFORM: { message: 'The inventory is a file of Terraform.' },
  JOB_REFUSED: {
    fix: 'Use the same version of fleet everywhere, and check -i, --cluster and --operations of the worker.',
  },
  JUMP_REFUSED: {
    message: 'A jump host does not allow forwarding to the host.',
    fix: 'Allow forwarding on the jump host: AllowTcpForwarding and PermitOpen in its sshd_config.',
  },
  K3S_NETWORK: { message: 'The pod, service or node addresses of the cluster do not fit together.' },
  K3S_SETTING: {
    message: 'A k3s flag or config key has a name or a value that k3s does not accept.',
    fix: 'Correct the setting at that position; the error lists the values that k3s accepts.',
  },
  K3S_VERSION_FORM: {
    fix: `Write a version such as ${exampleVersion}, a minor version such as "${exampleMinor}", or a channel.`,
  },
  KEY_UNSUPPORTED: {
    message: 'The private key is on a FIDO token, which the built-in SSH client cannot use.',
    fix: 'Set ssh_transport: openssh.',
  },
  LEFT_BEHIND: { message: 'Files, devices or processes remain on a host after k3s was uninstalled.' },
  LEFT_OUT: {
    message: 'A host was skipped because it is unreachable.',
    fix: 'Make the host reachable, then run the same command again.',
  },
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
  PLAN_STALE: {
    message:
      'The hosts, the inventory or its files have changed since the plan was saved. Nothing was changed.',
  },
  PLAYBOOK_DUPLICATE_KEY: { message: 'A key is written twice in one mapping.' },
  PLAYBOOK_FILE_MISSING: { fix: 'Check the path. The error lists the folders that were searched.' },
  PLAYBOOK_HANDLER_UNKNOWN: { fix: 'Correct the name in notify, or add the handler.' },
  PLAYBOOK_KEY_UNKNOWN: { fix: 'Correct the key; the error suggests a similar one.' },
  PLAYBOOK_NOT_A_LIST: { message: 'A playbook must be a list of plays.' },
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
  PLAYBOOK_TEMPLATE: { message: 'A Jinja template in a playbook is not valid.' },
  PLAYBOOK_TWO_DOCUMENTS: { fix: 'Split the file, or remove the second "---".' },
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
  ROLLED_BACK: {
    message:
      'k3s did not become ready on a node after a change or an upgrade, so fleet restored the previous files and version there.',
    fix: 'Correct the line of the inventory that the error names, then run the same command again.',
  },
  RPM_METADATA: { message: 'The metadata of an RPM repository cannot be used.' },
  SCRIPT_UNSENDABLE: { fix: 'Report it: this is a bug in fleet.' },
  SELINUX_MISMATCH: {
    message:
      "On a node that enforces SELinux, k3s' policy is not loaded, a file has a wrong label, or k3s runs in a wrong domain.",
    fix: 'Run fleet up, which loads the policy, restores the labels and restarts k3s if that helps.',
  },
  SELINUX_PACKAGES: {
    message: 'The k3s SELinux policy or one of its dependencies is not in the RPM repositories.',
    fix: 'Name repositories that have the packages with --rpm-repo, or check --selinux-url.',
  },
  SELINUX_POLICY_NOT_LOADED: {
    message: 'SELinux is permissive and k3s-selinux is installed, but the kernel lacks one of its modules.',
  },
  SELINUX_POLICY_READ_ONLY: {
    fix: 'Install k3s-selinux with rpm-ostree or transactional-update, and reboot. The error has the command.',
  },
  SERVER_COUNT: { message: 'With this number of servers, the etcd quorum does not survive a failure.' },
  SIGN_KEY: { message: 'A key for signing or verifying a bundle is not in a supported format.' },
  SSH_OPTION_IGNORED: {
    message: 'An ssh option has no effect on the built-in SSH client.',
    fix: 'Remove it, or use ssh_transport: openssh.',
  },
  STEP_FILE: {
    message: 'A file with custom steps cannot be loaded.',
    fix: 'Correct the line that the error names.',
  },
  STEP_UNKNOWN: { fix: 'See `fleet doc` for all steps.' },
  TEMPLATE_FAILED: {
    message: 'A Jinja template failed for the values that it was given.',
    fix: 'Correct the template or the value.',
  },
  TEMPLATE_LIMIT: {
    message: 'A Jinja template needs too much time or memory.',
    fix: 'Make the template smaller.',
  },
  TEMPLATE_NEEDS_FACTS: {
    message: 'A Jinja template uses facts of a host that fleet has not connected to.',
    fix: 'Write a literal value for hosts that are not nodes of the cluster.',
  },
  TEMPLATE_NEEDS_MACHINE: {
    message:
      'A Jinja template needs a program, an environment variable or a file that --no-programs forbids.',
    fix: 'Run `fleet validate` without --no-programs where you trust the inventory.',
  },
  TEMPLATE_SYNTAX: {
    message: 'A Jinja template has a syntax error.',
    fix: 'Correct the template. In YAML, !unsafe before a value keeps its braces.',
  },
  TEMPLATE_UNDEFINED: {
    message: 'A Jinja template uses a variable that is not defined.',
    fix: 'Define it, correct the name, or write "| default(…)" after it.',
  },
  TOO_MANY_UNAVAILABLE: { fix: 'Repair the agents that are not Ready, or raise max_unavailable.' },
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
  UPLOAD_REFUSED: { message: 'A file failed its check on the host, and was not installed.' },
  VARIABLE_TYPE: { message: 'An inventory variable has a value of the wrong type.' },
  VARIABLE_TYPO: { fix: 'If you meant the suggested variable, correct the name.' },
  VARIABLE_UNKNOWN: { fix: 'See `fleet explain` for all variables.' },
  VAULT_DAMAGED: { message: 'A vault value is incomplete or was changed.' },
  VAULT_PASSWORD_SOURCE: {
    message: 'A vault password file or program cannot be used, or there is no terminal to ask on.',
    fix: 'Check --vault-id and --vault-password-file.',
  },
  WAIT_HOPELESS: {
    message:
      'A wait cannot succeed any more, for example because k3s exits at each start. The error gives the reason.',
    fix: 'Correct the cause, then run the same command again.',
  },
  WAIT_TIMED_OUT: { message: 'A condition was not met before its deadline.' },
  YAML_SEVERAL_DOCUMENTS: { fix: 'Remove the second "---", or split the file.' },
  YAML_SYNTAX: { fix: 'Check the indentation and the quotes of the line that the error names.' },
  YAML_VALUE: {
    fix: 'Correct the value, or put it into quotes.',
    message: 'A value cannot be read, for example because of an unknown tag.',
  },
};

import { exampleVersion } from '../../k3s/rules/example-version.ts';
import { diffFlag, type Flag } from '../flags.ts';
import type { CatalogueEntry } from './entry.ts';
import {
  acceptUnavailable,
  changeClusterGroups,
  changeGroups,
  confirm,
  olderCommit,
  pattern,
  readOnlyClusterGroups,
  tolerateDown,
  waveGroups,
} from './shared.ts';
import { restoreFlags } from './snapshot.ts';

const startAt = [
  { flags: '--start-at <task>', description: 'Start at the first task with this name.' },
  { flags: '--step', description: 'Ask before each step.' },
  { flags: '--list-hosts', description: 'Only list the hosts of each play.' },
  { flags: '--list-steps', description: 'Only list the steps.' },
  { flags: '--list-tags', description: 'Only list the tags.' },
] as const satisfies readonly Flag[];

const become = [
  { flags: '-b, --become', description: 'Run tasks as root unless they set a user.' },
  { flags: '--become-user <name>', description: 'Run tasks as this user instead of root.' },
] as const satisfies readonly Flag[];

const forceBootstrap = {
  flags: '--force-bootstrap',
  description:
    'Bootstrap a new cluster even if servers that may hold an existing one are unreachable, or have lost its data. Use only if it is permanently lost.',
} as const satisfies Flag;

const syntaxCheck = {
  flags: '--syntax-check',
  description:
    'Only list all errors of the playbook, its roles, includes and templates, such as modules that fleet does not have. Needs no inventory, vault password or connection.',
} as const satisfies Flag;

const now = {
  flags: '--now',
  description: 'Restart and upgrade nodes even outside their maintenance_window.',
} as const satisfies Flag;

const allowRemovedApis = {
  flags: '--allow-removed-apis',
  description:
    'Continue even if extra_manifests use APIs, or routes use features of Traefik 2, that the target version does not serve.',
} as const satisfies Flag;

const prune = {
  flags: '--prune',
  description: 'Remove cluster nodes that are missing from the inventory.',
} as const satisfies Flag;

const commentLabel = {
  flags: '--label <name>',
  description:
    'With --output markdown: a label in the first line of the comment, so that each pipeline can find and update its own comment.',
} as const satisfies Flag;

const upPermissions = [
  tolerateDown,
  now,
  prune,
  allowRemovedApis,
  acceptUnavailable,
  forceBootstrap,
  ...olderCommit,
] as const satisfies readonly Flag[];

export const clusterCommands = [
  {
    name: 'plan',
    summary: 'Show what `up` would change, and change nothing',
    details:
      'Prints a summary, with destructive and disruptive changes first; --diff adds every change with its diff. ' +
      'Exit code 0: nothing to do. 2: there are changes. 1: a host failed or the plan is refused.',
    groups: [...waveGroups, 'queue', 'changes'],
    flags: [
      {
        flags: '--out <file>',
        description: 'Also save the plan, for `fleet up FILE`. The file contains no secrets.',
        completes: 'file',
      },
      ...upPermissions,
      commentLabel,
      ...startAt,
    ],
    formats: ['markdown'],
    usual: ['inventory', 'diff', 'out', 'limit', 'extra-vars', 'all'],
    without: ['yes', 'check'],
    examples: [
      ['Show the changes, with the diff of each file', 'fleet plan --diff'],
      ['Save the plan, to apply exactly this with `fleet up lab.plan`', 'fleet plan --out lab.plan'],
    ],
  },
  {
    name: 'up',
    summary: 'Create or update the cluster to match the inventory',
    details:
      'Installs, joins, configures and upgrades k3s, touching only what differs, and ends when the nodes are Ready and cluster DNS runs. On a terminal it shows the plan and asks for confirmation; ' +
      '--yes skips the prompt. After a failure or Ctrl-C, run it again to resume. A saved plan is applied exactly, without a prompt. ' +
      'If the saved plan is stale, fleet shows the difference, changes nothing and exits with code 4.',
    arguments: [
      { name: '[plan]', description: 'A plan file from `fleet plan --out FILE`.', completes: 'file' },
    ],
    groups: [...waveGroups, 'queue'],
    flags: [...upPermissions, confirm, ...startAt],
    usual: ['inventory', 'yes', 'limit', 'diff', 'extra-vars', 'ask-become-pass', 'all', 'verbose'],
    examples: [
      ['Show the plan for ./inventory.yml, ask, and apply it', 'fleet up'],
      ['Apply another inventory without a prompt', 'fleet up -i production.yml --yes'],
    ],
  },
  {
    name: 'show',
    summary: 'Show a saved plan',
    details: 'Prints the plan as `fleet plan` did when saving it, without connecting to any host.',
    arguments: [
      { name: '<plan>', description: 'A plan file from `fleet plan --out FILE`.', completes: 'file' },
    ],
    groups: ['output'],
    flags: [diffFlag, commentLabel],
    formats: ['markdown'],
    usual: ['diff', 'output'],
    examples: [
      ['Review a saved plan, with the diff of each file', 'fleet show lab.plan --diff'],
      ['Write it as a comment for a pull request', 'fleet show lab.plan --output markdown > comment.md'],
    ],
  },
  {
    name: 'upgrade',
    summary: 'Upgrade the cluster to another k3s version',
    details:
      'Checks that every node is healthy, saves a snapshot, then upgrades the servers one at a time and after them the agents. Without --to, ' +
      'it uses k3s_version from the inventory, like `up`. Minor versions are never skipped.',
    groups: [...waveGroups, 'queue'],
    flags: [
      { flags: '--to <version>', description: 'The target version or channel. Overrides k3s_version.' },
      {
        flags: '--upgrade-path <path>',
        description:
          'How to cross several minor versions: `auto` installs the latest patch of each; or list the intermediate versions, comma-separated.',
      },
      now,
      allowRemovedApis,
      acceptUnavailable,
      ...olderCommit,
      confirm,
    ],
    usual: ['to', 'inventory', 'upgrade-path', 'check', 'yes', 'all'],
    examples: [
      ['Upgrade to an exact version', `fleet upgrade --to ${exampleVersion}`],
      [
        'Preview an upgrade across several minor versions',
        'fleet upgrade --to stable --upgrade-path auto --check',
      ],
    ],
  },
  {
    name: 'rollback',
    summary: 'Undo an upgrade: go back to the previous k3s and its data',
    details:
      'Set k3s_version back first. Stops all nodes and pods, installs that version, and restores the snapshot from before the upgrade: all ' +
      'later changes to Kubernetes objects are lost. Prompts for the cluster name, and resumes after an interruption when run again.',
    groups: changeGroups,
    flags: [
      {
        flags: '--snapshot <name>',
        description: 'Another snapshot: a name that `fleet snapshot ls` shows, or a local file.',
        completes: 'file',
      },
      ...restoreFlags,
      {
        flags: '--datastore-restored',
        description: 'Continue after you have restored the external database, as the rollback has asked.',
      },
      { flags: acceptUnavailable.flags, description: 'Only warn of workloads that do not come back.' },
      ...olderCommit,
    ],
    usual: ['inventory', 'snapshot', 'gone', 'check', 'confirm'],
    without: ['limit'],
    examples: [
      ['Show what would be lost', 'fleet rollback --check'],
      ['Go back to a snapshot of your own', 'fleet rollback --snapshot nightly-server1-1763682000'],
    ],
  },
  {
    name: 'recover',
    summary: 'Bring back a cluster whose data is still on a server',
    details:
      'For a lost etcd quorum, new addresses of servers, and servers with stale or damaged data. Continues with the newest intact data, and ' +
      'lets the other servers join again. Pods keep running. Prompts for the cluster name, and resumes after an interruption when run again.',
    groups: changeGroups,
    flags: [
      {
        flags: '--gone <host>',
        description: 'A host that is off and permanently lost; its node is removed from the cluster.',
        hosts: 'names',
      },
      {
        flags: '--from <host>',
        description: 'The server whose data continues. Default: the one with the newest data.',
      },
      confirm,
      ...olderCommit,
    ],
    usual: ['inventory', 'gone', 'from', 'check', 'confirm'],
    without: ['limit'],
    examples: [
      ['Show the source, and what would be lost', 'fleet recover --check'],
      ['Continue without two lost servers', 'fleet recover --gone server1,server2'],
    ],
  },
  {
    name: 'check',
    summary: 'Check that the hosts can run k3s (preflight checks)',
    details:
      'Runs preflight checks on every node as root: duplicate names and machine-ids, clock skew, memory, disk, cgroups, ports in use, and whether ' +
      'agents can reach the API server. Exit code 1 if a check reports an error.',
    groups: readOnlyClusterGroups,
    usual: ['inventory', 'limit', 'all', 'output'],
    examples: [
      ['Check all hosts before the first `fleet up`', 'fleet check'],
      ['Check a new agent', 'fleet check --limit agent3'],
    ],
  },
  {
    name: 'status',
    summary: 'Show the health of the running cluster',
    details:
      'Lists nodes, the API, the pod network, charts, unhealthy pods and service addresses. Exit code 0: all of these work or are only starting, as do volumes, certificates and Jobs. 1: one has failed. ' +
      'With --wait: 0 once nothing is starting either. Drift counts the steps that `fleet up` would change. ' +
      'JSON fields: `nodes`, `strangers` (cluster nodes that are not in the inventory), `api`, `charts`, `manifests`, `pods`, ' +
      '`addresses`, `errors`, `lastChange` (the last entry of `fleet history`), `missing` (the conditions that --wait would wait for), and `starting` (those that are no failure yet).',
    groups: [...readOnlyClusterGroups, 'queue'],
    flags: [
      {
        flags: '--wait',
        description:
          'Wait until nodes are ready, charts are deployed, all pods are running and load balancers have addresses. Gives up after 10 minutes, or after --timeout.',
      },
      {
        flags: '--out <file>',
        description: 'With --all: also write an HTML page of all clusters, with filters and sorting.',
        completes: 'file',
      },
    ],
    usual: ['inventory', 'wait', 'all', 'output'],
    examples: [
      ['Show nodes, charts and unhealthy pods', 'fleet status'],
      ['Wait until everything is healthy', 'fleet status --wait --timeout 30m'],
    ],
  },
  {
    name: 'drift',
    summary: 'Report new and resolved drift since the last drift check',
    details:
      'Checks the hosts like `fleet plan`, changes nothing, and compares the result with the last check, which is stored in a report file. Exit code 0: no drift. ' +
      '2: new drift. 5: only known drift. 6: some drift is gone and none is new. 1: a host failed; its known drift is kept for the next check.',
    groups: [...readOnlyClusterGroups, 'queue'],
    flags: [
      {
        flags: '--report <file>',
        description:
          'The file that stores the last check; created if missing. It contains no secrets. Default: one file per cluster in .fleet/drift.',
        completes: 'file',
      },
    ],
    formats: ['line'],
    usual: ['inventory', 'report', 'all', 'output'],
    examples: [
      ['Compare with the last check', 'fleet drift'],
      [
        'Check all clusters from cron, with one line for a chat',
        'fleet drift --all -i clusters/ --report drift.json --output line',
      ],
    ],
  },
  {
    name: 'history',
    summary: 'List the runs that have changed the cluster',
    details:
      'Shows who ran which command when, with its outcome, k3s version and git commit, oldest first. It needs one reachable server, and no API. ' +
      'With --all: the last run of each cluster. JSON fields: `entries`, and `warnings` (servers whose copy could not be read).',
    groups: readOnlyClusterGroups,
    usual: ['inventory', 'all', 'output'],
    examples: [
      ['Show who changed the cluster, and from which commit', 'fleet history'],
      ['Show the last change of each cluster', 'fleet history --all -i clusters/'],
    ],
  },
  {
    name: 'worker',
    summary: 'Take the jobs that --all hands out through a queue',
    details:
      'Start it in a git clone of the inventories, on a machine that reaches the clusters. It runs each job on a commit of its branch, with its own keys and flags. ' +
      'SIGTERM or Ctrl-C lets running actions finish, and returns their jobs to the queue.',
    groups: ['inventory', 'connection', 'queue', 'output'],
    flags: [
      {
        flags: '--branch <name>',
        description:
          'Take only commits of this branch of the remote. Default: the branch that is checked out.',
      },
      {
        flags: '--operations <list>',
        description: 'Take only these of up, upgrade, plan, status and drift, comma-separated. Default: all.',
        repeatable: true,
      },
      { flags: '--at-once <number>', description: 'Number of clusters to work on in parallel. Default: 10.' },
      tolerateDown,
    ],
    usual: ['queue', 'inventory', 'cluster', 'branch', 'operations', 'at-once'],
    without: ['queue-timeout', 'ask-pass', 'ask-become-pass', 'ask-vault-pass', 'output'],
    examples: [
      ['Work for all clusters', 'fleet worker -i clusters --queue redis://queue.example.com'],
      [
        'Only look, at the clusters with one label',
        'fleet worker -i clusters --cluster site=north --operations plan,status,drift',
      ],
    ],
  },
  {
    name: 'run',
    summary: 'Run a command, or one step, on hosts',
    arguments: [pattern],
    trailing: { name: 'command', description: 'A program and its literal arguments, or one line of shell.' },
    groups: changeGroups,
    flags: [
      { flags: '-m, --module <step>', description: 'The step to run. Default: shell.' },
      {
        flags: '-a, --args <args>',
        description: 'Arguments of the step: `name=k3s state=restarted`, or YAML.',
      },
      ...become,
    ],
    usual: ['inventory', 'become', 'module', 'args'],
    examples: [
      ['Run a command on all servers', 'fleet run server -- uptime'],
      [
        'Run one step as root on all agents',
        "fleet run -b -m service -a 'name=k3s-agent state=restarted' agent",
      ],
    ],
  },
  {
    name: 'play',
    summary: 'Run an Ansible playbook',
    arguments: [
      {
        name: '<file...>',
        description: 'The playbook; several only with --syntax-check.',
        completes: 'file',
      },
    ],
    groups: changeGroups,
    flags: [
      ...startAt,
      ...become,
      {
        flags: '--force-handlers',
        description: 'Run notified handlers on a host even if a task fails there.',
      },
      now,
      acceptUnavailable,
      ...olderCommit,
      syntaxCheck,
    ],
    usual: ['inventory', 'limit', 'check', 'diff', 'extra-vars', 'tags', 'become'],
    without: ['playbook-dir'],
    examples: [
      ['Run a playbook on the hosts of ./inventory.yml', 'fleet play harden.yml'],
      ['Show what it would change', 'fleet play harden.yml --check --diff'],
    ],
  },
  {
    name: 'kubeconfig',
    summary: 'Merge the kubeconfig of the cluster into yours',
    details:
      'The context has the name of the cluster and points to `https://api_endpoint:api_port`. Other contexts are untouched; a backup is kept. ' +
      'The file is ~/.kube/config, or the one that kubectl would change if KUBECONFIG lists several; set the inventory variable `kubeconfig` to write elsewhere.',
    groups: changeClusterGroups,
    flags: [{ flags: '--print', description: 'Print the kubeconfig instead of merging it.' }],
    usual: ['inventory', 'print', 'all'],
    examples: [
      ['Add the context of the cluster to ~/.kube/config', 'fleet kubeconfig'],
      ['Write a separate file', 'fleet kubeconfig --print > lab.yaml'],
    ],
  },
] as const satisfies readonly CatalogueEntry[];

import type { CatalogueEntry } from '../command.ts';
import { diffFlag, type Flag } from '../flags.ts';
import { all, allOfSeveral, inWaves, lookingAtSeveral, pattern, tolerateDown } from './in-several.ts';

const startAt: readonly Flag[] = [
  { flags: '--start-at <task>', description: 'Begin at the first task of this name.' },
  { flags: '--step', description: 'Ask before each step.' },
  { flags: '--list-hosts', description: 'Only list the hosts of each play.' },
  { flags: '--list-steps', description: 'Only list the steps.' },
  { flags: '--list-tags', description: 'Only list the tags.' },
];

const become: readonly Flag[] = [
  { flags: '-b, --become', description: 'Act as root if a task names no user.' },
  { flags: '--become-user <name>', description: 'Act as this user instead.' },
];

const forceBootstrap: Flag = {
  flags: '--force-bootstrap',
  description:
    'Start a new cluster although servers that may hold one do not answer. Use it only if they are gone for good.',
};

const now: Flag = {
  flags: '--now',
  description: 'Restart and upgrade nodes outside of their maintenance_window too.',
};

const allowRemovedApis: Flag = {
  flags: '--allow-removed-apis',
  description: 'Continue although extra_manifests use APIs that the release does not serve.',
};

const prune: Flag = {
  flags: '--prune',
  description: 'Remove cluster nodes that are missing from the inventory.',
};

const commentLabel: Flag = {
  flags: '--label <name>',
  description:
    'With --output markdown: a name in the first line of the comment, by which several pipelines find their own.',
};

/** Commands that build, upgrade and inspect a cluster. */
export const clusterCommands: readonly CatalogueEntry[] = [
  {
    name: 'plan',
    summary: 'Show what `up` would change, and change nothing',
    details:
      'Tells in short what happens, what is lost or interrupted first; --diff adds every change with its differences. ' +
      'Exit code 0: nothing to do. 2: there are changes. 1: a host failed or the plan is refused.',
    groups: [...inWaves, 'changes'],
    flags: [
      {
        flags: '--out <file>',
        description: 'Also save the plan, for `fleet up FILE`. It holds no secret.',
        completes: 'file',
      },
      ...startAt,
      tolerateDown,
      forceBootstrap,
      now,
      allowRemovedApis,
      prune,
      commentLabel,
    ],
    formats: ['markdown'],
    examples: [
      'fleet plan',
      'fleet plan --diff',
      'fleet plan --out lab.plan',
      'fleet plan --all -i clusters --since origin/main --output markdown > comment.md',
    ],
  },
  {
    name: 'up',
    summary: 'Build or change the cluster as the inventory says',
    details:
      'Installs, joins, configures and upgrades k3s, touching only what differs. On a terminal it shows the plan and asks first; ' +
      '--yes acts at once. After a failure or Ctrl-C, run it again to continue. With a saved plan it does not ask, and does exactly what ' +
      'the plan says: if that does not fit any more, it shows the difference, changes nothing and ends with exit code 4.',
    arguments: [
      { name: '[plan]', description: 'A file that `fleet plan --out FILE` saved.', completes: 'file' },
    ],
    groups: inWaves,
    flags: [...startAt, tolerateDown, forceBootstrap, now, allowRemovedApis, prune],
    examples: ['fleet up', 'fleet up --yes --diff', 'fleet up --limit agent3', 'fleet up lab.plan'],
  },
  {
    name: 'show',
    summary: 'Show a saved plan',
    details: 'As `fleet plan` printed it when it was saved. It asks no host.',
    arguments: [
      { name: '<plan>', description: 'A file that `fleet plan --out FILE` saved.', completes: 'file' },
    ],
    groups: ['output'],
    flags: [diffFlag, commentLabel],
    formats: ['markdown'],
    examples: ['fleet show lab.plan', 'fleet show lab.plan --output json'],
  },
  {
    name: 'upgrade',
    summary: 'Bring the cluster to another release of k3s',
    details:
      'Checks that every node is healthy, saves a snapshot, then upgrades the servers one at a time and after them the agents. Without --to, ' +
      'it uses the release of the inventory, like `up`. Minor versions are never skipped.',
    groups: inWaves,
    flags: [
      { flags: '--to <version>', description: 'The release or channel, whatever k3s_version says.' },
      {
        flags: '--upgrade-path <path>',
        description:
          'How to cross several minor versions: `auto` installs the newest release of each, or name the releases, separated by commas.',
      },
      now,
      allowRemovedApis,
    ],
    examples: ['fleet upgrade --to v1.34.1+k3s1', 'fleet upgrade --to stable --upgrade-path auto --check'],
  },
  {
    name: 'check',
    summary: 'Check the hosts for problems before k3s is installed',
    details:
      'Asks every node as root: names, machine-ids and clocks that clash, memory, disk, cgroups, ports that are taken, and whether ' +
      'agents reach the API. Errors end with exit code 1.',
    groups: lookingAtSeveral,
    examples: ['fleet check', 'fleet check --output json'],
  },
  {
    name: 'status',
    summary: 'Show nodes, drift, charts, pods that do not run, and addresses',
    details:
      'Drift is how many steps `fleet up` would change. Exit code 0: the API answers, every node is ready, and no manifest, chart or scheduled snapshot has failed. 1: there is a problem. ' +
      'With --wait: 0 if all of it is healthy. ' +
      'As JSON: `nodes`, with the same fields, `strangers`, the cluster nodes that are missing from the inventory, `api`, `charts`, `manifests`, `pods`, ' +
      '`addresses`, `errors`, and `missing`, what --wait would wait for.',
    groups: lookingAtSeveral,
    flags: [
      {
        flags: '--wait',
        description:
          'Wait until nodes are ready, charts deployed, all pods run, and load balancers have addresses: for 10 minutes, or as long as --timeout says.',
      },
      {
        flags: '--out <file>',
        description: 'With --all: also write a page of all clusters, to filter and sort in a browser.',
        completes: 'file',
      },
    ],
    examples: [
      'fleet status',
      'fleet status --output json',
      'fleet status --wait --timeout 30m',
      'fleet status --all -i clusters/ --out clusters.html',
    ],
  },
  {
    name: 'drift',
    summary: 'Tell what has come to differ from the inventory since the last look',
    details:
      'Looks like `fleet plan`, changes nothing, and compares with the last look, which it keeps in a file. Exit code 0: no drift. ' +
      '2: new drift. 5: only known drift. 6: some is gone and none is new. 1: a host failed; its known drift is kept for the next look.',
    groups: lookingAtSeveral,
    flags: [
      {
        flags: '--report <file>',
        description:
          'Where the last look is kept; it holds no secret. Made if it is not there. Default: a file of the cluster in .fleet/drift.',
        completes: 'file',
      },
    ],
    formats: ['line'],
    examples: [
      'fleet drift',
      'fleet drift --report drift.json --output line',
      'fleet drift --all -i clusters/ --report drift.json',
    ],
  },
  {
    name: 'run',
    summary: 'Run a command, or one step, on hosts',
    arguments: [pattern],
    trailing: { name: 'command', description: 'The command to run on each host.' },
    groups: all,
    flags: [
      { flags: '-m, --module <step>', description: 'The step to run. Default: shell.' },
      { flags: '-a, --args <args>', description: 'Its arguments: `name=k3s state=restarted`, or YAML.' },
      ...become,
    ],
    examples: [
      'fleet run server -- uptime',
      "fleet run -b -m service -a 'name=k3s-agent state=restarted' agent",
    ],
  },
  {
    name: 'play',
    summary: 'Run a playbook of your own',
    arguments: [{ name: '<file>', description: 'The playbook.', completes: 'file' }],
    groups: all,
    flags: [...startAt, ...become, now],
    examples: ['fleet play harden.yml', 'fleet play harden.yml --check --diff'],
  },
  {
    name: 'kubeconfig',
    summary: 'Fetch the kubeconfig and merge it into that of kubectl',
    details:
      'Named by `cluster_context`, with the server `https://api_endpoint:api_port`. Other contexts are untouched; a backup is kept. ' +
      'The file is ~/.kube/config, or the one that kubectl would change if KUBECONFIG names several; the inventory variable `kubeconfig` writes elsewhere.',
    groups: allOfSeveral,
    flags: [{ flags: '--print', description: 'Print it to stdout, write nothing.' }],
    examples: ['fleet kubeconfig', 'fleet kubeconfig --print > lab.yaml'],
  },
];

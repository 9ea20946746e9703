import { exampleMinor, exampleVersion } from '../../k3s/rules/example-version.ts';
import type { CatalogueEntry } from './entry.ts';
import { pattern, readOnlyGroups } from './shared.ts';

export const inventoryCommands = [
  {
    name: 'init',
    summary: 'Create an inventory, or a CI pipeline for inventories in git',
    details:
      'Writes an annotated inventory.yml for the machines that you name, or prompts for them on a terminal. ' +
      'Also writes a JSON schema for validation and completion in editors. An existing inventory is not overwritten. ' +
      'With --ci it instead prints a pipeline that plans pull requests, applies approved plans and checks for drift.',
    groups: ['output'],
    flags: [
      {
        flags: '--server <user@host:port>',
        description: 'A server (control plane). The first one bootstraps the cluster.',
        hosts: 'names',
      },
      { flags: '--agent <user@host:port>', description: 'An agent (worker).', hosts: 'names' },
      {
        flags: '--k3s-version <version>',
        description: `A version (${exampleVersion}), a minor version (${exampleMinor}) or a channel (stable, latest). Default: stable. A minor version or channel is resolved now and pinned.`,
      },
      { flags: '--channels-url <url>', description: 'URL of the k3s channel server.' },
      {
        flags: '--token <token>',
        description:
          'The token that nodes join with, written in plain text. Default: a new random one; in a git repository none, as with --no-token.',
      },
      {
        flags: '--no-token',
        description: 'Leave the token out. The first server generates one, and fleet reads it from there.',
      },
      { flags: '--token-from-env', description: 'Keep the token out of the file: read it from FLEET_TOKEN.' },
      {
        flags: '--cluster-name <name>',
        description:
          'The name of the cluster and of its kubeconfig context. Default: the name of the inventory file; for inventory.yml, k3s-ansible.',
      },
      {
        flags: '--ci <platform>',
        description: 'Print a pipeline for this platform instead of writing an inventory.',
        choices: ['github', 'gitlab', 'gitea'],
      },
      {
        flags: '--out <path>',
        description: 'Output file. Default: inventory.yml; with --ci, stdout.',
        completes: 'file',
      },
      { flags: '--force', description: 'Overwrite an existing file.' },
    ],
    usual: ['server', 'agent', 'cluster-name', 'k3s-version', 'no-token', 'out'],
    without: ['output', 'verbose'],
    examples: [
      [
        'Write inventory.yml for one server and one agent',
        'fleet init --server debian@10.0.0.1 --agent 10.0.0.2',
      ],
      [
        'Write an inventory for git, without a token',
        'fleet init --server debian@10.0.0.1 --no-token --out clusters/shop.yml',
      ],
    ],
  },
  {
    name: 'validate',
    summary: 'Check the inventory for errors, without connecting',
    groups: ['inventory', 'clusters', 'changes', 'trust', 'output'],
    usual: ['inventory', 'all', 'output'],
    examples: [
      ['Check ./inventory.yml', 'fleet validate'],
      [
        'Check the clusters that a pull request changes',
        'fleet validate --all -i clusters/ --since origin/main --no-programs',
      ],
    ],
  },
  {
    name: 'inventory',
    summary: 'Show hosts, groups and variables of the inventory',
    groups: ['inventory', 'output'],
    flags: [
      { flags: '--list', description: 'Everything as JSON, in the format of `ansible-inventory --list`.' },
      { flags: '--graph', description: 'Groups and hosts as a tree (the default).' },
      { flags: '--host <name>', description: 'The variables of one host.', completes: 'pattern' },
      { flags: '--resolve', description: 'With --host: the values with templates resolved.' },
      { flags: '--yaml', description: 'Print YAML instead of JSON.' },
      { flags: '--reveal', description: 'Show secret values instead of [secret].' },
    ],
    usual: ['inventory', 'graph', 'list', 'host'],
    examples: [
      ['Show groups and hosts as a tree', 'fleet inventory'],
      ['Show the final variables of a host', 'fleet inventory --host server1 --resolve'],
    ],
  },
  {
    name: 'ping',
    summary: 'Test the SSH login and sudo on every host',
    arguments: [pattern],
    groups: readOnlyGroups,
    usual: ['inventory', 'user', 'ask-pass', 'ask-become-pass', 'host-key-checking'],
    examples: [
      ['Test all hosts', 'fleet ping'],
      [
        'Test the agents, and add their host keys to known_hosts',
        'fleet ping agent --host-key-checking accept-new',
      ],
    ],
  },
  {
    name: 'facts',
    summary: 'Show the facts of the hosts',
    arguments: [pattern],
    groups: readOnlyGroups,
    usual: ['inventory', 'output'],
    examples: [
      ['Show the facts of one host', 'fleet facts server1'],
      ['Print the facts of all hosts as JSON', 'fleet facts --output json'],
    ],
  },
] as const satisfies readonly CatalogueEntry[];

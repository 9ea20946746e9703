import type { CatalogueEntry } from '../command.ts';
import { pattern, readOnlyGroups } from './shared.ts';

export const inventoryCommands: readonly CatalogueEntry[] = [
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
        repeatable: true,
      },
      { flags: '--agent <user@host:port>', description: 'An agent (worker).', repeatable: true },
      {
        flags: '--k3s-version <version>',
        description:
          'A version (v1.33.1+k3s1), a minor version (v1.33) or a channel (stable, latest). Default: stable. A minor version or channel is resolved now and pinned.',
      },
      { flags: '--channels-url <url>', description: 'URL of the k3s channel server.' },
      { flags: '--token <token>', description: 'The token that nodes join with. Default: a new random one.' },
      { flags: '--token-from-env', description: 'Keep the token out of the file: read it from FLEET_TOKEN.' },
      {
        flags: '--cluster-name <name>',
        description: 'Name of the kubeconfig context. Default: k3s-ansible.',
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
    examples: [
      'fleet init',
      'fleet init --server debian@10.0.0.1 --agent 10.0.0.2 --agent 10.0.0.3',
      'fleet init --ci github --out .github/workflows/fleet.yml',
    ],
  },
  {
    name: 'validate',
    summary: 'Check inventory and variables without connecting',
    groups: ['inventory', 'clusters', 'changes', 'trust', 'output'],
    examples: [
      'fleet validate',
      'fleet validate -i production.yml --output json',
      'fleet validate --all -i clusters --since origin/main --no-programs',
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
    examples: ['fleet inventory --graph', 'fleet inventory --host server1'],
  },
  {
    name: 'ping',
    summary: 'Test the login and sudo on every host',
    arguments: [pattern],
    groups: readOnlyGroups,
    examples: ['fleet ping', 'fleet ping agent'],
  },
  {
    name: 'facts',
    summary: 'Show the facts of the hosts',
    arguments: [pattern],
    groups: readOnlyGroups,
    examples: ['fleet facts server1', 'fleet facts --output json'],
  },
];

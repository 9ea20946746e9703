import type { CatalogueEntry } from '../command.ts';

export const commandsAboutFleet: readonly CatalogueEntry[] = [
  {
    name: 'doc',
    summary: 'Explain a step and its arguments',
    arguments: [{ name: '[step]', description: 'The step. Default: list all steps.', completes: 'step' }],
    groups: ['output'],
    examples: ['fleet doc', 'fleet doc service'],
  },
  {
    name: 'explain',
    summary: 'Explain an inventory variable, or a check of `fleet check`',
    arguments: [
      {
        name: '[name]',
        description: 'The variable or check. Default: list all variables.',
        completes: 'variable',
      },
    ],
    groups: ['output'],
    examples: ['fleet explain', 'fleet explain api_endpoint', 'fleet explain mtu'],
  },
  {
    name: 'report',
    summary: 'Render a past run as an HTML timeline',
    arguments: [
      {
        name: '[journal]',
        description: 'A run ID or a journal file. Default: the last run.',
        completes: 'file',
      },
    ],
    groups: ['output'],
    flags: [
      {
        flags: '--out <path>',
        description: 'Output file. Default: stdout, or on a terminal a file next to the journal.',
        completes: 'file',
      },
    ],
    examples: [
      'fleet report --out run.html',
      'fleet report .fleet/journal/20261120-120000-1f3a5c-home.jsonl > run.html',
    ],
  },
  {
    name: 'completion',
    summary: 'Print shell completion',
    arguments: [
      {
        name: '<shell>',
        description: 'bash, zsh, fish or powershell.',
        completes: ['bash', 'zsh', 'fish', 'powershell'],
      },
    ],
    groups: ['output'],
    examples: [
      'source <(fleet completion bash)',
      'fleet completion fish | source',
      'fleet completion powershell | Out-String | Invoke-Expression',
    ],
  },
  {
    name: 'help',
    summary: 'Help for a command',
    arguments: [{ name: '[command]', description: 'The command.', completes: 'command' }],
    groups: ['output'],
    examples: ['fleet help up'],
  },
  {
    name: '__complete',
    summary: 'Used by the completion scripts',
    trailing: { name: 'words', description: 'The words so far, the one at the cursor last.' },
    groups: [],
    examples: [],
    hidden: true,
  },
];

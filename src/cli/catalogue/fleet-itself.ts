import type { CatalogueEntry } from './entry.ts';

export const commandsAboutFleet = [
  {
    name: 'doc',
    summary: 'Explain a step (module) and its arguments',
    arguments: [{ name: '[step]', description: 'The step. Default: list all steps.', completes: 'step' }],
    groups: ['output'],
    usual: ['output'],
    examples: [
      ['List all steps', 'fleet doc'],
      ['Show the arguments of a step', 'fleet doc service'],
    ],
  },
  {
    name: 'explain',
    summary: 'Explain an error code, a variable or a preflight check',
    arguments: [
      {
        name: '[name]',
        description:
          'An error or warning code, an inventory variable, or a check of `fleet check`. Default: list all variables.',
        completes: 'variable',
      },
    ],
    groups: ['output'],
    usual: ['output'],
    examples: [
      ['Explain an error or a warning', 'fleet explain ROLLED_BACK'],
      ['Explain an inventory variable', 'fleet explain api_endpoint'],
    ],
  },
  {
    name: 'report',
    summary: 'Render a past run as an HTML timeline',
    arguments: [
      {
        name: '[journal]',
        description:
          'A run ID or a journal file. Default: the last run, or all clusters of the last command with --all.',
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
    usual: ['out'],
    examples: [
      ['Write a page about the last run', 'fleet report --out run.html'],
      [
        'Write a page about an earlier run',
        'fleet report .fleet/journal/20261120-120000-1f3a5c-home.jsonl > run.html',
      ],
    ],
  },
  {
    name: 'completion',
    summary: 'Print a completion script for a shell',
    arguments: [
      {
        name: '<shell>',
        description: 'bash, zsh, fish or powershell. In fish: `fleet completion fish | source`.',
        completes: ['bash', 'zsh', 'fish', 'powershell'],
      },
    ],
    groups: ['output'],
    without: ['output', 'verbose'],
    examples: [
      ['Load it into bash or, likewise, zsh', 'source <(fleet completion bash)'],
      ['Load it into PowerShell', 'fleet completion powershell | Out-String | Invoke-Expression'],
    ],
  },
  {
    name: 'licenses',
    summary: 'Print the licences of fleet and of all that it bundles',
    details:
      'With --output json it prints their names and versions as a CycloneDX software bill of materials (SBOM).',
    groups: ['output'],
    usual: ['output'],
    without: ['verbose'],
    examples: [
      ['Read the licence texts', 'fleet licenses | less'],
      ['Write the SBOM for a vulnerability scanner', 'fleet licenses --output json > fleet.cdx.json'],
    ],
  },
  {
    name: 'help',
    summary: 'Show the help of a command',
    arguments: [
      { name: '[command]', description: 'The command, or `exit-codes`.', completes: 'command' },
      { name: '[subcommand]', description: 'One of its subcommands.', completes: 'subcommand' },
    ],
    groups: ['output'],
    without: ['output', 'verbose'],
    examples: [
      ['Show the flags of a subcommand', 'fleet help snapshot get'],
      ['List the exit codes', 'fleet help exit-codes'],
    ],
  },
  {
    name: '__complete',
    summary: 'Used by the completion scripts',
    trailing: { name: 'words', description: 'The words so far, the one at the cursor last.' },
    groups: [],
    examples: [],
    hidden: true,
  },
] as const satisfies readonly CatalogueEntry[];

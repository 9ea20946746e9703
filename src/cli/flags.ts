/** A flag as data: the parser, `--help`, shell completion and docs/reference/commands.md are generated from it. */
export interface Flag {
  /** As written on the command line: `-l, --limit <pattern>`. */
  readonly flags: string;
  readonly description: string;
  /** May be given several times; its value is a list. */
  readonly repeatable?: true;
  /** Takes several hosts, separated by commas. The value is a list of `names`, to which a repeated flag adds, or one `pattern`. */
  readonly hosts?: 'names' | 'pattern';
  readonly choices?: readonly string[];
  /** The kind of value that shell completion offers. */
  readonly completes?: 'file' | 'folder' | 'pattern' | 'cluster';
  /** The environment variable that provides its default. */
  readonly env?: string;
}

export const diffFlag = {
  flags: '-D, --diff',
  description: 'Show differences below each change.',
} as const satisfies Flag;

const formatTexts = {
  markdown: '`markdown` is a comment for a pull request.',
  line: '`line` is a one-line chat message.',
};

const outputSpelling = '-o, --output <format>';

/** @param more the formats besides `text` and `json` */
export function outputFlag(
  more: readonly (keyof typeof formatTexts)[] = [],
): Flag & { readonly flags: typeof outputSpelling } {
  const json = '`json` is one event per line during a run, otherwise one document.';
  return {
    flags: outputSpelling,
    description: ['Output format.', json, ...more.map((format) => formatTexts[format])].join(' '),
    choices: ['text', 'json', ...more],
  };
}

/** Flags that several commands share, in groups. */
export const flagGroups = {
  inventory: [
    {
      flags: '-i, --inventory <path>',
      description:
        'Inventory file, directory, executable or host list `a,b,`. Default: ./inventory.yml, or else the inventory in ansible.cfg.',
      repeatable: true,
      completes: 'file',
      env: 'FLEET_INVENTORY',
    },
    {
      flags: '-e, --extra-vars <vars>',
      description: 'Variables with the highest precedence: `key=value`, YAML or JSON, or `@file`.',
      repeatable: true,
    },
    {
      flags: '-l, --limit <pattern>',
      description: 'Limit the run to hosts that match this pattern.',
      hosts: 'pattern',
      completes: 'pattern',
    },
    {
      flags: '--cluster <name>',
      description: 'Select a cluster if the inventory has several.',
      completes: 'cluster',
    },
    {
      flags: '--vault-id <label@source>',
      description: 'A vault password: `label@prompt` or `label@file`.',
      repeatable: true,
    },
    {
      flags: '--vault-password-file <path>',
      description: 'File with the vault password, or a program that prints it.',
      repeatable: true,
      completes: 'file',
      env: 'ANSIBLE_VAULT_PASSWORD_FILE',
    },
    { flags: '-J, --ask-vault-pass', description: 'Ask for the vault password.' },
    {
      flags: '--playbook-dir <folder>',
      description:
        'Also read group_vars and host_vars from this playbook directory. Default: detected near the inventory.',
      completes: 'folder',
      env: 'ANSIBLE_PLAYBOOK_DIR',
    },
  ],
  connection: [
    { flags: '-u, --user <name>', description: 'Log in as this user unless the inventory sets one.' },
    {
      flags: '--private-key <path>',
      description: 'Log in with this key unless the inventory sets one.',
      completes: 'file',
    },
    {
      flags: '-c, --connection <type>',
      description: 'Connection type, unless the inventory sets one. `local` runs on this machine.',
      choices: ['ssh', 'openssh', 'local'],
    },
    { flags: '-k, --ask-pass', description: 'Ask for the login password.' },
    { flags: '-K, --ask-become-pass', description: 'Ask for the password of sudo, doas or su.' },
    {
      flags: '--host-key-checking <mode>',
      description:
        'What to do with a host key that is not in known_hosts: `strict` refuses it, `accept-new` adds it with a notice, `off` accepts any.',
      choices: ['strict', 'accept-new', 'off'],
    },
    {
      flags: '-f, --forks <number>',
      description: 'Number of hosts to work on in parallel. Default: all, within safe limits.',
    },
    {
      flags: '--timeout <time>',
      description: 'Connection timeout: `20` (seconds) or `1m`. Default: 20.',
    },
  ],
  run: [
    { flags: '-t, --tags <tags>', description: 'Run only steps with one of these tags.', repeatable: true },
    { flags: '--skip-tags <tags>', description: 'Skip steps with one of these tags.', repeatable: true },
    {
      flags: '-C, --check',
      description: 'Show what would change, and change nothing. Exit code 2 if there are changes.',
    },
    diffFlag,
    { flags: '-y, --yes', description: 'Skip the confirmation prompt.' },
  ],
  clusters: [
    {
      flags: '--all',
      description:
        'Run on all clusters. If -i names a directory, each file and subdirectory in it is a separate inventory. --cluster then takes a name, a pattern as for --limit, or a label: `site=north`.',
    },
  ],
  waves: [
    {
      flags: '--waves <file>',
      description:
        'With --all: the file with the rollout order and failure limits. Default: waves.yml next to the inventories.',
      completes: 'file',
    },
    {
      flags: '--from-start',
      description: 'With --all: start over, including the clusters that an unfinished earlier run completed.',
    },
  ],
  queue: [
    {
      flags: '--queue <url>',
      description:
        'The Redis server through which --all hands out a job for each cluster to `fleet worker`: `redis://HOST` or `rediss://USER:PASSWORD@HOST:PORT/DATABASE`.',
      env: 'FLEET_QUEUE',
    },
    {
      flags: '--queue-timeout <time>',
      description:
        'How long to wait for an absent worker, for another job on a cluster, or for Redis. Default: 5m.',
    },
  ],
  changes: [
    {
      flags: '--since <commit>',
      description:
        'Select only clusters that use a file changed since the merge base with this git commit (`origin/main`), including uncommitted changes.',
    },
  ],
  trust: [
    {
      flags: '--no-programs',
      description:
        'For untrusted inventories: do not run programs, read environment variables or read files outside the project. Settings that need them are reported as not checked.',
    },
  ],
  output: [
    outputFlag(['markdown', 'line']),
    {
      flags: '--color <when>',
      description: 'When to use colour. Default: auto, honouring NO_COLOR.',
      choices: ['auto', 'always', 'never'],
    },
    {
      flags: '-v, --verbose',
      description: 'Also show the reason for each change, and steps that changed nothing.',
    },
    {
      flags: '-q, --quiet',
      description: 'Show only errors and results; nothing if a check passes.',
    },
    { flags: '--debug', description: 'Show stack traces, like FLEET_DEBUG=1.' },
    { flags: '-h, --help', description: 'Show the help of a command.' },
  ],
} as const satisfies Record<string, readonly Flag[]>;

export type FlagGroup = keyof typeof flagGroups;

export const groupTitles: Readonly<Record<FlagGroup, string>> = {
  inventory: 'Inventory flags',
  connection: 'Connection flags',
  run: 'Run flags',
  clusters: 'Cluster flags',
  waves: 'Wave flags',
  queue: 'Queue flags',
  changes: 'Git flags',
  trust: 'Trust flags',
  output: 'Output flags',
};

/** `never` for a flag whose text is not a literal type. */
export type NameOf<Defined> = Defined extends { readonly flags: `${string}--${infer Rest}` }
  ? Rest extends `${infer Name} ${string}`
    ? Name
    : Rest
  : never;

export type SpellingOf<Defined> =
  | `--${NameOf<Defined>}`
  | (Defined extends { readonly flags: `${infer Short}, ${string}` } ? Short : never);

export type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

type NameOrString<Defined extends Flag> = string extends Defined['flags'] ? string : NameOf<Defined>;

/** The long name without dashes: `skip-tags`. */
export function flagName<Defined extends Flag>(flag: Defined): NameOrString<Defined> {
  return (/--([a-z][a-z0-9-]*)/.exec(flag.flags)?.[1] ?? flag.flags) as NameOrString<Defined>;
}

/** The key under which commander keeps a flag of this name: `skipTags`. */
export function keyOfName<Name extends string>(name: Name): CamelCase<Name> {
  return name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase()) as CamelCase<Name>;
}

export function flagKey<Defined extends Flag>(flag: Defined): CamelCase<NameOrString<Defined>> {
  return keyOfName(flagName(flag));
}

/** `-l` and `--limit`. */
export function spellingsOf(flag: Flag): readonly string[] {
  return flag.flags.match(/--?[A-Za-z][\w-]*/g) ?? [];
}

export function takesValue(flag: Flag): boolean {
  return flag.flags.includes('<');
}

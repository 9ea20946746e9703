import { type TSchema, Type } from '@sinclair/typebox';
import type { Settings } from './context.ts';

/** The type that a keyword's value is parsed into. */
type Kind = 'flag' | 'number' | 'text' | 'names';

/** A keyword of playbooks. Its check, its setting, the JSON Schema and the docs are made from this. */
export interface Keyword {
  readonly schema: TSchema;
  /** The end of the error "'NAME' must be …". */
  readonly expects: string;
  readonly description: string;
  /** For a keyword that is accepted and has no effect: what to do instead. */
  readonly ignored?: string;
  /** The setting that nested tasks inherit from this keyword. */
  readonly setting?: keyof Settings;
  readonly kind?: Kind;
}

export type Keywords = Readonly<Record<string, Keyword>>;

const template = Type.String({ pattern: '\\{\\{|\\{%' });
const text = Type.Union([Type.String(), Type.Number(), Type.Boolean()]);
const truth = Type.Union([
  Type.Boolean(),
  Type.String({ pattern: '^\\s*(?:[Yy]es|[Nn]o|[Oo]n|[Oo]ff|[Tt]rue|[Ff]alse|YES|NO|TRUE|FALSE|0|1)\\s*$' }),
  Type.Integer({ minimum: 0, maximum: 1 }),
  template,
]);
const amount = Type.Union([
  Type.Number({ minimum: 0 }),
  Type.String({ pattern: '^\\s*\\d+(?:\\.\\d+)?\\s*$' }),
  template,
]);
const condition = Type.Union([
  Type.String(),
  Type.Boolean(),
  Type.Number(),
  Type.Array(Type.Union([Type.String(), Type.Boolean(), Type.Number()])),
]);
const names = Type.Union([text, Type.Array(text)]);
const mapping = Type.Record(Type.String(), Type.Unknown());
const mappings = Type.Union([Type.Null(), mapping, Type.Array(mapping)]);
const list = Type.Union([Type.Null(), Type.Array(Type.Unknown())]);
const environment = Type.Union([
  Type.Null(),
  template,
  mapping,
  Type.Array(Type.Union([Type.Null(), template, mapping])),
]);

function keyword(
  schema: TSchema,
  expects: string,
  description: string,
  kind?: Kind,
  setting?: keyof Settings,
): Keyword {
  return { schema, expects, description, kind, setting };
}

const flag = (description: string, setting?: keyof Settings): Keyword =>
  keyword(truth, 'true or false', description, 'flag', setting);

const number = (expects: string, description: string, setting?: keyof Settings): Keyword =>
  keyword(amount, expects, description, 'number', setting);

const word = (expects: string, description: string, setting?: keyof Settings): Keyword =>
  keyword(text, expects, description, 'text', setting);

const nothing = (description: string, instead: string): Keyword => ({
  schema: Type.Unknown(),
  expects: 'anything',
  description,
  ignored: instead,
});

const variables = (description: string): Keyword =>
  keyword(mappings, 'a mapping of names to values', description);

const tags = (description: string): Keyword =>
  keyword(names, 'words: a list, or one string with commas', description);

const conditions = (description: string): Keyword =>
  keyword(condition, 'a condition or a list of them', description);

const tasks = (description: string): Keyword => keyword(list, 'a list of tasks', description);

/** Keywords of plays, blocks and tasks. Of two with one setting, the first in the table wins. */
const sharedKeywords: Keywords = {
  name: keyword(Type.Union([text, Type.Null()]), 'text', 'The title, shown while it runs.'),
  vars: variables('Variables for everything inside.'),
  tags: tags('Tags for --tags and --skip-tags.'),
  become: flag('Whether to act as another user, by default root.', 'become'),
  become_user: word('a user name', 'The user to act as.', 'becomeUser'),
  become_method: word("'sudo', 'doas' or 'su'", 'How to become that user.', 'becomeMethod'),
  become_flags: nothing('Flags for the become program.', 'fleet passes its own.'),
  become_exe: nothing('Path of the become program.', 'It is looked up in PATH.'),
  environment: keyword(environment, 'a mapping of names to values', 'Environment variables for commands.'),
  ignore_errors: flag('A failure is shown and does not stop the host.', 'ignoreErrors'),
  ignore_unreachable: flag(
    'An unreachable host continues with its next task. Without it, the host leaves the run.',
    'ignoreUnreachable',
  ),
  no_log: flag('Neither arguments nor results are shown or kept.', 'noLog'),
  run_once: flag('Runs on the first host of the batch only; all hosts get its result.', 'runOnce'),
  check_mode: flag('`false` makes changes even in a plan; `true` never makes any.', 'checkMode'),
  diff: flag('Whether differences are shown.', 'diff'),
  any_errors_fatal: flag('A failure on one host ends the run for all.', 'anyErrorsFatal'),
  throttle: number('a number', 'The number of hosts that work on this at once.', 'throttle'),
  timeout: number(
    'a number of seconds',
    'Seconds after which the step is stopped and fails.',
    'deadlineSeconds',
  ),
  connection: word("'ssh' or 'local'", '`local` runs on the control node.'),
  module_defaults: keyword(mappings, 'a mapping of steps to arguments', 'Default arguments by step.'),
  remote_user: nothing('The login user.', 'Set it for the play, or ansible_user in the inventory.'),
  port: nothing('The SSH port.', 'Set ansible_port in the inventory.'),
  collections: keyword(
    Type.Union([Type.Null(), names]),
    'a list of collection names',
    'Collections in which roles with a short name are searched.',
  ),
  debugger: nothing("Ansible's interactive debugger.", 'Use --step or --start-at, or a `debug` step.'),
};

export const playKeywords: Keywords = {
  ...sharedKeywords,
  hosts: keyword(names, 'a host pattern or a list of them', 'The hosts of the play.'),
  remote_user: word(
    'a user name',
    'The login user for hosts whose variables name none; if several plays name one, the first counts.',
  ),
  user: word('a user name', 'An older name of remote_user.'),
  pre_tasks: tasks('Run before roles; handlers that they notify run before the roles do.'),
  tasks: tasks('Tasks, in the order in which they run.'),
  steps: tasks('The same as tasks.'),
  post_tasks: tasks('Run after tasks and their handlers.'),
  handlers: tasks('Run at the end when a task that changed something notified them.'),
  roles: keyword(list, 'a list of roles', 'Roles to run between pre_tasks and tasks.'),
  vars_files: keyword(
    Type.Union([
      Type.Null(),
      Type.String(),
      Type.Array(Type.Union([Type.String(), Type.Array(Type.String())])),
    ]),
    'a list of file names',
    'Variable files. From a nested list, the first file that exists is used.',
  ),
  vars_prompt: keyword(
    Type.Union([Type.Null(), Type.Array(mapping)]),
    'a list of prompts',
    'Variables to prompt for when the run begins.',
  ),
  gather_facts: flag('Whether ansible_facts are read first. Default: true.'),
  gather_subset: nothing('The facts to gather.', 'All facts take one round trip.'),
  gather_timeout: nothing('How long gathering may take.', 'The connection deadline applies.'),
  fact_path: word('a directory', 'The directory of `ansible_local` on the hosts.'),
  serial: keyword(names, 'a number, a percentage, or a list of them', 'The number of hosts in a batch.'),
  max_fail_percentage: keyword(
    Type.Union([
      Type.Number({ minimum: 0, maximum: 100 }),
      Type.String({ pattern: '^\\s*\\d+(?:\\.\\d+)?%?\\s*$' }),
      template,
    ]),
    'a number from 0 to 100',
    'The run ends when more than this share of a batch failed.',
  ),
  strategy: word(
    "'linear', 'free' or 'rolling'",
    '`linear`, the default: all hosts finish a task before the next begins. `free`: hosts do not wait for each other. `rolling`, only in fleet: the state of the k3s cluster decides the order, so that its quorum and API stay available; hosts without changes are skipped, and the next hosts start once the last ones are ready.',
  ),
  order: keyword(
    Type.Union([
      template,
      ...['inventory', 'reverse_inventory', 'sorted', 'reverse_sorted', 'shuffle'].map((w) =>
        Type.Literal(w),
      ),
    ]),
    'inventory, reverse_inventory, sorted, reverse_sorted or shuffle',
    'The order of the hosts.',
  ),
  force_handlers: flag('Whether a failed host still runs its notified handlers.'),
};

/** Keywords of an entry that names another playbook. */
export const importKeywords: Keywords = {
  name: keyword(text, 'text', 'The title.'),
  import_playbook: keyword(Type.String(), 'a file name', 'Another playbook, whose plays run here.'),
  include: keyword(Type.String(), 'a file name', 'The same as import_playbook.'),
  vars: variables('Variables for all its plays.'),
  tags: tags('Tags for all its plays.'),
  when: conditions('A condition on all its tasks.'),
};

/** Keywords that tasks inherit from a block. */
export const inheritedKeywords: Keywords = {
  // Before `connection: local`, which is the same setting.
  delegate_to: word('a host name', 'Another host to act on, with this host’s variables.', 'delegateTo'),
  ...sharedKeywords,
  when: conditions('When to run. All conditions must hold.'),
  delegate_facts: flag(
    'Facts that a delegated step reads or sets belong to the other host.',
    'delegateFacts',
  ),
  notify: keyword(
    names,
    'the name of a handler or a list of them',
    'Handlers to run after a change.',
    'names',
    'notify',
  ),
};

export const blockKeywords: Keywords = {
  ...inheritedKeywords,
  block: tasks('Tasks, in the order in which they run.'),
  rescue: tasks('Run when a task of the block failed; the host then continues.'),
  always: tasks('Run whether or not a task of the block failed.'),
};

const anyStep = (description: string): Keyword =>
  keyword(
    Type.Union([Type.String(), mapping]),
    "a step with its arguments, e.g. 'command uptime'",
    description,
  );

/** Keywords of a task, besides the name of its step. */
export const taskKeywords: Keywords = {
  ...inheritedKeywords,
  listen: keyword(names, 'a word or a list of them', 'Additional names that notify this handler.'),
  action: anyStep('The step and its arguments, as an alternative to using its name as a key.'),
  local_action: anyStep('A step on the control node.'),
  args: keyword(
    Type.Union([Type.Null(), template, mapping]),
    'a mapping of arguments',
    'Additional arguments for the step.',
  ),
  loop: keyword(
    Type.Union([template, Type.Array(Type.Unknown())]),
    'a list or a template of one',
    'Runs once per item.',
  ),
  loop_control: keyword(
    Type.Object(
      {
        loop_var: Type.Optional(
          Type.String({ description: 'Name of the variable that holds the item. Default: item.' }),
        ),
        index_var: Type.Optional(
          Type.String({ description: 'Name of a variable that holds its number, from 0.' }),
        ),
        label: Type.Optional(Type.Unknown({ description: 'The text shown for an item.' })),
        pause: Type.Optional(Type.Union(amount.anyOf, { description: 'Seconds between items.' })),
        break_when: Type.Optional(condition),
        extended: Type.Optional(truth),
        extended_allitems: Type.Optional(truth),
      },
      { additionalProperties: false },
    ),
    'a mapping with loop_var, index_var, label, pause, break_when or extended',
    'How the loop names and shows its items.',
  ),
  until: conditions('Retries the task until the condition is true.'),
  retries: number('a number', 'How many times to try again. Default: 3.'),
  delay: number('a number of seconds', 'Seconds between tries. Default: 5.'),
  register: keyword(
    Type.String({ pattern: '^[A-Za-z_][A-Za-z0-9_]*$' }),
    'a variable name',
    'Keeps the result under this name.',
  ),
  changed_when: conditions('When the result counts as changed.'),
  failed_when: conditions('When the result counts as failed.'),
  async: number('a number of seconds', 'The same as `timeout`.', 'deadlineSeconds'),
  poll: nothing('The polling interval for async tasks in Ansible.', 'fleet waits for the step.'),
};

/** The `with_…` loops, each with what it loops over. */
export const loopForms: Readonly<Record<string, string>> = {
  with_items: 'A list, one level of lists in it flattened.',
  with_list: 'A list as it is.',
  with_flattened: 'A list, all lists in it flattened.',
  with_dict: 'A mapping: items with key and value.',
  with_sequence: 'Numbers: start=1 end=5 stride=1 format=%02d.',
  with_indexed_items: 'Pairs of number and item.',
  with_together: 'Lists in parallel.',
  with_nested: 'Every combination of lists.',
  with_cartesian: 'Every combination of lists.',
  with_subelements: 'Pairs of an item and each of a list inside it.',
  with_fileglob: 'Files of the control node that match.',
  with_first_found: 'The first file of the control node that exists.',
  with_random_choice: 'One of a list.',
  with_lines: 'Not supported: use a command with register, and loop over its stdout_lines.',
};

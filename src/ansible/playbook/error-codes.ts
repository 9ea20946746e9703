import { declareError } from '../../core/declare-error.ts';
import { meant } from '../../core/nearest.ts';
import { quote } from '../../core/shell.ts';
import { nameList } from '../../core/wording.ts';
import { nodeEffects } from '../../engine/node-effect.ts';
import {
  flushInHandler,
  handlerUnknown,
  includesTooDeep,
  keywordNotANumber,
  loopTooLong,
} from '../../engine/tasks/error-codes.ts';
import { ENCODING_NAMES } from '../jinja/encodings.ts';
import {
  type Diagnosis,
  yamlDuplicateKey,
  yamlMalformed,
  yamlSeveralDocuments,
  yamlTooManyValues,
} from '../jinja/error-codes.ts';
import type { Unsupported } from '../jinja/inspect.ts';
import { invalidArgument, missingArgument, unknownArgument } from '../steps/error-codes.ts';
import { insteadOfCallable } from './missing-jinja.ts';
import { shown } from './shown.ts';

// Files

export const playbookNotBundled = declareError('PLAYBOOK_NOT_BUNDLED', {
  explanation: 'A playbook that is part of the fleet package is not in the installation.',
  message: ({ file }: { file: string }) => `this installation of fleet has no playbook '${file}'`,
  fix: 'Install fleet again: its playbooks/ folder is not complete.',
  example: { file: 'site.yml' },
});

export const fileMissing = declareError('PLAYBOOK_FILE_MISSING', {
  explanation:
    'A playbook, or a file that a playbook names, does not exist. The error suggests a similar name, or lists the paths that were searched.',
  message: ({ name }: { name: string; searched: readonly string[]; neighbours: readonly string[] }) =>
    `no file '${name}'`,
  fix: ({ name, searched, neighbours }) =>
    meant(name, neighbours, `Looked for ${searched.slice(0, 4).join(', ')}.`),
  example: {
    name: 'storge.yml',
    searched: ['/srv/cluster/storge.yml'],
    neighbours: ['site.yml', 'storage.yml'],
  },
});

export const fileNotCreatedYet = fileMissing.variant({
  message: ({ name }: { name: string }) => `no file '${name}'`,
  fix: 'The run fails there unless an earlier task creates it.',
  example: { name: 'generated.yml' },
});

export const roleFileMissing = fileMissing.variant({
  message: ({ role, part, name }: { role: string; part: string; name: string; known: readonly string[] }) =>
    `role '${role}' has no ${part} '${name}'`,
  fix: ({ part, name, known }) => meant(name, known, `It has ${nameList(known, 20) || `no ${part} at all`}.`),
  example: { role: 'storage', part: 'tasks', name: 'install', known: ['main.yml'] },
});

export const varsDirectoryMissing = fileMissing.variant({
  message: ({ dir }: { dir: string }) => `no folder '${dir}'`,
  fix: 'Correct the name.',
  example: { dir: 'settings' },
});

/** A collection that is not installed. */
export interface AbsentCollection {
  readonly name: string;
  /** The requirements file that lists it, or that lists collections by URL or path. */
  readonly requirements?: { readonly file: string; readonly listsName: boolean };
}

function installCollection({ name, requirements }: AbsentCollection): string {
  if (requirements === undefined) {
    const source = name === 'k3s.orchestration' ? 'git+https://github.com/k3s-io/k3s-ansible.git' : name;
    return `Install the collection with: ansible-galaxy collection install ${source}`;
  }
  const command = `ansible-galaxy collection install -r ${quote(requirements.file)}`;
  return requirements.listsName
    ? `Install the collection with: ${command}`
    : `If a URL or path in the requirements file provides the collection, install it with: ${command}`;
}

export const playbookCollectionMissing = fileMissing.variant({
  message: ({ name, collection }: { name: string; collection: AbsentCollection; command?: string }) =>
    `'${name}' is a playbook of the collection ${collection.name}, which is not installed`,
  fix: ({ collection, command }) =>
    `${command === undefined ? '' : `Run ${command} instead, with the same inventory. `}${installCollection(collection)}`,
  example: { name: 'k3s.orchestration.site', collection: { name: 'k3s.orchestration' }, command: 'fleet up' },
});

export const playbookNotInCollection = fileMissing.variant({
  message: ({
    collection,
    playbook,
  }: {
    collection: string;
    playbook: string;
    folder: string;
    known: readonly string[];
  }) => `the collection ${collection} has no playbook '${playbook}'`,
  fix: ({ collection, playbook, folder, known }) =>
    meant(`${collection}.${playbook}`, known, `Looked in ${folder}.`),
  example: {
    collection: 'example.infra',
    playbook: 'sites',
    folder: 'collections/ansible_collections/example/infra/playbooks',
    known: ['example.infra.site'],
  },
});

export const playbookUnreadable = declareError('PLAYBOOK_FILE_UNREADABLE', {
  explanation: 'A playbook, or a file that a playbook names, exists but cannot be read as text.',
  message: ({ path, reason }: { path: string; reason: string }) => `${path} cannot be read: ${reason}`,
  fix: 'Check its permissions.',
  example: { path: 'site.yml', reason: 'permission denied' },
});

export const playbookNotFile = playbookUnreadable.variant({
  message: ({ path }: { path: string }) => `${path} is not a file`,
  fix: 'Name a YAML file.',
  example: { path: 'playbooks' },
});

export const playbookNotText = playbookUnreadable.variant({
  message: ({ path, notText }: { path: string; notText: Diagnosis }) =>
    `${path} cannot be read: it is ${notText.message}`,
  fix: ({ notText }) => notText.fix,
  example: { path: 'site.yml', notText: { message: 'a PDF document', fix: 'Save it as plain text.' } },
});

const partNouns = {
  plays: 'plays and playbook imports',
  tasks: 'tasks with its includes',
  files: 'uses of task files',
  roles: 'uses of roles',
};

export type PlaybookPart = keyof typeof partNouns;

export const tooManyTasks = declareError('PLAYBOOK_TOO_LARGE', {
  explanation:
    'A playbook exceeds a limit on its plays, tasks or roles, on the size of a file, or on the values that YAML aliases expand to.',
  message: ({ part, limit }: { part: PlaybookPart; limit: number }) =>
    `the playbook has more than ${limit} ${partNouns[part]}`,
  fix: 'Look for playbooks, task files or roles that import or include each other many times.',
  example: { part: 'tasks', limit: 50_000 },
});

export const playbookFileTooLarge = tooManyTasks.variant({
  message: ({ path, bytes, limit }: { path: string; bytes: number; limit: number }) =>
    `${path} has ${bytes} bytes; the limit is ${limit}`,
  fix: 'Split it.',
  example: { path: 'vars/images.yml', bytes: 70_000_000, limit: 67_108_864 },
});

export const playbookTooManyValues = tooManyTasks.variant({
  message: ({ message }: Diagnosis) => message,
  fix: ({ fix }) => fix,
  example: yamlTooManyValues.example(),
});

export const playbookEncrypted = declareError('PLAYBOOK_VAULT', {
  explanation:
    'A file or a value of a playbook is encrypted by ansible-vault, and fleet has no vault password.',
  message: ({ path = 'this value' }: { path?: string }) =>
    `${path} is encrypted and no vault password was given`,
  fix: 'Give one with --vault-password-file or --vault-id.',
  library: { fix: 'Set the option vaultPassword of loadCluster.' },
  example: { path: 'vars/vault.yml' },
});

export const playbookYaml = declareError('PLAYBOOK_YAML', {
  explanation:
    'A playbook, or a file that a playbook names, is not valid YAML or has a value that cannot be read.',
  message: ({ message }: Diagnosis) => message,
  fix: ({ fix }) => fix,
  example: yamlMalformed.example(),
});

export const unsafeTextEndsRaw = playbookYaml.variant({
  message: '!unsafe text cannot contain {% endraw %}',
  fix: 'Read the text from a file instead.',
});

export const playbookTwoDocuments = declareError('PLAYBOOK_TWO_DOCUMENTS', {
  explanation: 'A playbook, or a file that a playbook names, has more than one YAML document.',
  message: 'a second YAML document begins here, and it would be ignored',
  fix: ({ fix }: Diagnosis) => fix,
  example: yamlSeveralDocuments.example(),
});

export const playbookDuplicateKey = declareError('PLAYBOOK_DUPLICATE_KEY', {
  explanation: 'A mapping in a playbook has the same key twice. Unlike in Ansible, this is an error.',
  message: ({ message }: Diagnosis) => message,
  fix: 'Remove one; Ansible would silently keep the last.',
  example: yamlDuplicateKey({ key: 'when' }),
});

export const variablesNotMapping = declareError('PLAYBOOK_VARIABLES', {
  explanation:
    'A file of vars_files or include_vars, or of the vars or defaults of a role, is not a mapping.',
  message: ({ path }: { path: string }) => `${path} must be a mapping of variable names to values`,
  fix: "Write 'name: value' lines.",
  example: { path: 'vars/main.yml' },
});

// Plays

export const playbookNotList = declareError('PLAYBOOK_NOT_A_LIST', {
  explanation: 'A playbook must be a list of at least one play.',
  message: ({ value }: { value: unknown }) =>
    value === null || Array.isArray(value)
      ? 'the playbook is empty'
      : `a playbook must be a list of plays, not ${shown(value)}`,
  fix: "Begin each play with '- hosts: …'.",
  example: { value: { hosts: 'all' } },
});

export const playNotMapping = declareError('PLAYBOOK_PLAY', {
  explanation: 'An item of a playbook is neither a play nor an import of a playbook.',
  message: ({ value }: { value: unknown }) => `a play must be a mapping, not ${shown(value)}`,
  fix: "Write '- hosts: PATTERN' and its tasks below.",
  example: { value: 'server' },
});

export const playHostsMissing = declareError('PLAYBOOK_HOSTS_MISSING', {
  explanation: 'A play does not say on which hosts it runs.',
  message: ({ near }: { near?: string; looksLikeTask: boolean }) =>
    near === undefined ? "this play has no 'hosts'" : `this play has '${near}' where 'hosts' should be`,
  fix: ({ looksLikeTask }) =>
    looksLikeTask
      ? "This looks like a task: put it under 'tasks:' of a play."
      : "Add 'hosts:' with a group or a pattern.",
  example: { looksLikeTask: false },
});

export const playHostsEmpty = playHostsMissing.variant({
  message: "'hosts' is empty",
  fix: "Write a group or a pattern, or 'all'.",
});

export const serialInvalid = declareError('PLAYBOOK_SERIAL', {
  explanation: 'The batch size of a play is not valid.',
  message: ({ value }: { value: unknown }) =>
    `'serial' is a number of hosts or a percentage, not ${shown(value)}`,
  fix: 'Write e.g. 1, "25%" or [1, "25%"].',
  example: { value: 'half' },
});

export const promptWithoutTerminal = declareError('PLAYBOOK_PROMPT', {
  explanation: 'An entry of vars_prompt is not valid or not supported, or there is no terminal to prompt on.',
  message: ({ name }: { name: string }) => `'${name}' needs a prompt, but there is no terminal`,
  fix: ({ name }) => `Give it with -e ${name}=…, or run on a terminal.`,
  example: { name: 'release' },
});

export const promptWithoutName = promptWithoutTerminal.variant({
  message: "an entry of 'vars_prompt' needs the 'name' of its variable",
  fix: "Write '- name: VARIABLE' and 'prompt: …' below it.",
});

export const promptEncryptUnsupported = promptWithoutTerminal.variant({
  message: ({ name }: { name: string }) =>
    `'encrypt' is not supported, so '${name}' would hold the password itself`,
  fix: ({ name }) =>
    `Remove it, and write "{{ ${name} | password_hash('sha512') }}" where the hash is needed.`,
  example: { name: 'admin_password' },
});

export const startAtUnknown = declareError('PLAYBOOK_START_AT_UNKNOWN', {
  explanation:
    'The task at which the run should start is not in the playbook. --list-steps shows the names of the tasks.',
  message: ({ name }: { name: string; known: readonly string[] }) => `no task is called '${name}'`,
  fix: ({ name, known }) => meant(name, known, '--list-steps shows all names.'),
  example: { name: 'Mount the disk', known: ['Install packages'] },
});

// Keywords

export const keywordUnknown = declareError('PLAYBOOK_KEY_UNKNOWN', {
  explanation:
    'A play, block or task has a key that is not one of its keywords. The error suggests a similar one.',
  message: ({ kind, key }: { kind: string; key: string; known: readonly string[] }) =>
    `a ${kind} has no key '${key}'`,
  fix: ({ kind, key, known }) => meant(key, known, `docs/compatibility.md lists the keywords of a ${kind}.`),
  example: { kind: 'play', key: 'task', known: ['hosts', 'tasks'] },
});

export const taskKeyUnknown = keywordUnknown.variant({
  message: ({ key }: { key: string; step: string; known: readonly string[] }) => `a task has no key '${key}'`,
  fix: ({ key, step, known }) => meant(key, known, `If it is an argument of '${step}', indent it below.`),
  example: { key: 'registr', step: 'command', known: ['register', 'when'] },
});

export const argumentNotIndented = keywordUnknown.variant({
  message: ({ key, step }: { key: string; step: string }) =>
    `'${key}' is an argument of '${step}', but is not indented below it`,
  fix: ({ step }) => `Indent it below '${step}:'.`,
  example: { key: 'dest', step: 'copy' },
});

interface InvalidKeyword {
  readonly name: string;
  readonly keyword: { readonly expects: string; readonly description: string };
  readonly value: unknown;
  /** A key of the value that the keyword does not take. */
  readonly extraKey?: string;
}

export const keywordValueInvalid = keywordNotANumber.variant({
  message: ({ name, keyword, value, extraKey }: InvalidKeyword) =>
    `'${name}' must be ${keyword.expects}, not ${extraKey === undefined ? shown(value) : `with '${extraKey}'`}`,
  fix: ({ keyword }) => keyword.description,
  example: {
    name: 'become',
    keyword: { expects: 'true or false', description: 'Whether to act as another user, by default root.' },
    value: 'root',
  },
});

export const strategyUnknown = keywordNotANumber.variant({
  message: ({ strategy }: { strategy: string }) => `no strategy is called '${strategy}'`,
  fix: ({ strategy }) =>
    meant(strategy, ['linear', 'free', 'rolling'], "Write 'linear', 'free' or 'rolling'."),
  example: { strategy: 'serial' },
});

export const maxFailPercentageInvalid = keywordNotANumber.variant({
  message: ({ value }: { value: unknown }) =>
    `'max_fail_percentage' is a number from 0 to 100, not ${shown(value)}`,
  fix: 'Write e.g. 30.',
  example: { value: 150 },
});

export const importNotFileName = keywordNotANumber.variant({
  message: ({ key, value }: { key: string; value: unknown }) =>
    `'${key}' must be a file name, not ${shown(value)}`,
  fix: 'Name one playbook; write one import per playbook.',
  example: { key: 'import_playbook', value: ['storage.yml', 'network.yml'] },
});

export const applyNotMapping = keywordNotANumber.variant({
  message: ({ value }: { value: unknown }) =>
    `'apply' must be a mapping of task keywords, not ${shown(value)}`,
  fix: "Write e.g. 'apply: {tags: [web]}'.",
  example: { value: 'web' },
});

export const tasksAndSteps = keywordNotANumber.variant({
  message: "a play has 'tasks' or 'steps', not both: they mean the same",
  fix: 'Move all tasks under one of them.',
});

export const keywordIgnored = declareError('PLAYBOOK_KEY_WITHOUT_EFFECT', {
  explanation: 'fleet accepts a keyword of Ansible so that the playbook runs, but ignores it.',
  message: ({ key }: { key: string; instead: string }) => `'${key}' has no effect in fleet`,
  fix: ({ instead }) => instead,
  example: { key: 'port', instead: 'Set ansible_port in the inventory.' },
});

export const includeKeyIgnored = keywordIgnored.variant({
  message: ({ key, directive }: { key: string; directive: string }) =>
    `'${key}' of '${directive}' has no effect in fleet`,
  fix: ({ key }) => {
    if (key === 'rolespec_validate') return "Check the variables with 'assert'.";
    return key === 'apply'
      ? 'Write the keywords beside the import.'
      : 'Put it on a task of the included file.';
  },
  example: { key: 'register', directive: 'include_tasks' },
});

export const connectionIgnored = keywordIgnored.variant({
  message: ({ connection }: { connection: string }) => `'connection: ${connection}' has no effect in fleet`,
  fix: "Write 'ssh' or 'local'.",
  example: { connection: 'docker' },
});

export const moduleDefaultsIgnored = keywordIgnored.variant({
  message: ({ key }: { key: string }) => `'module_defaults' for '${key}' has no effect in fleet`,
  fix: 'List each step by name.',
  example: { key: 'group/k8s' },
});

export const clearHostErrorsIgnored = keywordIgnored.variant({
  message: "'meta: clear_host_errors' has no effect: a failed host stays out of the run",
  fix: "Use 'ignore_errors', 'ignore_unreachable' or a block with 'rescue'.",
});

export const handlerRescueIgnored = keywordIgnored.variant({
  message: ({ key }: { key: string }) => `'${key}' among handlers has no effect in fleet`,
  fix: "Ansible ignores it too: use 'failed_when' or 'ignore_errors'.",
  example: { key: 'rescue' },
});

export const conditionWithBraces = declareError('PLAYBOOK_CONDITION_BRACES', {
  explanation:
    'A condition has template braces inside it. Conditions are Jinja expressions, which name variables directly.',
  message: ({ key }: { key: string }) => `'${key}' is an expression already and takes no {{ }}`,
  fix: "Write it without braces: name == 'value'.",
  example: { key: 'when' },
});

export const variableNameInvalid = declareError('PLAYBOOK_VARIABLE_NAME', {
  explanation: 'A playbook defines a variable with a name that no template could use.',
  message: ({ name }: { name: string }) => `'${name}' cannot be the name of a variable`,
  fix: 'Use letters, digits and underscores, not beginning with a digit.',
  example: { name: 'data-dir' },
});

// Templates

export const notKnownYet = declareError('PLAYBOOK_NOT_KNOWN_YET', {
  explanation:
    'A template in a host pattern, a tag, or the name of an imported file or role cannot be rendered before the run, without a host.',
  message: ({ reason }: { reason: string }) => `this must be known before the run begins: ${reason}`,
  fix: 'Use play variables or -e; a value that depends on the host needs include_tasks, include_role or include_vars.',
  library: { fix: 'Set the variable in the option extraVars of loadCluster.' },
  example: { reason: "there is no key 'web' in {{ groups.web }}" },
});

/** A template is the value of a variable, a text of the playbook without its secrets, or a file. */
export type TemplateOrigin =
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'file' };

function originText(origin: TemplateOrigin): string {
  if (origin.kind === 'file') return 'in a template file';
  if (origin.kind === 'variable') return `in the variable ${origin.name}`;
  const line = origin.text.trim().replace(/\s+/g, ' ');
  return `in '${line.length > 80 ? `${line.slice(0, 77)}…` : line}'`;
}

export const templateInvalid = declareError('PLAYBOOK_TEMPLATE', {
  explanation:
    'A Jinja template in a playbook is not valid, or uses a filter, test or lookup that fleet does not have.',
  // A Jinja syntax error quotes the template, and the value of a variable may be a password with braces.
  message: ({ reason, origin }: { reason: string; origin: TemplateOrigin }) =>
    `${origin.kind === 'variable' ? 'a template is not valid Jinja' : reason}, ${originText(origin)}`,
  fix: 'Correct the Jinja expression. Put literal text into quotes or {% raw %}.',
  example: { reason: '{{ is not closed by }}', origin: { kind: 'text', text: '/srv/{{ name' } },
});

export const templateUnsupported = templateInvalid.variant({
  message: ({
    reason,
    origin,
  }: {
    reason: string;
    origin: TemplateOrigin;
    unknown: Unsupported['unknown'];
  }) => `${reason}, ${originText(origin)}`,
  fix: ({ unknown }) => {
    const usual = 'docs/compatibility.md lists the supported template features.';
    if (unknown === undefined) return `Remove or correct the argument; ${usual}`;
    const { kind, name, known } = unknown;
    return insteadOfCallable(kind, name) ?? meant(name, known, `Use another ${kind}; ${usual}`);
  },
  example: {
    reason: "there is no filter 'to_yml'",
    origin: { kind: 'text', text: '{{ settings | to_yml }}' },
    unknown: { kind: 'filter', name: 'to_yml', known: ['to_json', 'to_yaml'] },
  },
});

export const factNotGathered = declareError('PLAYBOOK_FACT_MISSING', {
  explanation:
    'A template uses a fact that Ansible gathers and fleet does not. It is only a warning, because a condition may guard it.',
  message: ({ fact }: { fact: string; command: string }) =>
    `fleet does not gather the fact ${fact}, so it is undefined`,
  fix: ({ command }) => `Use 'command: ${command}' with register.`,
  example: { fact: 'ansible_devices', command: 'lsblk --json' },
});

// Tasks

export const tasksNotList = declareError('PLAYBOOK_TASKS_NOT_A_LIST', {
  explanation: 'The tasks of a play, a block or a file are not a YAML list.',
  message: ({ value }: { value: unknown; isMapping: boolean }) => `tasks must be a list, not ${shown(value)}`,
  fix: ({ isMapping }) =>
    isMapping ? "Put '- ' before the first key of each task." : "Begin each task with '- '.",
  example: { value: { command: 'uptime' }, isMapping: true },
});

export const playbookAsTasks = declareError('PLAYBOOK_NOT_TASKS', {
  explanation: 'A file that is included or imported as tasks contains plays.',
  message: ({ path }: { path: string }) => `${path} is a playbook, not a file of tasks`,
  fix: "Import it with 'import_playbook' at the level of the plays.",
  example: { path: 'storage.yml' },
});

export const taskNotMapping = declareError('PLAYBOOK_TASK', {
  explanation:
    'An item of a list of tasks is not a task, which is written as `- name: …` with its step below.',
  message: ({ value }: { value: unknown }) => `a task must be a mapping, not ${shown(value)}`,
  fix: ({ value }) =>
    typeof value === 'string'
      ? `Write '- ${value.split(/[\s:]/, 1)[0] ?? 'step'}: …'.`
      : "Remove the '-' or write a step after it.",
  example: { value: 'command uptime' },
});

export const rescueWithoutBlock = declareError('PLAYBOOK_BLOCK', {
  explanation: 'A task has rescue or always, which are sections of a block, but no block.',
  message: "'rescue' and 'always' need a 'block' beside them",
  fix: "Put the tasks under 'block:'.",
});

export const taskWithoutStep = declareError('PLAYBOOK_NO_STEP', {
  explanation: 'A task has only keywords, and no step to run.',
  message: 'this task names no step',
  fix: "Add one, e.g. 'command: uptime'; 'fleet doc' lists all.",
});

export const actionWithoutStep = taskWithoutStep.variant({
  message: ({ key }: { key: string }) => `'${key}' names no step`,
  fix: "Write 'module: NAME' or 'NAME key=value'.",
  example: { key: 'local_action' },
});

export const twoSteps = declareError('PLAYBOOK_TWO_STEPS', {
  explanation: 'A task names two steps, often because the dash of the second task is missing.',
  message: ({ first, second }: { first: string; second: string }) =>
    `one task cannot be both '${first}' and '${second}'`,
  fix: "Write two tasks, each with its own '-'.",
  example: { first: 'copy', second: 'service' },
});

export const stepUnknown = declareError('PLAYBOOK_STEP_UNKNOWN', {
  explanation:
    'A task names a step that is misspelt, or a module of Ansible that fleet does not have. `fleet doc` lists all steps.',
  message: ({ name }: { name: string; shortName: string; known: readonly string[]; alternative?: string }) =>
    `no step is called '${name}'`,
  fix: ({ shortName, known, alternative = '' }) => `${meant(shortName, known, '')} ${alternative}`.trim(),
  example: { name: 'lineinfle', shortName: 'lineinfle', known: ['lineinfile', 'blockinfile'] },
});

export const stepNameTemplated = stepUnknown.variant({
  message: 'the name of a step cannot be a template',
  fix: "Write one task per step, each with its 'when'; for packages use 'package'.",
});

export const argumentWithoutName = declareError('PLAYBOOK_ARGS', {
  explanation:
    'The arguments of a task are neither a mapping nor key=value pairs, or cannot be used together.',
  message: ({ step, text }: { step: string; text: string }) =>
    `'${step}' takes arguments by name; '${text.split(/\s/, 1)[0] ?? text}' has no name`,
  fix: ({ step }) => `Write '${step}: key=value …', or one argument per line below it.`,
  example: { step: 'copy', text: '/etc/motd' },
});

export const argumentsNotByName = argumentWithoutName.variant({
  message: ({ step, value }: { step: string; value: unknown }) =>
    `'${step}' takes arguments by name, not ${shown(value)}`,
  fix: 'Write them below it, one per line.',
  example: { step: 'copy', value: [{ src: 'motd' }] },
});

export const argumentQuoteOpen = argumentWithoutName.variant({
  message: ({ step }: { step: string }) => `a quote is not closed in the arguments of '${step}'`,
  fix: 'Close it, or write the arguments below the step, one per line.',
  example: { step: 'copy' },
});

export const argumentsTemplateMerged = argumentWithoutName.variant({
  message: 'arguments given as a single template cannot be merged with other arguments',
  fix: 'Write all arguments by name, each with its own template.',
});

export const includeVarsWithoutSource = argumentWithoutName.variant({
  message: "include_vars needs 'file' or 'dir'",
  fix: 'Correct the name.',
});

export const outputEncodingUnsupported = invalidArgument.variant({
  message: ({ reason }: { reason: string }) => reason,
  fix: 'Use one of the listed encodings.',
  example: { reason: `the encoding "ebcdic" is not supported; use one of ${ENCODING_NAMES}` },
});

export const metaActionUnknown = flushInHandler.variant({
  message: ({ action }: { action: string; known: readonly string[] }) =>
    action === '' ? "'meta' has no action" : `'meta' has no action '${action}'`,
  fix: ({ action, known }) => meant(action, known, `Write one of ${known.join(', ')}.`),
  example: { action: 'flush_handler', known: ['flush_handlers', 'end_play', 'end_host'] },
});

export const refreshInventoryUnsupported = flushInHandler.variant({
  message: "'meta: refresh_inventory' is not supported: the inventory is read once, at the start",
  fix: 'Move the tasks after it into a separate playbook, and run that next.',
});

export const endRoleOutsideRole = flushInHandler.variant({
  message: "'meta: end_role' must be a task of a role",
  fix: "Use 'meta: end_host', or 'when' on the tasks after it.",
});

// Loops

const correctLoop = "Correct the loop's value; docs/compatibility.md#playbooks lists the loops.";

export const loopNotList = loopTooLong.variant({
  message: ({ form, value }: { form: string; value: unknown }) => `${form} wants a list, not ${shown(value)}`,
  fix: correctLoop,
  example: { form: 'with_list', value: 'curl' },
});

export const loopLookupFailed = loopNotList.variant({
  message: ({ form, reason }: { form: string; reason: string }) => `${form} ${reason}`,
  fix: correctLoop,
  example: { form: 'with_dict', reason: 'needs a dict, not a list' },
});

export const loopUnknown = loopNotList.variant({
  message: ({ form }: { form: string; lookup: string; isLookupKnown: boolean; known: readonly string[] }) =>
    `no loop is called '${form}'`,
  fix: ({ lookup, isLookupKnown, known }) => {
    if (lookup === 'lines' || lookup === 'pipe')
      return 'Use a command with register, and loop over its stdout_lines.';
    if (isLookupKnown) return `Write loop: "{{ query('${lookup}', …) }}".`;
    const otherwise = "Write 'loop:' with a template, e.g. with query() or a filter.";
    return insteadOfCallable('lookup', lookup) ?? meant(`with_${lookup}`, known, otherwise);
  },
  example: { form: 'with_item', lookup: 'item', isLookupKnown: false, known: ['with_items', 'with_dict'] },
});

export const importWithLoop = loopNotList.variant({
  message: ({ directive }: { directive: string; isRole: boolean }) =>
    `'${directive}' cannot loop: it is read before the run begins`,
  fix: ({ isRole }) => `Use '${isRole ? 'include_role' : 'include_tasks'}'.`,
  example: { directive: 'import_tasks', isRole: false },
});

export const twoLoops = loopNotList.variant({
  message: 'a task can have only one loop',
  fix: 'Keep one; nest loops with include_tasks.',
});

// Handlers

export const notifiedHandlerUnknown = handlerUnknown.variant({
  message: ({ name }: { name: string; known: readonly string[] }) =>
    `no handler is called '${name}', and none listens to it`,
  fix: ({ name, known }) =>
    meant(
      name,
      known,
      known.length === 0 ? "Write it under 'handlers:'." : `There are ${nameList(known, 20)}.`,
    ),
  example: { name: 'Restart ssh', known: ['Restart sshd'] },
});

export const listenOnTask = declareError('PLAYBOOK_LISTEN', {
  explanation: 'A task that is not a handler has the keyword listen.',
  message: "only a handler can 'listen'",
  fix: "Move the task under 'handlers:', or remove 'listen'.",
});

export const roleAsHandler = declareError('PLAYBOOK_HANDLER_INCLUDE', {
  explanation: 'A handler includes or imports a role, which Ansible does not allow either.',
  message: ({ directive }: { directive: string }) => `'${directive}' cannot be a handler`,
  fix: "Use 'include_tasks' with a file of the role.",
  example: { directive: 'include_role' },
});

// Includes and roles

export const includeArgumentUnknown = unknownArgument.variant({
  message: ({ directive, argument }: { directive: string; argument: string; known: readonly string[] }) =>
    `'${directive}' has no argument '${argument}'`,
  fix: ({ argument, known }) => meant(argument, known, "Variables go under 'vars:' beside it."),
  example: { directive: 'include_tasks', argument: 'port', known: ['file', 'apply'] },
});

export const includeWithoutName = missingArgument.variant({
  message: ({ directive, isRole }: { directive: string; isRole: boolean }) =>
    `'${directive}' names no ${isRole ? 'role' : 'file'}`,
  fix: ({ isRole }) =>
    isRole ? "Add 'name:' with the role's name." : 'Write the name of the file after it.',
  example: { directive: 'include_role', isRole: true },
});

export const taskImportLoop = declareError('PLAYBOOK_INCLUDE_LOOP', {
  explanation: 'A playbook, a file of tasks or a role imports itself, directly or through others.',
  message: ({ chain }: { chain: readonly string[] }) =>
    `files import each other in a loop: ${chain.join(' → ')}`,
  fix: "Remove one of the imports, or use 'include_tasks' with a 'when'.",
  example: { chain: ['disks.yml', 'mounts.yml', 'disks.yml'] },
});

export const roleLoop = taskImportLoop.variant({
  message: ({ chain }: { chain: readonly string[] }) =>
    `roles depend on each other in a loop: ${chain.join(' → ')}`,
  fix: "Remove one of the dependencies in 'meta/main.yml' or one of the imports.",
  example: { chain: ['common', 'storage', 'common'] },
});

export const playbookImportLoop = taskImportLoop.variant({
  message: ({ chain }: { chain: readonly string[] }) =>
    `playbooks import each other in a loop: ${chain.join(' → ')}`,
  fix: 'Remove one of the imports.',
  example: { chain: ['site.yml', 'storage.yml', 'site.yml'] },
});

export const nestedTooDeep = includesTooDeep.variant({
  message: ({ limit }: { limit: number }) =>
    `blocks, imports, includes and roles are nested more than ${limit} deep`,
  fix: 'List the files or roles one after the other, instead of naming each one in the one before.',
  example: { limit: 200 },
});

export const roleEntryInvalid = declareError('PLAYBOOK_ROLE', {
  explanation: 'The roles of a play or the dependencies of a role are not a list of names or mappings.',
  message: ({ value }: { value: unknown }) =>
    `a role must be a name or a mapping with 'role', not ${shown(value)}`,
  fix: "Write '- NAME' or '- role: NAME'.",
  example: { value: ['storage'] },
});

export const dependenciesNotList = roleEntryInvalid.variant({
  message: ({ value }: { value: unknown }) => `'dependencies' must be a list of roles, not ${shown(value)}`,
  fix: "Write '- NAME' lines.",
  example: { value: 'common' },
});

interface RoleSearch {
  readonly name: string;
  readonly folders: readonly string[];
  readonly known: readonly string[];
  /** A collection that the role may be in. */
  readonly collection?: AbsentCollection;
}

function installHint({ name, collection }: RoleSearch): string {
  if (/^[\w-]+\.[\w-]+$/.test(name))
    return ` If it is a role of Ansible Galaxy, install it with: ansible-galaxy role install ${name}`;
  return collection === undefined ? '' : ` It may be in ${collection.name}. ${installCollection(collection)}`;
}

export const roleMissing = declareError('PLAYBOOK_ROLE_MISSING', {
  explanation:
    'A role is neither beside the playbook, nor in the roles path, nor in an installed collection. Check its name, or install it.',
  message: ({ name }: RoleSearch) => `no role '${name}'`,
  fix: (search) =>
    meant(search.name, search.known, `Looked in ${nameList(search.folders, 10)}.${installHint(search)}`),
  example: { name: 'example.ntp', folders: ['/srv/cluster/roles', '/srv/cluster'], known: ['common'] },
});

export const roleNotInstalled = roleMissing.variant({
  message: ({ name }: { name: string; requirements: string }) => `no role '${name}'`,
  fix: ({ requirements }) => `Install it with: ansible-galaxy role install -r ${quote(requirements)}`,
  example: { name: 'example.ntp', requirements: 'requirements.yml' },
});

export const roleCollectionMissing = roleMissing.variant({
  message: ({ name }: { name: string; collection: AbsentCollection }) => `no role '${name}'`,
  fix: ({ collection }) => installCollection(collection),
  example: { name: 'example.infra.ntp', collection: { name: 'example.infra' } },
});

// Custom steps

export const stepFileNotLoaded = declareError('STEP_FILE', {
  explanation:
    'A file with custom steps cannot be loaded, or a step in it is not valid. The error names the line.',
  message: ({ reason }: { reason: string }) => `the file cannot be loaded: ${reason}`,
  fix: 'Correct it; docs/custom-steps.md has an example.',
  example: { reason: "Unexpected token '}'" },
});

const stepProperties = {
  name: { noun: 'name', fix: "Add name: 'lower_case_words', as a playbook writes it." },
  summary: { noun: 'summary', fix: 'Add summary: one sentence that says what the step does.' },
  look: { noun: 'function look', fix: 'Add look(…) { … }.' },
  plan: { noun: 'function plan', fix: 'Add plan(…) { … }.' },
  args: { noun: 'schema of its arguments', fix: "Add args: args({ path: path('Where.') })." },
  examples: { noun: 'example', fix: 'Add examples: ["- NAME: {…}"].' },
} as const;

function stepText(name: string | undefined): string {
  return name === undefined ? 'a step' : `step ${name}`;
}

export const stepIncomplete = stepFileNotLoaded.variant({
  message: ({ name, property }: { name?: string; property: keyof typeof stepProperties }) =>
    `${stepText(name)} has no ${stepProperties[property].noun}`,
  fix: ({ property }) => stepProperties[property].fix,
  example: { name: 'motd', property: 'summary' },
});

export const stepArgumentUndescribed = stepFileNotLoaded.variant({
  message: ({ name, argument }: { name?: string; argument: string }) =>
    `${stepText(name)} does not describe its argument ${argument}`,
  fix: ({ argument }) => `Give ${argument} a description.`,
  example: { name: 'motd', argument: 'text' },
});

export const stepsNotExported = stepFileNotLoaded.variant({
  message: "the file exports no function 'steps'",
  fix: 'Write: export const steps = ({ defineStep }) => [defineStep({ … })];',
});

export const stepNameTaken = stepFileNotLoaded.variant({
  message: ({ name }: { name: string }) => `there is already a step called ${name}`,
  fix: 'Give yours another name.',
  example: { name: 'include_tasks' },
});

export const stepsNotList = stepFileNotLoaded.variant({
  message: "'steps' must return a list",
  fix: 'Return a list of steps.',
});

export const stepFreeFormUnknown = stepFileNotLoaded.variant({
  message: ({ name, argument }: { name?: string; argument: string }) =>
    `${stepText(name)} has no argument ${argument} for its free form`,
  fix: 'Name one of its arguments.',
  example: { name: 'motd', argument: 'message' },
});

export const stepEffectUnknown = stepFileNotLoaded.variant({
  message: ({ name, value }: { name?: string; value: string }) =>
    `${stepText(name)} has the unknown nodeEffect ${value}`,
  fix: `Write one of ${nodeEffects.join(', ')}, or a list of them.`,
  example: { name: 'motd', value: "'none'" },
});

export const stepNotObject = stepFileNotLoaded.variant({
  message: ({ name }: { name?: string }) => `${stepText(name)} is not an object`,
  fix: 'Make it with defineStep({ … }).',
  example: {},
});

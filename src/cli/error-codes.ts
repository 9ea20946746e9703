import { inventoryMissing } from '../ansible/inventory/error-codes.ts';
import { missingArgument } from '../ansible/steps/error-codes.ts';
import { declareError } from '../core/declare-error.ts';
import { flagNeedsAll, flagTimeMalformed } from '../core/error-codes.ts';
import { quote } from '../core/shell.ts';
import { nobodyToConfirm } from '../k3s/operation/error-codes.ts';
import { commandHint, flagHint } from '../ui/other-tools.ts';
import type { OwnFlagName, SharedFlagName } from './catalogue/entries.ts';

/** The words after `fleet`; `undefined` if the command line names no command. */
type CommandName = string | undefined;

function commandLineOf(command: CommandName): string {
  return command === undefined ? 'fleet' : `fleet ${command}`;
}

function withHelp(command: CommandName, advice?: string): string {
  const help = command === undefined ? 'See `fleet help`.' : `See \`fleet help ${command}\`.`;
  return advice ? `${advice} ${help}` : help;
}

export const commandUnknown = declareError('UNKNOWN_COMMAND', {
  explanation: 'The first word of the command line is not a command of fleet. `fleet help` lists them all.',
  message: ({ name }: { name: string; meant: string | undefined }) =>
    `there is no command ${JSON.stringify(name)}`,
  fix: ({ name, meant }) =>
    commandHint(name) ?? (meant === undefined ? 'See `fleet help`.' : `Did you mean \`fleet ${meant}\`?`),
  example: { name: 'pln', meant: 'plan' },
});

export const subcommandUnknown = declareError('UNKNOWN_ACTION', {
  explanation: 'The word after a command such as `fleet snapshot` is not one of its subcommands.',
  message: ({
    command,
    name,
  }: {
    command: string;
    name: string;
    subcommands: readonly string[];
    meant: string | undefined;
  }) => `fleet ${command} has no command ${JSON.stringify(name)}`,
  fix: ({ command, subcommands, meant }) => {
    const guess = meant === undefined ? '' : `Did you mean \`fleet ${command} ${meant}\`? `;
    return withHelp(command, `${guess}Choose one of ${subcommands.join(', ')}.`);
  },
  example: {
    command: 'rotate',
    name: 'cert',
    subcommands: ['certs', 'token', 'encryption-keys', 'ca'],
    meant: 'certs',
  },
});

export const flagUnknown = declareError('UNKNOWN_FLAG', {
  explanation: 'The command does not accept this flag. `fleet help COMMAND` lists its flags.',
  message: ({ command, flag }: { command: CommandName; flag: string; near?: string }) =>
    `${commandLineOf(command)} has no flag ${flag}`,
  fix: ({ command, flag, near }) => withHelp(command, flagHint(flag) ?? (near && `Did you mean ${near}?`)),
  example: { command: 'up', flag: '--limt', near: '--limit' },
});

export const flagOfOtherCommands = flagUnknown.variant({
  message: ({ command, flag }: { command: string; flag: string }) => `fleet ${command} has no flag ${flag}`,
  fix: ({ command }) => withHelp(command),
  example: { command: 'status', flag: '--yes' },
});

export const tooManyArguments = declareError('EXCESS_ARGUMENT', {
  explanation:
    'The command line has more arguments than the command takes. `fleet help COMMAND` shows its usage.',
  message: ({
    command,
    most,
  }: {
    command: CommandName;
    most: number;
    /** Where the command takes such a word instead. */
    belongsAfter: '--' | '--to' | undefined;
  }) => `${commandLineOf(command)} takes ${most === 0 ? 'no argument' : `at most ${most}`}`,
  fix: ({ command, belongsAfter }) => {
    if (belongsAfter === '--')
      return withHelp(command, 'Write the command after --: `fleet run server -- uptime`.');
    return withHelp(command, belongsAfter && `Write it as \`${commandLineOf(command)} --to …\`.`);
  },
  example: { command: 'upgrade', most: 0, belongsAfter: '--to' },
});

export const hostsWithoutCommas = tooManyArguments.variant({
  message: 'hosts in a list are separated by commas, not by spaces',
  fix: ({ words }: { words: string }) => `Write \`fleet ${words}\`.`,
  example: { words: 'recover --gone server1,server2' },
});

export const limitRepeated = declareError('LIMIT_REPEATED', {
  explanation:
    'As in Ansible, only the last --limit counts, so that a script can narrow its default. This is a warning.',
  message: ({ last }: { last: string; joined: string }) => `only the last --limit counts: ${last}`,
  fix: ({ joined }) => `For the hosts of all, write --limit ${quote(joined)}.`,
  example: { last: 'node2', joined: 'node1,node2' },
});

export const severalPlaybooks = tooManyArguments.variant({
  message: 'fleet play takes at most 1 playbook without --syntax-check',
  fix: withHelp('play', 'Run them one by one, or list them in one playbook with import_playbook.'),
});

export const trailingWords = tooManyArguments.variant({
  message: ({ command }: { command: string }) => `fleet ${command} takes nothing after --`,
  fix: ({ command }) => withHelp(command),
  example: { command: 'up' },
});

export const commandArgumentMissing = missingArgument.variant({
  message: ({ command, name, description }: { command: string; name: string; description: string }) =>
    `fleet ${command} needs ${name}: ${description}`,
  fix: ({ command }) => withHelp(command),
  example: { command: 'show', name: '<plan>', description: 'A plan file from `fleet plan --out FILE`.' },
});

export const commandAndStep = declareError('USAGE', {
  explanation: 'The command line cannot be parsed, or has parts that exclude each other.',
  message: 'fleet run takes a command after --, or a step with -m and -a, not both',
  fix: 'Leave one of them out.',
});

export const commandLineInvalid = commandAndStep.variant({
  message: ({ reason }: { command: CommandName; reason: string }) => reason,
  fix: ({ command }) => withHelp(command),
  example: { command: 'run', reason: "missing required argument 'pattern'" },
});

export const flagChoiceUnknown = flagTimeMalformed.variant({
  message: ({
    flag,
    choices,
    value,
  }: {
    command: CommandName;
    flag: string;
    choices: readonly string[];
    value: string;
    near: string | undefined;
  }) => `${flag} is one of ${choices.join(', ')}, not ${JSON.stringify(value)}`,
  fix: ({ command, near }) => withHelp(command, near && `Did you mean ${near}?`),
  example: { command: 'status', flag: '--output', choices: ['text', 'json'], value: 'jsn', near: 'json' },
});

export const formatOfOtherCommands = flagTimeMalformed.variant({
  message: ({ formats, value }: { command: string; formats: readonly string[]; value: string }) =>
    `--output is one of ${formats.join(', ')} here, not ${JSON.stringify(value)}`,
  fix: ({ command }) => withHelp(command),
  example: { command: 'status', formats: ['text', 'json'], value: 'markdown' },
});

const wholeNumber = { takes: 'a whole number from 1', example: '20' };
const machines = { takes: 'a number of machines', example: '3' };
const valueForms = {
  forks: wholeNumber,
  keep: { ...wholeNumber, example: '7' },
  'at-once': wholeNumber,
  servers: machines,
  agents: machines,
  name: { takes: 'up to 40 lowercase letters, digits and hyphens', example: 'lab' },
  label: { takes: 'letters, digits, dots, slashes and single hyphens', example: 'production' },
  split: { takes: 'a size', example: '3900M' },
} satisfies Partial<Record<SharedFlagName | OwnFlagName, typeof wholeNumber>>;

export const flagValueMalformed = flagTimeMalformed.variant({
  message: ({ name, value }: { name: keyof typeof valueForms; value: string }) =>
    `--${name} takes ${valueForms[name].takes}, not ${JSON.stringify(value)}`,
  fix: ({ name }) => `Write for example --${name} ${valueForms[name].example}.`,
  example: { name: 'forks', value: 'all' },
});

export const flagValueMissing = flagTimeMalformed.variant({
  message: ({ flag }: { command: CommandName; flag: string }) => `${flag} needs a value`,
  fix: ({ command }) => withHelp(command),
  example: { command: 'up', flag: '--inventory' },
});

export const flagNeedsOneCluster = flagNeedsAll.variant({
  message: ({ flag }: { flag: string }) => `${flag} works only on a single cluster`,
  fix: 'Choose one by its name: --cluster NAME.',
  example: { flag: '--list-hosts' },
});

export const flagNotInJob = declareError('FLAG_NOT_IN_JOB', {
  explanation:
    'A flag would tell the workers of a queue what to do or how to log in. They take that only from the commit and from their own flags.',
  message: ({ flag }: { flag: string }) =>
    `${flag} cannot be used with a queue: a job names only a commit, a cluster and an operation`,
  fix: "Set it in the inventory and commit that, give it to `fleet worker`, or run without workers: --queue ''.",
  example: { flag: '--extra-vars' },
});

export const flagChangesPlan = declareError('PLAN_FIXED', {
  explanation: 'A flag or an extra variable would change what a saved plan does.',
  message: ({ flag }: { flag: string }) =>
    `${flag} cannot be used with a saved plan, whose options are fixed`,
  fix: ({ flag }) => `Leave it out, or save a new plan with it: fleet plan ${flag} … --out FILE`,
  example: { flag: '--limit' },
});

export const variableChangesPlan = flagChangesPlan.variant({
  message: ({ variable }: { variable: string }) => `the plan was made without -e ${variable}`,
  fix: 'Leave it out, or save a new plan with it.',
  example: { variable: 'agent_batch' },
});

export const planVariablesMissing = declareError('PLAN_VARIABLES', {
  explanation:
    'A saved plan holds only the names of the variables of -e, because their values may be secrets. Applying it needs the values again.',
  message: ({ variables }: { variables: readonly string[] }) =>
    `the plan was made with -e ${variables.join(', ')}, whose values are not saved`,
  fix: ({ variables }) => `Give them again: ${variables.map((name) => `-e ${name}=…`).join(' ')}`,
  example: { variables: ['token'] },
});

export const ansibleSettingsIgnored = declareError('ANSIBLE_CFG_NOT_READ', {
  explanation:
    'ansible.cfg or an ANSIBLE_ environment variable has a setting that would change a run of Ansible, and that fleet does not use.',
  message: ({ settings }: { settings: readonly { name: string; equivalent: string }[] }) =>
    `fleet ignores these settings of Ansible's configuration, or a part of them: ${settings.map(({ name }) => name).join(', ')}`,
  fix: ({ settings }) =>
    `Use the fleet equivalents: ${settings.map(({ name, equivalent }) => `for ${name}, ${equivalent}`).join('; ')}.`,
  example: { settings: [{ name: 'ssh_args', equivalent: 'ansible_ssh_args' }] },
});

export const inventoryAmbiguous = declareError('INVENTORY_AMBIGUOUS', {
  explanation:
    "No inventory was named, and Ansible's configuration names another one than inventory.yml in the current directory. fleet uses inventory.yml.",
  message: ({ used, origin, sources }: { used: string; origin: string; sources: readonly string[] }) =>
    `${used} of the current directory is used, although ${origin} names ${sources.join(', ')}`,
  fix: ({ used, sources }) =>
    `Choose one with -i ${used} or ${sources.map((source) => `-i ${quote(source)}`).join(' ')}, or set FLEET_INVENTORY.`,
  example: { used: 'inventory.yml', origin: 'ansible.cfg', sources: ['hosts.ini'] },
});

export const defaultInventoryMissing = inventoryMissing.variant({
  message: ({ file }: { file: string }) =>
    `${file} was not found in the current directory, and no other inventory was given`,
  fix: 'Name one with -i or FLEET_INVENTORY, or write one with: fleet init',
  example: { file: 'inventory.yml' },
});

export const configuredInventoryMissing = inventoryMissing.variant({
  message: ({ source, origin }: { source: string; origin: string }) =>
    `there is no inventory ${source}, which ${origin} names`,
  fix: 'Correct the path, or name an inventory with -i or FLEET_INVENTORY.',
  example: { source: 'hosts.ini', origin: 'ansible.cfg' },
});

export const promptNeedsTerminal = nobodyToConfirm.variant({
  message: ({ prompt }: { prompt: string }) =>
    `there is no terminal to ask on${prompt === '' ? '' : `: ${prompt.trim()}`}`,
  fix: 'Pass the value with a flag.',
  example: { prompt: '' },
});

export const stepFlagNeedsTerminal = nobodyToConfirm.variant({
  message: '--step asks before each step, and there is no terminal to ask on',
  fix: 'Run it on a terminal, or leave out --step.',
});

export const workingDirectoryGone = declareError('FOLDER_GONE', {
  explanation: 'fleet was started in a directory that has been deleted, so no relative path can be resolved.',
  message: 'the current directory no longer exists',
  fix: 'Change to an existing directory, then run it again.',
});

export const outputLost = declareError('OUTPUT_LOST', {
  explanation:
    'A write to stdout or stderr failed, for example on a full disk. The command itself was not stopped.',
  message: ({ reason }: { reason: string }) =>
    `the output is incomplete, because it could not be written: ${reason}`,
  fix: 'Free some space or write elsewhere, then run it again.',
  example: { reason: 'no space left on device' },
});

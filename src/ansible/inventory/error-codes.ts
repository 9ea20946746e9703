import { declareError } from '../../core/declare-error.ts';
import { fileUnreadable } from '../../core/error-codes.ts';
import { formatPlace, type Place } from '../../core/errors.ts';
import type { LookAlike } from '../../core/look-alikes.ts';
import { quote } from '../../core/shell.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';
import { nameList } from '../../core/wording.ts';
import { type Diagnosis, yamlNotUtf8 } from '../jinja/error-codes.ts';

// Sources

export const inventoryMissing = declareError('INVENTORY_MISSING', {
  explanation: 'The command needs an inventory, but none is named and the default inventory does not exist.',
  message: 'no inventory was given',
  fix: 'Give one with -i inventory.yml, or write one with: fleet init',
});

export const inventoryNotFound = declareError('INVENTORY_NOT_FOUND', {
  explanation: 'The path of an inventory is neither a file nor a directory.',
  message: ({ source }: { source: string }) => `there is no inventory ${source}`,
  fix: 'Correct the path given by -i, or write one with: fleet init',
  library: { fix: 'Correct the path given to loadCluster, or write one with: fleet init' },
  example: { source: 'inventory.yaml' },
});

export const inventoryUnreadable = declareError('INVENTORY_UNREADABLE', {
  explanation: 'A file or directory of the inventory cannot be read, or a file is not UTF-8 text.',
  message: ({ access, path, reason }: { access: 'read' | 'list'; path: string; reason: string }) =>
    `cannot ${access} ${path}: ${reason}`,
  fix: 'Check the path and its permissions.',
  example: { access: 'read', path: 'inventory.yml', reason: 'permission denied' },
});

export const inventoryNotText = inventoryUnreadable.variant({
  message: ({ path, notText }: { path: string; notText: Diagnosis }) =>
    `cannot read ${path}: it is ${notText.message}`,
  fix: ({ notText }) => notText.fix,
  example: { path: 'inventory.yml', notText: { message: 'a PDF document', fix: 'Save it as plain text.' } },
});

export const inventoryNotUtf8 = inventoryUnreadable.variant({
  message: ({ message }: Diagnosis) => message,
  fix: ({ fix }) => fix,
  example: yamlNotUtf8.example(),
});

export const inventoryFileSkipped = declareError('INVENTORY_FILE_SKIPPED', {
  explanation: 'As Ansible does, fleet skips the files of an inventory directory whose names end in .ini.',
  message: ({ path, extension }: { path: string; extension: string }) =>
    `${path} is not read: in a folder Ansible ignores *${extension} files`,
  fix: ({ path }) => `Rename it to hosts or *.yml, or pass it with -i ${path}`,
  library: { fix: ({ path }) => `Rename it to hosts or *.yml, or pass ${path} to loadCluster.` },
  example: { path: 'inventory/hosts.ini', extension: '.ini' },
});

export const inventoryTerraform = declareError('INVENTORY_TERRAFORM', {
  explanation: 'The inventory is a source file or a template of Terraform, and not its output.',
  message: ({ path, isTemplate }: { path: string; isTemplate: boolean }) =>
    `${path} is a Terraform ${isTemplate ? 'template of an inventory' : 'file, not an inventory'}`,
  fix: 'Run terraform apply and give fleet the file that it writes.',
  example: { path: 'inventory.tf', isTemplate: false },
});

const sizeLimits = {
  hosts: { noun: 'hosts', fix: 'Correct the ranges, or split the inventory into one for each cluster.' },
  groups: { noun: 'groups', fix: 'Use fewer groups, or split the inventory into one for each cluster.' },
  depth: { noun: 'levels of nested groups', fix: 'Flatten the inventory.' },
  memberships: {
    noun: 'group memberships, including inherited ones',
    fix: 'Put large ranges into fewer groups, or flatten the inventory.',
  },
  variables: { noun: 'host variables', fix: 'Set the variables of a range in the vars of its group.' },
} as const;

export type InventoryLimit = keyof typeof sizeLimits;

export const inventoryTooLarge = declareError('INVENTORY_TOO_LARGE', {
  explanation:
    'The inventory exceeds a limit on its hosts, nodes, groups, variables or file size. The limits are far above what a cluster needs.',
  message: ({ limit, most }: { limit: InventoryLimit; most: number }) =>
    `the inventory has more than ${most.toLocaleString('en')} ${sizeLimits[limit].noun}`,
  fix: ({ limit }) => sizeLimits[limit].fix,
  example: { limit: 'hosts', most: 100_000 },
});

export const inventoryFileTooLarge = inventoryTooLarge.variant({
  message: ({ path, limitMiB }: { path: string; limitMiB: number }) =>
    `${path} is larger than ${limitMiB} MiB`,
  fix: 'Split the file.',
  example: { path: 'inventory.yml', limitMiB: 64 },
});

// Programs

export type ProgramPurpose = 'the inventory program' | 'the vault password program' | 'the decryption';

interface ProgramRun {
  readonly purpose: ProgramPurpose;
  readonly command: string;
  readonly reason: string;
}

function runByHand({ command }: ProgramRun): string {
  return `Run "${command}" by hand to see why.`;
}

export const programFailed = declareError('INVENTORY_PROGRAM_FAILED', {
  explanation:
    'An inventory program or a vault password program could not be run, failed or took too long. An inventory program is run with --list.',
  message: ({ purpose, command, reason, stderr }: ProgramRun & { stderr: string; exitCode?: number }) => {
    const last = stderr.trim().split('\n').at(-1) ?? '';
    return `${purpose} "${command}" ended with ${reason}${last === '' ? '' : `: ${last.slice(0, 300)}`}`;
  },
  fix: runByHand,
  example: {
    purpose: 'the inventory program',
    command: './hosts.py --list',
    reason: 'exit code 1',
    stderr: "KeyError: 'API_URL'",
  },
});

export const programNotStarted = programFailed.variant({
  message: ({ purpose, command, reason }: ProgramRun & { isNotFound: boolean }) =>
    `cannot run ${purpose} "${command}": ${reason}`,
  // ENOENT names the script, although the missing file is the interpreter in its shebang line.
  fix: ({ isNotFound }) =>
    isNotFound
      ? 'Correct the interpreter after "#!" in the first line. That line must end in LF, not in CR LF.'
      : 'Check that it is executable and has a "#!" line.',
  example: {
    purpose: 'the inventory program',
    command: './hosts.py --list',
    reason: 'permission denied',
    isNotFound: false,
  },
});

export const scriptNotExecutable = programFailed.variant({
  message: ({ path }: { path: string }) => `${path} begins with "#!" but cannot be run as a script`,
  fix: ({ path }) => `Run: chmod +x ${quote(path)}. If it is executable, save it without a byte order mark.`,
  example: { path: 'hosts.py' },
});

export const programStopped = programFailed.variant({
  message: ({ purpose, command, reason, isTimeout }: ProgramRun & { isTimeout: boolean }) =>
    `${purpose} "${command}" ${reason}${isTimeout ? `. ${slowHostAdvice}` : ''}`,
  fix: runByHand,
  example: {
    purpose: 'the inventory program',
    command: './hosts.py --list',
    reason: 'took longer than 60 s',
    isTimeout: true,
  },
});

function correctOutput({ program }: { program: string }): string {
  return `Run "${program} --list" and correct its output, which must be one JSON object of groups.`;
}

export const programOutputNotJson = declareError('INVENTORY_PROGRAM_ANSWER', {
  explanation: 'An inventory program printed something other than one JSON object of groups.',
  message: ({ reason }: { program: string; reason: string }) =>
    `the inventory program did not print valid JSON: ${reason}`,
  fix: correctOutput,
  example: { program: './hosts.py', reason: 'Unexpected end of JSON input' },
});

export const programOutputNotObject = programOutputNotJson.variant({
  message: 'the inventory program must print a JSON object of groups',
  fix: correctOutput,
  example: { program: './hosts.py' },
});

export const programGroupInvalid = programOutputNotJson.variant({
  message: ({ group, key }: { program: string; group: string; key?: 'hosts' | 'vars' | 'children' }) =>
    key === undefined
      ? `group "${group}" must be an object or a list of hosts`
      : `"${key}" of group "${group}" must be ${key === 'vars' ? 'an object' : 'a list'}`,
  fix: correctOutput,
  example: { program: './hosts.py', group: 'server', key: 'hosts' },
});

export const programHostNotJson = programOutputNotJson.variant({
  message: ({ host }: { program: string; host: string }) =>
    `the inventory program did not print valid JSON for --host ${host}`,
  fix: correctOutput,
  example: { program: './hosts.py', host: 'node1' },
});

export const programNotRun = declareError('PROGRAM_NOT_RUN', {
  explanation: 'The inventory needs a program, and `fleet validate --no-programs` runs none.',
  message: ({ purpose, program }: { purpose: ProgramPurpose; program: string }) =>
    `${purpose} ${program} is not run`,
  fix: 'To check its output, run `fleet validate` without --no-programs where you trust it.',
  example: { purpose: 'the inventory program', program: './hosts.py' },
});

export const symlinkOutside = declareError('FILE_OUTSIDE', {
  explanation:
    'The inventory refers to a file outside its project, which `fleet validate --no-programs` does not read.',
  message: ({ path }: { path: string }) =>
    `${path} is a symlink that points outside the project, and is not read`,
  fix: 'Replace the symlink with the file, or run `fleet validate` without --no-programs where you trust it.',
  example: { path: 'group_vars/all.yml' },
});

export const directoryTooLarge = fileUnreadable.variant({
  message: ({ path, limit }: { path: string; limit: number }) =>
    `${path} has more than ${limit} entries, or links in a loop`,
  fix: 'Use a directory that contains only the required files.',
  example: { path: 'charts/app', limit: 20_000 },
});

// Hosts and groups

export const nameNotString = declareError('INVENTORY_NAME', {
  explanation:
    'The name of a host, group or variable is not valid: it is not a string, or has a character that is invisible or only looks like syntax.',
  message: ({ kind, name, type }: { kind: 'host' | 'group'; name: string; type: string }) =>
    `the ${kind} name ${name} must be a string, not ${type}`,
  fix: 'Put quotes around it.',
  example: { kind: 'host', name: '101', type: 'a number' },
});

export const iniHostNameInvalid = nameNotString.variant({
  message: ({ name }: { name: string }) => `"${name}" is not a host name`,
  fix: ({ name }) =>
    name.startsWith('```')
      ? 'Remove the lines with ```, which belong to Markdown.'
      : 'Correct or remove the line. Name a YAML inventory *.yml.',
  example: { name: 'all:' },
});

export type NameKind = 'host' | 'group' | 'variable';

const zeroWidthSpace: LookAlike = { at: 5, what: 'a zero-width space (U+200B)', fix: 'Remove it.' };

export const nameWithLookAlike = nameNotString.variant({
  message: ({ kind, name, lookAlike }: { kind: NameKind; name: string; lookAlike: LookAlike }) =>
    `the name of the ${kind} "${name}" has ${lookAlike.what} in it`,
  fix: ({ lookAlike }) => lookAlike.fix,
  example: { kind: 'host', name: 'node1', lookAlike: zeroWidthSpace },
});

export const nameShared = declareError('INVENTORY_NAME_SHARED', {
  explanation: 'A host and a group have the same name, so a pattern cannot select the group.',
  message: ({ name }: { name: string }) => `"${name}" names both a host and a group`,
  fix: 'Rename the host or the group: in a pattern, this name selects the host.',
  example: { name: 'server' },
});

export const rangeInvalid = declareError('INVENTORY_RANGE', {
  explanation: 'A range of hosts in the inventory is not valid.',
  message: ({ pattern, reason }: { pattern: string; reason: string }) => `"${pattern}": ${reason}`,
  fix: 'Write a range as node[1:3], node[01:10:2] or db[a:c].',
  example: { pattern: 'node[3:1]', reason: '"[3:1]" ends before it begins' },
});

export const hostTwice = declareError('HOST_TWICE', {
  explanation:
    'Two inventory files give one host different values of ansible_host. As in Ansible, they are merged into one host.',
  message: ({ host, first, second }: { host: string; first: Place; second: Place }) =>
    `the host "${host}" has two addresses, of which the second is used: in ${formatPlace(first)} and in ${formatPlace(second)}`,
  fix: 'If these are two machines, rename one. If each file is the inventory of another cluster, add --all.',
  library: {
    fix: 'If these are two machines, rename one. If each file is the inventory of another cluster, call loadCluster for each.',
  },
  example: {
    host: 'node1',
    first: { file: 'production.yml', line: 6 },
    second: { file: 'staging.yml', line: 6 },
  },
});

export const groupLoop = declareError('INVENTORY_GROUP_LOOP', {
  explanation: 'A group is among its own descendants.',
  message: ({ parent, child }: { parent: string; child: string }) =>
    `group "${child}" below "${parent}" makes a loop`,
  fix: 'A group cannot be its own child, directly or through other groups.',
  example: { parent: 'server', child: 'k3s_cluster' },
});

export const groupPriorityInvalid = declareError('INVENTORY_PRIORITY', {
  explanation:
    'The priority of a group, which orders the variables of groups of the same depth, is not a number.',
  message: 'ansible_group_priority must be a whole number',
  fix: 'Write a number such as 10.',
});

// INI inventories

export const iniGroupUnknown = declareError('INVENTORY_GROUP_UNKNOWN', {
  explanation: 'An INI inventory refers to a group that no section defines.',
  message: ({ group, parent }: { group: string; parent?: string }) =>
    parent === undefined
      ? `[${group}:vars] sets variables of group "${group}", which no section defines`
      : `[${parent}:children] names group "${group}", which no section defines`,
  fix: ({ group }) => `Add a section [${group}], or correct the name.`,
  example: { group: 'agents', parent: 'k3s_cluster' },
});

export const iniSectionInvalid = declareError('INI_SECTION', {
  explanation: 'A section header in an INI inventory, or a line of a children section, is not valid.',
  message: ({ line }: { line: string }) =>
    line.endsWith(']') ? `"${line}" is not a section` : `"${line}" is not closed by "]"`,
  fix: 'Write [name], [name:vars] or [name:children], without spaces.',
  example: { line: '[k3s cluster]' },
});

export const iniSectionTypeUnknown = iniSectionInvalid.variant({
  message: ({ group, type }: { group: string; type: string }) =>
    `section [${group}:${type}] has an unknown type "${type}"`,
  fix: 'Use hosts, vars or children.',
  example: { group: 'server', type: 'var' },
});

export const iniChildInvalid = iniSectionInvalid.variant({
  message: ({ line, group }: { line: string; group: string }) =>
    `"${line}" in [${group}:children] is not a group name`,
  fix: 'Write one group name per line.',
  example: { line: 'server agent', group: 'k3s_cluster' },
});

export const iniQuoteOpen = declareError('INI_QUOTES', {
  explanation: 'A quote in a host line of an INI inventory is not closed.',
  message: ({ line }: { line: string }) => `a quote is not closed: ${line}`,
  fix: 'Close the quote, or escape it with a backslash.',
  example: { line: 'node1 ansible_user="debian' },
});

export const iniCommentCutsValue = declareError('INI_COMMENT_IN_VALUE', {
  explanation:
    'A value in an INI inventory has a "#". It starts a comment in a host line, but not in a vars section.',
  message: ({ variable }: { variable: string }) =>
    `the value of "${variable}" ends at the "#", which starts a comment`,
  fix: 'Quote the whole value if the "#" is part of it, or put a space before the comment.',
  example: { variable: 'rack' },
});

export const iniCommentInValue = iniCommentCutsValue.variant({
  message: ({ variable }: { variable: string }) =>
    `the "#" and the text after it are part of the value of "${variable}"`,
  fix: 'In a vars section, put comments on a separate line. If the "#" is intended, quote the value.',
  example: { variable: 'ansible_user' },
});

export const iniSpacesAroundEquals = declareError('INI_VARIABLE', {
  explanation: 'A variable in an INI inventory is not written as name=value.',
  message: ({ variable = '' }: { variable?: string }) =>
    `there are spaces around the "=" after "${variable}"`,
  fix: ({ variable = 'name' }) => `Write ${variable}=value without spaces.`,
  example: { variable: 'ansible_host' },
});

export const iniWordAfterHost = iniSpacesAroundEquals.variant({
  message: ({ word, host, hasVariables }: { word: string; host: string; hasVariables: boolean }) =>
    `"${word}" after ${hasVariables ? 'host ' : ''}"${host}" is not name=value`,
  fix: ({ hasVariables }) =>
    hasVariables
      ? 'Put quotes around a value with spaces: name="a b".'
      : 'Write one host per line, "#" before a title or comment, and quotes around a value with spaces: name="a b".',
  example: { word: 'node2', host: 'node1', hasVariables: false },
});

export const iniGroupVariableInvalid = iniSpacesAroundEquals.variant({
  message: ({ line, group }: { line: string; group: string }) =>
    `"${line}" in [${group}:vars] is not name=value`,
  fix: 'Write name=value.',
  example: { line: 'ansible_user: debian', group: 'all' },
});

// YAML inventories

export const inventoryEmpty = declareError('INVENTORY_EMPTY', {
  explanation: 'A YAML inventory has no content.',
  message: 'the inventory file is empty',
  fix: 'Add hosts to it; `fleet init` writes one to start from.',
});

export const inventoryPlugin = declareError('INVENTORY_PLUGIN', {
  explanation:
    'The file configures an inventory plugin of Ansible. fleet runs no plugins, but reads their output.',
  message: ({ plugin }: { file: string; plugin: string }) =>
    `the file configures Ansible's inventory plugin "${plugin}", which fleet cannot run`,
  fix: ({ file }) =>
    `Write its result to a file that fleet reads: ansible-inventory -i ${file} --list --yaml > inventory.yml`,
  example: { file: 'aws_ec2.yml', plugin: 'amazon.aws.aws_ec2' },
});

export const sectionNotDict = declareError('INVENTORY_SHAPE', {
  explanation:
    'A YAML inventory, or a group in it, does not have the expected structure: a dict of groups, each with "hosts:", "children:" or "vars:".',
  message: ({ section, group, type }: { section: string; group: string; type: string }) =>
    `"${section}" of group "${group}" must be a dict, not ${type}`,
  fix: ({ section }) =>
    section === 'vars'
      ? 'Write "name: value" lines below it.'
      : 'Write each name with a colon after it, without "- ".',
  example: { section: 'hosts', group: 'server', type: 'a list' },
});

export const hostNotDict = sectionNotDict.variant({
  message: ({ host, type }: { host: string; type: string }) =>
    `host "${host}" must hold variables, not ${type}`,
  fix: 'Write its variables as "name: value" lines below it.',
  example: { host: 'node1', type: 'text' },
});

export const inventoryNotDict = sectionNotDict.variant({
  message: 'a YAML inventory must be a dict of groups',
  fix: 'Start with "all:" or "k3s_cluster:".',
});

export const groupsTooDeep = sectionNotDict.variant({
  message: 'groups are nested too deeply',
  fix: 'Flatten the inventory.',
});

export const groupSkipped = declareError('INVENTORY_GROUP_SKIPPED', {
  explanation: 'A key of the inventory is in the place of a group but is not a dict, so it is skipped.',
  message: ({ name, type }: { name: string; type: string; isTopLevel: boolean }) =>
    `"${name}" is not a group: it holds ${type}, so Ansible skips it`,
  fix: ({ isTopLevel }) =>
    isTopLevel
      ? 'Variables belong below "vars:" of a group, for all hosts below "all: vars:".'
      : 'Remove it.',
  example: { name: 'ansible_user', type: 'text', isTopLevel: true },
});

export const variableBelowGroup = declareError('INVENTORY_LEVEL', {
  explanation:
    'A variable, a group, or a key such as "hosts:" or "vars:" is at the wrong level of a YAML inventory.',
  message: ({ key, group }: { key: string; group: string }) =>
    `"${key}" directly below group "${group}" is ignored: a variable belongs below "vars:"`,
  fix: ({ group }) => `Put it below "vars:" of "${group}".`,
  example: { key: 'ansible_user', group: 'k3s_cluster' },
});

export const dictBelowGroup = variableBelowGroup.variant({
  message: ({ key, group }: { key: string; group: string; isGroup: boolean; near?: string }) =>
    `"${key}" directly below group "${group}" is ignored: only hosts, children and vars are valid there`,
  fix: ({ key, group, isGroup, near }) => {
    if (isGroup) return `Put "children:" between "${group}:" and "${key}:".`;
    return near === undefined
      ? `Put it below "hosts:", "children:" or "vars:" of "${group}".`
      : `Rename it to "${near}" if it is a typo.`;
  },
  example: { key: 'server', group: 'k3s_cluster', isGroup: true },
});

export const sectionAtTopLevel = variableBelowGroup.variant({
  message: ({ section }: { section: string }) =>
    `"${section}:" is at the top level of the file, so it is read as a group named "${section}"`,
  fix: 'Put it below a group, such as "all:" or "k3s_cluster:".',
  example: { section: 'vars' },
});

// Variables

export const varsFolderIsFile = declareError('VARS_FOLDER', {
  explanation:
    'Variables in group_vars or host_vars are not read, because it is not a directory or a file in it has a wrong extension.',
  message: ({ path }: { path: string }) => `${path} is a file, so its variables are ignored`,
  fix: 'It must be a folder with one file for each group or host.',
  example: { path: 'group_vars' },
});

export const varsFileEndsInTxt = varsFolderIsFile.variant({
  message: ({ path }: { path: string }) => `${path} would be ignored, because its name ends in ".txt"`,
  fix: ({ path }) => `Rename it to ${path.slice(0, -'.txt'.length)}`,
  example: { path: 'group_vars/all.yml.txt' },
});

export const varsNotDict = declareError('VARS_SHAPE', {
  explanation:
    'A file of variables is not a dict, or the name of a variable in it has an invisible character.',
  message: ({ path }: { path: string }) => `${path} must be a dict of variables`,
  fix: 'Write "name: value" lines.',
  example: { path: 'group_vars/all.yml' },
});

export const varsNameWithLookAlike = varsNotDict.variant({
  message: ({ name, lookAlike }: { name: string; lookAlike: LookAlike }) =>
    `the name of the variable "${name}" has ${lookAlike.what} in it`,
  fix: ({ lookAlike }) => lookAlike.fix,
  example: { name: 'k3s_version', lookAlike: zeroWidthSpace },
});

export const extraVarsNotPair = declareError('EXTRA_VARS', {
  explanation: 'The value of -e is neither key=value pairs, nor a JSON or YAML object, nor @FILE.',
  message: ({ word }: { word: string }) => `"${word}" given by -e is not key=value`,
  fix: 'Write -e \'key=value other="a b"\', -e \'{"key": 5}\' or -e @file.yml.',
  example: { word: 'vars.yml' },
});

export const extraVarsNotObject = extraVarsNotPair.variant({
  message: ({ argument }: { argument: string }) =>
    `${argument.slice(0, 60)} given by -e is not an object of variables`,
  fix: `Write -e '{"key": "value"}'.`,
  example: { argument: '[1, 2]' },
});

// Host patterns

export const hostsUnknown = declareError('HOSTS_UNKNOWN', {
  explanation:
    'A name in a host pattern matches nothing in the inventory. In the hosts of a play it is only a warning, as in Ansible.',
  message: ({ name }: { name: string; groups: readonly string[] }) => `no host or group is named "${name}"`,
  fix: ({ groups }) => `Known groups: ${nameList(groups, 8)}. List all with: fleet inventory --graph`,
  example: { name: 'agents', groups: ['all', 'ungrouped', 'k3s_cluster', 'server', 'agent'] },
});

export const hostIndexOutOfRange = declareError('HOSTS_PATTERN', {
  explanation:
    'A host pattern has an index that is out of range or an invalid regular expression, or is too long.',
  message: ({
    pattern,
    index,
    count,
    name,
  }: {
    pattern: string;
    index: string;
    count: number;
    name: string;
  }) => `"${pattern}" asks for host ${index} of ${count} in "${name}"`,
  fix: 'Indexes start at 0; -1 is the last host.',
  example: { pattern: 'server[3]', index: '3', count: 3, name: 'server' },
});

export const hostRegexInvalid = hostIndexOutOfRange.variant({
  message: ({ source, reason }: { source: string; reason: string }) =>
    `"${source}" is not a regular expression: ${reason}`,
  fix: 'A pattern that starts with "~" is a regular expression.',
  example: { source: 'node(1', reason: 'Unterminated group' },
});

export const hostPatternTooLong = hostIndexOutOfRange.variant({
  message: 'a host pattern is too long',
  fix: 'Use a group instead.',
});

interface LimitFile {
  readonly file: string;
  /** The system's reason, or the format of a file that is not text. */
  readonly reason: string;
  readonly isBinary: boolean;
}

function limitFileText({ file, reason, isBinary }: LimitFile, setting: string): string {
  return `cannot read ${file}, which ${setting} names: ${isBinary ? `it is ${reason}` : reason}`;
}

export const limitFileUnreadable = declareError('LIMIT_FILE', {
  explanation: 'A limit of the form @FILE names a file that cannot be read as UTF-8 text.',
  message: (details: LimitFile) => limitFileText(details, '--limit'),
  fix: 'Pass a text file with one host or pattern per line.',
  library: { message: (details) => limitFileText(details, 'the option limit') },
  example: { file: 'site.retry', reason: 'permission denied', isBinary: false },
});

export const limitFileNotUtf8 = limitFileUnreadable.variant({
  message: ({ message }: Diagnosis) => message,
  fix: ({ fix }) => fix,
  example: yamlNotUtf8.example(),
});

export const graphGroupUnknown = declareError('GROUP_UNKNOWN', {
  explanation: 'The group at which `fleet inventory --graph` should start is not in the inventory.',
  message: ({ group }: { group: string; known: readonly string[] }) => `there is no group "${group}"`,
  fix: ({ known }) => `Known groups: ${known.join(', ')}`,
  example: { group: 'agents', known: ['all', 'ungrouped', 'k3s_cluster', 'server', 'agent'] },
});

export const graphTooLarge = declareError('GRAPH_TOO_LARGE', {
  explanation:
    '`fleet inventory --graph` draws a group below each of its parents, which exceeds the limit of lines for this inventory.',
  message: 'the tree of groups has too many lines to draw',
  fix: 'List the groups instead: fleet inventory --list',
});

// Encryption

function vaultIdText(id: string | undefined): string {
  return id === undefined ? '' : ` (vault id "${id}")`;
}

export const vaultPasswordMissing = declareError('VAULT_PASSWORD_MISSING', {
  explanation: 'A file or a value is encrypted by ansible-vault, and fleet has no vault password.',
  message: ({ id }: { id?: string }) =>
    `a value is encrypted by ansible-vault${vaultIdText(id)}, and no password was given`,
  fix: 'Give --vault-password-file FILE, --vault-id ID@FILE or --ask-vault-pass, or set ANSIBLE_VAULT_PASSWORD_FILE.',
  library: { fix: 'Set the option vaultPassword of loadCluster, or set ANSIBLE_VAULT_PASSWORD_FILE.' },
  example: {},
});

export const vaultPasswordWrong = declareError('VAULT_PASSWORD_WRONG', {
  explanation:
    'The checksum of a vault matches none of the passwords: they are wrong, or the encrypted text was changed.',
  message: ({ id }: { id?: string }) =>
    `none of the given vault passwords decrypts this value${vaultIdText(id)}`,
  fix: 'Check the vault password; known ids are tried first, then all others.',
  example: { id: 'production' },
});

const encryptAgain = 'Encrypt the value again with ansible-vault encrypt_string.';

export const vaultDamaged = declareError('VAULT_DAMAGED', {
  explanation: 'A vault value is incomplete or was changed.',
  message: 'the vault is damaged: expected a salt, a checksum and a ciphertext',
  fix: encryptAgain,
});

export const vaultHeaderInvalid = vaultDamaged.variant({
  message: 'the header of the vault is not "$ANSIBLE_VAULT;1.1;AES256" or 1.2',
  fix: encryptAgain,
});

export const vaultPasswordFileAbsent = declareError('VAULT_PASSWORD_SOURCE', {
  explanation:
    'A vault password file or program cannot be used, or there is no terminal to ask on. Check --vault-id, --vault-password-file and their environment variables.',
  message: ({ source }: { source: string }) => `there is no vault password file ${source}`,
  fix: 'Correct the path.',
  example: { source: '~/.vault-password' },
});

export const vaultPromptWithoutTerminal = vaultPasswordFileAbsent.variant({
  message: ({ id }: { id: string }) =>
    `the password of vault id "${id}" needs a prompt, but there is no terminal`,
  fix: 'Give --vault-password-file FILE.',
  library: { fix: 'Set the option vaultPassword of loadCluster.' },
  example: { id: 'default' },
});

export const vaultPasswordFileEmpty = vaultPasswordFileAbsent.variant({
  message: ({ source }: { source: string }) => `the vault password file ${source} is empty`,
  fix: 'Write the password into it.',
  example: { source: '~/.vault-password' },
});

export const vaultProgramNotExecutable = vaultPasswordFileAbsent.variant({
  message: ({ source }: { source: string }) =>
    `the vault password file ${source} is a program, but not executable`,
  fix: ({ source }) => `Run: chmod +x ${quote(source)}`,
  example: { source: 'vault-password.sh' },
});

export const vaultProgramWithoutOutput = vaultPasswordFileAbsent.variant({
  message: ({ source }: { source: string }) => `the vault password program ${source} prints nothing`,
  fix: 'Make it print the password.',
  example: { source: 'vault-password.sh' },
});

function notDecrypted(path: string, reason: string): string {
  return `${path} is encrypted by sops and cannot be decrypted: ${reason}`;
}

export const sopsFailed = declareError('SOPS_FAILED', {
  explanation:
    'fleet runs `sops --decrypt` for variables, chart values and manifests that sops has encrypted, and that was not possible.',
  message: ({ path, reason }: { path: string; reason: string }) => notDecrypted(path, reason),
  fix: ({ path }) => `To see the whole error, run: sops --decrypt ${quote(path)}`,
  example: { path: 'all.sops.yml', reason: 'sops took longer than 60 s' },
});

export const sopsNotInstalled = sopsFailed.variant({
  message: ({ path }: { path: string }) => notDecrypted(path, 'the program sops is not in PATH'),
  fix: 'Install sops (https://getsops.io) and make its key available, e.g. by SOPS_AGE_KEY_FILE.',
  example: { path: 'all.sops.yml' },
});

export const sopsKeyMissing = sopsFailed.variant({
  message: ({ path }: { path: string }) => notDecrypted(path, 'sops has no key for it'),
  fix: ({ path }) =>
    `Make the key available, e.g. by SOPS_AGE_KEY_FILE. To see which keys were tried, run: sops --decrypt ${quote(path)}`,
  example: { path: 'all.sops.yml' },
});

export const sopsFileEdited = sopsFailed.variant({
  message: ({ path }: { path: string }) => notDecrypted(path, 'it was changed or merged without sops'),
  fix: ({ path }) => `Restore the file, and make the change with: sops ${quote(path)}`,
  example: { path: 'all.sops.yml' },
});

export const sopsNotRun = sopsFailed.variant({
  message: ({ path }: { path: string }) => `${path} is encrypted by sops, which is not run`,
  fix: 'To check the file, run `fleet validate` without --no-programs where its key is available.',
  example: { path: 'all.sops.yml' },
});

export const sopsMetadataMissing = declareError('SOPS_METADATA_MISSING', {
  explanation:
    'A value is ciphertext of sops (`ENC[AES256_GCM,…]`), but its file lacks the `sops` block with the keys. The ciphertext would be used as the value.',
  message: ({ path }: { path: string }) =>
    `this value is encrypted by sops, but ${path} has no top-level sops block with which to decrypt it`,
  fix: 'Restore the file with its sops block; encrypted values cannot be moved to another file. If the ciphertext itself is meant, write !!str before it.',
  example: { path: 'db.yaml' },
});

export const encryptionUnsupported = declareError('ENCRYPTION_UNSUPPORTED', {
  explanation:
    'A file is encrypted, and is of a kind or format that fleet does not decrypt. It decrypts variables, chart values and manifests in YAML or JSON.',
  message: ({ path, tool }: { path: string; tool: 'sops' | 'ansible-vault' }) =>
    `${path} is encrypted by ${tool}, and fleet does not decrypt this kind of file`,
  fix: 'Decrypt it, and keep secrets in an encrypted file of variables (group_vars, vars_files) or of values_files.',
  example: { path: 'inventory.yml', tool: 'sops' },
});

export const sopsFormatUnsupported = encryptionUnsupported.variant({
  message: ({ path, format }: { path: string; format: string }) =>
    `${path} is encrypted by sops in the format ${format}, but must be YAML or JSON`,
  fix: 'Write its values as YAML, and encrypt that file.',
  example: { path: 'secrets.env', format: 'dotenv' },
});

export const vaultFileTooLarge = encryptionUnsupported.variant({
  message: ({ path }: { path: string }) =>
    `${path} is encrypted by ansible-vault and larger than 1 MiB, so fleet cannot decrypt it for copy`,
  fix: 'Decrypt it first with ansible-vault. To send it encrypted, set decrypt: false.',
  example: { path: 'files/backup.sql' },
});

export const sopsDocumentsMixed = encryptionUnsupported.variant({
  message: ({ path }: { path: string }) =>
    `${path} has a SopsSecret, which must stay encrypted, and other documents that sops has encrypted`,
  fix: 'Put the SopsSecret into a separate file.',
  example: { path: 'secrets.yaml' },
});

// Templates

export interface TemplateFailure {
  /** The message of the TemplateError. */
  readonly reason: string;
  /** The variable that has the template. */
  readonly variable?: string;
  /** The variable that was read, if it is another one. */
  readonly neededBy?: { readonly variable: string; readonly where?: Place };
  readonly expression?: string;
}

function failureText({ reason, variable, neededBy, expression }: TemplateFailure): string {
  const at = neededBy?.where === undefined ? '' : ` at ${formatPlace(neededBy.where)}`;
  const through = neededBy === undefined ? '' : ` (needed by "${neededBy.variable}"${at})`;
  const subject = variable === undefined ? '' : `variable "${variable}"${through}: `;
  return `${subject}${reason}${expression === undefined ? '' : ` in ${shorten(expression)}`}`;
}

function shorten(expression: string): string {
  const line = expression.replace(/\s+/g, ' ').trim();
  return line.length > 200 ? `${line.slice(0, 197)}...` : line;
}

export const templateUndefined = declareError('TEMPLATE_UNDEFINED', {
  explanation: 'A Jinja template uses a variable or a key that is not defined.',
  message: failureText,
  fix: 'Define it, correct the name, or write "| default(…)" after it.',
  example: { variable: 'api_endpoint', reason: "'domain' is undefined", expression: 'k3s.{{ domain }}' },
});

export const templateInterfaceMissing = templateUndefined.variant({
  message: failureText,
  fix: 'Name a network interface that the host has, with an address. If the hosts differ, set it in host_vars, or use ansible_default_ipv4.interface.',
  example: {
    variable: 'node_ip',
    reason: "'ansible_eth1' is undefined: node1 has no interface eth1; it has ens3 (192.0.2.11)",
    expression: '{{ ansible_eth1.ipv4.address }}',
  },
});

export const templateSyntax = declareError('TEMPLATE_SYNTAX', {
  explanation: 'A Jinja template has a syntax error.',
  message: failureText,
  fix: 'Correct the template. In YAML, !unsafe before a value keeps its braces: !unsafe "a{{b".',
  example: { variable: 'api_endpoint', reason: '{{ is not closed by }}', expression: 'k3s.{{ domain' },
});

export const templateFailed = declareError('TEMPLATE_FAILED', {
  explanation: 'A filter, lookup or operator of a Jinja template failed for the values that it was given.',
  message: failureText,
  fix: 'Correct the template or the value it is given.',
  example: { variable: 'max_pods', reason: 'division by zero', expression: '{{ 220 / zones }}' },
});

export const templateLimit = declareError('TEMPLATE_LIMIT', {
  explanation: 'A Jinja template needs too much time or memory.',
  message: failureText,
  fix: 'Make the template smaller.',
  example: { variable: 'labels', reason: 'the value is nested too deeply' },
});

export const templateNeedsFacts = declareError('TEMPLATE_NEEDS_FACTS', {
  explanation: 'A Jinja template uses facts of a host that fleet has not connected to.',
  message: failureText,
  fix: 'fleet gathers facts when it connects to the nodes of the cluster (`fleet facts`). For other hosts, write a literal value.',
  example: {
    variable: 'api_endpoint',
    reason: 'ansible_fqdn of proxy1 is a fact that has not been gathered yet',
    expression: '{{ hostvars.proxy1.ansible_fqdn }}',
  },
});

export const templateNeedsMachine = declareError('TEMPLATE_NEEDS_MACHINE', {
  explanation:
    'A Jinja template needs a program, an environment variable or a file that --no-programs forbids.',
  message: failureText,
  fix: 'To check it, run `fleet validate` without --no-programs where you trust the inventory.',
  example: {
    variable: 'ansible_user',
    reason: 'it needs the environment variable USER',
    expression: "{{ lookup('env', 'USER') }}",
  },
});

export const templateLoop = declareError('TEMPLATE_LOOP', {
  explanation:
    'The template of a variable needs the value of that same variable, directly or through others.',
  message: ({ chain }: { chain: readonly string[] }) =>
    `variables refer to each other in a loop: ${chain.join(' → ')}`,
  fix: 'Give one of the variables a value that does not depend on the others.',
  example: { chain: ['api_endpoint', 'api_vip', 'api_endpoint'] },
});

import type { ErrorObject } from 'ajv';
import { declareError } from '../../core/declare-error.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { jsonText } from '../../core/whole-number.ts';

function shownValue(value: unknown): string {
  if (value instanceof Secret) return 'a secret';
  const shown = jsonText(value) ?? String(value);
  return shown.length > 60 ? `${shown.slice(0, 57)}…` : shown;
}

interface InvalidArgument {
  readonly step: string;
  /** `undefined` if the violation concerns several arguments. */
  readonly argument?: string;
  readonly description?: string;
  readonly violation: Pick<ErrorObject, 'keyword' | 'params' | 'data' | 'message'>;
  readonly isSecret: boolean;
}

function violationText({ violation, isSecret }: InvalidArgument): string {
  const shown = isSecret ? 'a secret' : shownValue(violation.data);
  const params = violation.params as Record<string, unknown>;
  switch (violation.keyword) {
    case 'enum':
      return `is ${shown}, but must be one of ${(params.allowedValues as string[]).join(', ')}`;
    case 'type':
      return `is ${shown}, but must be ${String(params.type)}`;
    case 'minLength':
      if (params.limit === 1) return 'is empty';
      return `is ${shown}, but must have at least ${String(params.limit)} characters`;
    case 'pattern':
      return `is ${shown}, which is not valid`;
    default:
      return `is ${shown}: ${violation.message ?? 'not valid'}`;
  }
}

export const invalidArgument = declareError('INVALID_ARGUMENT', {
  explanation: 'An argument of a step has a type or a value that the step does not accept.',
  message: (details: InvalidArgument) =>
    `${details.step}: ${details.argument ?? 'its arguments'} ${violationText(details)}`,
  fix: ({ argument, description }) =>
    description === undefined ? 'Correct it.' : `${argument}: ${description}`,
  example: {
    step: 'package',
    argument: 'update_cache',
    description: 'Downloads the package lists first.',
    violation: { keyword: 'type', params: { type: 'boolean' }, data: 'daily' },
    isSecret: false,
  },
});

export const argumentGivenTwice = invalidArgument.variant({
  message: ({ step, argument, alias }: { step: string; argument: string; alias: string }) =>
    `${step}: ${argument} is given twice (${alias} is an alias)`,
  fix: 'Keep one of them.',
  example: { step: 'package', argument: 'name', alias: 'pkg' },
});

export const argumentsNotMapping = invalidArgument.variant({
  message: ({ step, value }: { step: string; value: unknown }) =>
    `${step}: takes a map of arguments, not ${shownValue(value)}`,
  fix: ({ step }) => `Write its arguments as \`name: value\`; see \`fleet doc ${step}\`.`,
  example: { step: 'copy', value: ['motd', '/etc/motd'] },
});

export const unknownArgument = declareError('UNKNOWN_ARGUMENT', {
  explanation: 'A task has an argument that its step does not take. `fleet doc STEP` lists the arguments.',
  message: ({
    step,
    argument,
  }: {
    step: string;
    argument: string;
    near?: string;
    known: readonly string[];
  }) => `${step}: has no argument ${argument}`,
  fix: ({ argument, near, known }) =>
    near === undefined ? `It takes ${known.join(', ') || 'none'}.` : `Write ${near} instead of ${argument}.`,
  example: { step: 'copy', argument: 'dst', near: 'dest', known: ['src', 'content', 'dest'] },
});

export const unsupportedArgument = unknownArgument.variant({
  message: ({ step, argument }: { step: string; argument: string; documentation: string }) =>
    `${step}: has no argument ${argument}`,
  fix: ({ documentation }) => documentation,
  example: {
    step: 'cron',
    argument: 'backup',
    documentation: 'Not supported: `backup`, `insertbefore` and `insertafter`.',
  },
});

export const missingArgument = declareError('MISSING_ARGUMENT', {
  explanation: 'A step or a command lacks an argument that it requires.',
  message: ({ step, argument }: { step: string; argument: string; description?: string }) =>
    `${step}: needs ${argument}`,
  fix: ({ argument, description = '' }) => `Add ${argument}: ${description}`,
  example: { step: 'hostname', argument: 'name', description: 'The host name.' },
});

export const argumentIgnored = declareError('ARGUMENT_IGNORED', {
  explanation:
    "A step accepts an argument of Ansible's module that has no effect in fleet, or none in this task.",
  message: ({ step, argument }: { step: string; argument: string; description?: string }) =>
    `${step}: '${argument}' has no effect in fleet`,
  fix: ({ description }) => `${description} Remove it to silence this warning.`,
  example: {
    step: 'setup',
    argument: 'gather_subset',
    description: 'Ignored: all facts are gathered in one query.',
  },
});

const removeArgument = 'Remove the argument, or correct the task.';

export const executableIgnored = argumentIgnored.variant({
  message: 'executable has no effect: command uses no shell; the step shell does',
  fix: removeArgument,
});

export const aptCleanupIgnored = argumentIgnored.variant({
  message: ({ argument }: { argument: 'autoclean' | 'autoremove' }) =>
    `${argument} has no effect: as in Ansible, a task without packages only updates the cache`,
  fix: removeArgument,
  example: { argument: 'autoremove' },
});

export const linkModeIgnored = argumentIgnored.variant({
  message: ({ path }: { path: string }) =>
    `mode has no effect: ${path} is a link; give the path of its target`,
  fix: removeArgument,
  example: { path: '/etc/resolv.conf' },
});

export const danglingLinkAttributesIgnored = argumentIgnored.variant({
  message: ({ path }: { path: string }) =>
    `owner, group or mode has no effect: the target of ${path} does not exist, and follow is not false`,
  fix: removeArgument,
  example: { path: '/usr/local/bin/kubectl' },
});

export const forceBasicAuthIgnored = argumentIgnored.variant({
  message: 'force_basic_auth has no effect: the user name and password are sent with the first request',
  fix: removeArgument,
});

export const tmpDestIgnored = argumentIgnored.variant({
  message: 'tmp_dest has no effect: the temporary file is created next to dest',
  fix: removeArgument,
});

export const decompressIgnored = argumentIgnored.variant({
  message: 'decompress has no effect: the file is stored as the server sends it',
  fix: removeArgument,
});

export const runlevelIgnored = argumentIgnored.variant({
  message: 'runlevel has no effect: the host runs systemd',
  fix: removeArgument,
});

export const encodingIgnored = argumentIgnored.variant({
  message: 'encoding has no effect: patterns and new text are UTF-8, and other bytes stay as they are',
  fix: removeArgument,
});

export const expiresIgnored = argumentIgnored.variant({
  message:
    'expires has no effect: as with useradd, a new system account does not expire; the next run sets it',
  fix: removeArgument,
});

export const chainIgnored = argumentIgnored.variant({
  message: 'chain has no effect: the task has neither a rule nor chain_management',
  fix: removeArgument,
});

export const localFactInvalid = declareError('LOCAL_FACT_INVALID', {
  explanation: 'A *.fact file on a host is neither JSON nor INI, or is a program that failed.',
  message: ({ reasons }: { reasons: readonly string[] }) =>
    `a local fact cannot be read: ${reasons.join('; ')}`,
  fix: 'Correct the file on the host; until then its entry in ansible_local holds this error.',
  example: { reasons: ['/etc/ansible/facts.d/rack.fact is neither JSON nor INI'] },
});

export const patternEmpty = declareError('PATTERN_EMPTY', {
  explanation:
    'The pattern of a lineinfile task is an empty string, often because a variable in it is empty.',
  message: 'regexp or search_string is empty, so it matches every line, and one of them is replaced',
  fix: "Check the variable in it. To match every line on purpose, write regexp: '^'.",
});

export const sysctlNotAtBoot = declareError('SYSCTL_NOT_AT_BOOT', {
  explanation: 'A kernel parameter is written to a file that the host does not load when it boots.',
  message: ({ name, value, file }: { name: string; value: string; file: string }) =>
    `${name} is ${value} only until the next boot, because ${file} is not read at boot`,
  fix: 'Choose a sysctl_file in /etc/sysctl.d whose name ends in .conf.',
  example: { name: 'vm.swappiness', value: '10', file: '/etc/sysctl.d/swap' },
});

export const sysctlReplacedAtBoot = declareError('SYSCTL_REPLACED_AT_BOOT', {
  explanation:
    'A kernel parameter has the desired value now, but a sysctl file will set another value at the next boot.',
  message: ({
    name,
    value,
    file,
    later,
  }: {
    name: string;
    value: string;
    file: string;
    later: { path: string; value: string };
  }) =>
    `${name} is ${value} only until the next boot, because ${later.path} then sets it to ${later.value}, after ${file}`,
  fix: ({ later }) => `Remove the line from ${later.path}, or choose a sysctl_file whose name sorts later.`,
  example: {
    name: 'vm.swappiness',
    value: '10',
    file: '/etc/sysctl.d/50-swap.conf',
    later: { path: '/etc/sysctl.d/99-tuning.conf', value: '60' },
  },
});

export const pathSkipped = declareError('PATH_SKIPPED', {
  explanation: 'A find task could not search all of its paths, so its result may be incomplete.',
  message: ({ skipped }: { skipped: readonly (readonly [path: string, reason: string])[] }) =>
    `find skipped paths: ${skipped.map((one) => one.join(' ')).join('; ')}`,
  fix: 'Correct paths, or use become.',
  example: { skipped: [['/var/log/pods', 'cannot be read: Permission denied']] },
});

export const passwordNotHashed = declareError('PASSWORD_NOT_HASHED', {
  explanation:
    'The password of a user task must be a crypt(5) hash. With plain text, the user cannot log in by password.',
  message: ({ user }: { user: string }) =>
    `the password of ${user} does not look like a hash, and is stored as it is`,
  fix: "Use openssl passwd -6, or Jinja's password_hash('sha512').",
  example: { user: 'deploy' },
});

export const repositoriesSkipped = declareError('REPOSITORIES_SKIPPED', {
  explanation: 'The package manager of a host could not read some repositories, and continued without them.',
  message: (repositories: readonly string[]) =>
    `the package manager skipped repositories with errors, which may have newer packages: ${repositories.join(', ')}`,
  fix: 'Repair or disable them on the host.',
  example: ['epel'],
});

export const downloadUnverified = declareError('DOWNLOAD_UNVERIFIED', {
  explanation: 'An unarchive task downloads an archive, and has no checksum to compare it with.',
  message: ({ url }: { url: string }) =>
    `${url} is unpacked without verification: 'unarchive' has no checksum`,
  fix: "Add 'checksum: sha256:HEX', or 'checksum: sha256:URL' with the URL of a checksum file.",
  example: { url: 'https://example.com/tool.tar.gz' },
});

export const fetchLeavesDest = declareError('FETCH_OUTSIDE_DEST', {
  explanation:
    '`fetch` appends src to dest, and `..` in src would lead to another directory of the control node.',
  message: ({ src, directory }: { src: string; directory: string }) =>
    `the copy of ${src} would be outside of ${directory}`,
  fix: 'Write src without "..", or set flat: true and name the file in dest.',
  example: { src: '/../../etc/hosts', directory: '/home/ops/fetched/node1' },
});

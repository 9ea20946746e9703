import { declareError, runAgain } from './declare-error.ts';
import type { NotText } from './user-text.ts';

export const fileRefused = declareError('FILE_REFUSED', {
  explanation: 'A file system of the control node is full, read-only, or denies access.',
  message: ({ path = 'a file', reason }: { path?: string; reason: string }) =>
    `cannot access ${path} on the control node: ${reason}`,
  fix: (_details, context) =>
    `Free up disk space, correct the permissions or choose another path, then ${runAgain(context)}.`,
  example: { path: '/home/ops/.kube/config', reason: 'permission denied' },
});

export const internal = declareError('INTERNAL', {
  explanation: 'fleet has reached a state that it should never reach.',
  message: ({ reason }: { reason: string }) => `there is a bug in fleet: ${reason}`,
  fix: 'Run again with FLEET_DEBUG=1 and report what it prints.',
  example: { reason: 'Cannot read properties of undefined' },
});

export const fileUnreadable = declareError('FILE_UNREADABLE', {
  explanation:
    'A file or directory on the control node is missing, cannot be read, or does not have the expected format or encoding.',
  message: ({ path, reason }: { path: string; reason: string; fix?: string }) =>
    `cannot read ${path}: ${reason}`,
  fix: ({ fix = 'Check that the file exists and is readable.' }) => fix,
  example: { path: 'certs/ca.pem', reason: 'no such file or directory' },
});

export const fileNotText = fileUnreadable.variant({
  message: ({ path, cause }: { path: string; cause: Pick<NotText, 'message' | 'fix'> }) =>
    `cannot read ${path}: it is ${cause.message}`,
  fix: ({ cause }) => cause.fix,
  example: { path: 'images.txt', cause: { message: 'a PDF document', fix: 'Save it as plain text.' } },
});

export const fileTooLarge = fileUnreadable.variant({
  message: ({ path, limit }: { path: string; limit: number }) =>
    `${path} is larger than ${limit / 2 ** 20} MiB`,
  fix: 'Check that this is the right file, or split it.',
  example: { path: 'manifests/crds.yaml', limit: 67_108_864 },
});

export const fileNotRegular = fileUnreadable.variant({
  message: ({ path }: { path: string }) => `${path} is not a regular file`,
  fix: 'Save the content in a file: a pipe or a device cannot be read here.',
  example: { path: '/dev/stdin' },
});

export const directoryLinkedTooOften = fileUnreadable.variant({
  message: ({ path, root, limit }: { path: string; root: string; limit: number }) =>
    `symlinks below ${root} lead to the directory ${path} on more than ${limit} paths`,
  fix: 'Remove the symlinks that lead to other directories with symlinks.',
  example: { path: '/srv/chart/shared', root: '/srv/chart', limit: 100 },
});

export const directoryNotCreated = declareError('FOLDER_UNMAKABLE', {
  explanation: 'fleet needs a directory on the control node, and the file system does not allow creating it.',
  message: ({ path, reason }: { path: string; reason: string }) =>
    `the directory ${path} cannot be created: ${reason}`,
  fix: 'Choose a path in a writable location.',
  example: { path: '/srv/airgap', reason: 'permission denied' },
});

export const invalidTar = declareError('TAR_WRONG', {
  explanation: 'A tar archive is damaged or incomplete, or has entries that fleet does not unpack.',
  message: ({ path = 'the archive', reason }: { path?: string; reason: string }) =>
    `${path} cannot be unpacked: ${reason}`,
  fix: 'Copy the archive from fleet airgap pack again, with all its parts.',
  example: { path: 'k3s.tar', reason: 'it ends too early; a part is missing or truncated' },
});

export const invalidTimeoutFactor = declareError('TIMEOUT_FACTOR_INVALID', {
  explanation: 'The environment variable that multiplies all deadlines has an invalid value.',
  message: ({ value, largest }: { value: string | undefined; largest: number }) =>
    `FLEET_TIMEOUT_FACTOR must be a whole number from 1 to ${largest}, not ${JSON.stringify(value)}`,
  fix: 'Set for example FLEET_TIMEOUT_FACTOR=5, or unset it.',
  example: { value: '1.5', largest: 100 },
});

export const flagTimeMalformed = declareError('FLAG_VALUE', {
  explanation: 'A flag has no value, or a value that it does not accept.',
  message: ({ name, value }: { name: string; value: string }) =>
    `--${name} takes a time greater than 0, not ${JSON.stringify(value)}`,
  fix: ({ name }) => `Write seconds or a unit: --${name} 20, --${name} 10m.`,
  example: { name: 'timeout', value: 'soon' },
});

export const flagNeedsAll = declareError('FLAG_MEANINGLESS', {
  explanation: 'A flag does not apply to this command, or cannot be combined with another flag.',
  message: ({ flag }: { flag: string }) => `${flag} applies only to runs on several clusters`,
  fix: 'Add --all, or leave it out.',
  example: { flag: '--waves' },
});

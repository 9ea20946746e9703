import { declareError, runAgain } from '../../core/declare-error.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';

export const rebootRefused = declareError('REBOOT_REFUSED', {
  explanation: 'The init system did not reboot a host. Since systemd 257 an inhibitor lock also binds root.',
  message: ({ stderr }: { stderr: string }) => `the host refused to reboot${stderr && `: ${stderr}`}`,
  fix: (_details, context) =>
    `Remove the cause, and ${runAgain(context)}. On the host, \`systemd-inhibit --list\` shows the programs that block a reboot.`,
  example: { stderr: 'Call to Reboot failed: Operation denied due to active block inhibitor' },
});

export const rebootTimedOut = declareError('REBOOT_TIMED_OUT', {
  explanation: 'A host did not answer with a new boot id within the timeout of its reboot.',
  /** @param reason why it is unreachable; absent if it still answers with the old boot id */
  message: ({ seconds, reason = 'it has not gone down' }: { seconds: number; reason?: string }) =>
    `the host did not come back within ${seconds} s of its reboot: ${reason}`,
  fix: (_details, context) =>
    `Check its console; when the host is up, ${runAgain(context)}. ${slowHostAdvice}`,
  example: { seconds: 600, reason: 'connection refused' },
});

export const fetchFailed = declareError('FETCH_FAILED', {
  explanation: 'A file on a host could not be read while fleet copied it to the control node.',
  message: ({ source, stderr, status }: { source: string; stderr: string; status: number }) =>
    `${source} could not be read: ${stderr || `exit status ${status}`}`,
  fix: 'Check the file on the host, then run again.',
  example: { source: '/var/log/syslog', stderr: 'tail: error reading: Input/output error', status: 1 },
});

export const fetchDamaged = declareError('FETCH_DAMAGED', {
  explanation:
    'A file that fleet copied from a host to the control node does not match the original, and was discarded.',
  message: ({ source, expected, got }: { source: string; expected: string; got: string }) =>
    `${source} arrived damaged: expected sha256 ${expected}, got ${got}`,
  fix: 'Run again when no process is writing to the file.',
  example: { source: '/var/log/syslog', expected: '9f86d081…', got: '60303ae2…' },
});

export const fileChanged = declareError('FILE_CHANGED', {
  explanation:
    'A file on the control node has another checksum than when its upload was planned, so it was not sent.',
  message: ({ path, expected, got }: { path: string; expected: string; got: string }) =>
    `${path} changed since the plan: expected sha256 ${expected}, got ${got}`,
  fix: 'The file changed while fleet ran, or is damaged: run again.',
  example: { path: 'files/app.tar.gz', expected: '9f86d081…', got: '60303ae2…' },
});

export const fileUnwritable = declareError('FILE_UNWRITABLE', {
  explanation: 'fleet cannot create or replace a file on the control node.',
  message: ({ path, target, reason }: { path: string; target: string; reason: string }) =>
    `cannot write ${path}${target === path ? '' : `, a link to ${target}`}: ${reason}`,
  fix: 'Check that the file and its directory are writable, and that the disk has free space.',
  example: { path: '/home/ops/.kube/config', target: '/home/ops/.kube/config', reason: 'permission denied' },
});

export const lockFileUnwritable = fileUnwritable.variant({
  message: ({ lock, reason }: { lock: string; reason: string }) => `cannot create ${lock}: ${reason}`,
  fix: 'Check that the directory is writable and that the disk has free space.',
  example: { lock: '/home/ops/.kube/config.lock', reason: 'permission denied' },
});

export const fileLocked = declareError('FILE_LOCKED', {
  explanation:
    'The lock file beside a file on the control node, such as a kubeconfig, was not removed in time.',
  message: ({ lock, seconds }: { lock: string; seconds: number }) =>
    `another program has been changing the file for ${seconds} s: ${lock} exists`,
  fix: ({ lock }) => `If no kubectl, kind or fleet is running, one was interrupted: rm ${lock}`,
  example: { lock: '/home/ops/.kube/config.lock', seconds: 10 },
});

export const linkIntoMissingDirectory = declareError('LINK_BROKEN', {
  explanation: 'A file that fleet must write on the control node is a symlink that leads nowhere.',
  message: ({ path, target, directory }: { path: string; target: string; directory: string }) =>
    `${path} is a link to ${target}, but the directory ${directory} does not exist`,
  fix: ({ path }) => `Mount or create that directory, or remove the link: rm ${path}`,
  example: { path: '/home/ops/.kube/config', target: '/mnt/vault/kubeconfig', directory: '/mnt/vault' },
});

export const linkLoop = linkIntoMissingDirectory.variant({
  message: ({ path }: { path: string }) => `${path} is part of a symlink loop`,
  fix: ({ path }) => `Remove it: rm ${path}`,
  example: { path: '/home/ops/.kube/config' },
});

export const promptSkipped = declareError('PROMPT_SKIPPED', {
  explanation: 'A `pause` task has a prompt that nobody can answer. As in Ansible, the run continues.',
  message: 'pause does not wait for input, because there is no terminal',
  fix: 'Run it on a terminal, or give the value with -e and skip the task with `when`.',
});

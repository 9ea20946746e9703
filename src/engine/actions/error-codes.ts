import { declareError, runAgain, type TextContext } from '../../core/declare-error.ts';
import { internal } from '../../core/error-codes.ts';
import { slowHostAdvice } from '../../core/timeout-factor.ts';

/** How many lines of a failed command an error shows. */
const shownLines = 12;

/** How kubectl, curl, wget and fleet's scripts report a missed deadline. */
const timeoutWords = /timed out|(?:timeout|deadline) (?:exceeded|reached)|^waited \d+ s/im;

function lastLines(output: string): string {
  return output.split('\n').slice(-shownLines).join('\n');
}

function quotedOutput(output: string): string {
  return output === '' ? '' : `:\n${lastLines(output)}`;
}

function fixAndResume(context: TextContext): string {
  return `Fix the reported problem, then ${runAgain(context)}: it continues where it stopped.`;
}

export const commandExited = declareError('COMMAND_FAILED', {
  explanation:
    'A command exited with an error: a script on a host, or a fleet command for one of several clusters.',
  message: ({ what, status, output }: { what: string; status: number; output: string }) =>
    `${what} failed with exit status ${status}${quotedOutput(output)}`,
  fix: ({ output }, context) =>
    `${fixAndResume(context)}${timeoutWords.test(lastLines(output)) ? ` ${slowHostAdvice}` : ''}`,
  example: { what: 'restart nginx', status: 1, output: 'Job for nginx.service failed.' },
});

export const targetKeptChanging = declareError('CHANGED_MEANWHILE', {
  explanation:
    'Another process changed a file or an object between the check of fleet and its change, so fleet did not make the change.',
  message: ({ what, output }: { what: string; output: string }) =>
    `${what}: the target kept changing after fleet checked it${quotedOutput(output)}`,
  fix: (_details, { command = 'the same command' }) =>
    `Another process is changing it too. Run ${command} again when that process has finished.`,
  example: { what: 'delete the Node node1', output: '' },
});

export const notConverged = declareError('NOT_CONVERGED', {
  explanation: 'fleet checks a host again after each change, and the step would still change it.',
  message: ({ because }: { because: string }) =>
    `its actions succeeded, but there is still something to change: ${because}`,
  fix: 'Another process on the host reverts the change, or the change has no effect there. Check the reported difference.',
  example: { because: 'the content of /etc/resolv.conf differs' },
});

export const performedInCheckMode = internal.variant({
  message: ({ task }: { task: string }) => `check mode was about to perform the task '${task}'`,
  example: { task: 'Restart nginx' },
});

export interface FailedWait {
  readonly what: string;
  /** From `holds` or `hopeless`. */
  readonly reason: string;
  /** The result of the wait's `evidence`; empty if there is none. */
  readonly evidence: string;
}

function reasonWithEvidence({ reason, evidence }: FailedWait): string {
  return evidence === '' ? reason : `${reason}\n${evidence}`;
}

export const waitTimedOut = declareError('WAIT_TIMED_OUT', {
  explanation: 'A condition was not met before its deadline.',
  message: (wait: FailedWait & { seconds: number }) =>
    `waited ${wait.seconds} s for ${wait.what}: ${reasonWithEvidence(wait)}`,
  fix: (_wait, context) => fixAndResume(context),
  example: { seconds: 180, what: 'k3s to stop', reason: 'it is deactivating', evidence: '' },
});

export const waitHopeless = declareError('WAIT_HOPELESS', {
  explanation:
    'A wait cannot succeed any more, for example because k3s exits at each start. The error gives the reason.',
  message: (wait: FailedWait) => `stopped waiting for ${wait.what}: ${reasonWithEvidence(wait)}`,
  fix: (_wait, context) => fixAndResume(context),
  example: { what: 'k3s to start', reason: 'k3s exited: no space left on device', evidence: '' },
});

export const runInterrupted = declareError('INTERRUPTED', {
  explanation: 'Ctrl-C, a signal or a lost lock stopped the run before the host had finished its tasks.',
  message: ({ nextTask }: { nextTask?: string }) =>
    nextTask === undefined ? 'interrupted' : `interrupted before "${nextTask}"`,
  fix: 'Run the same command again: it continues where it stopped.',
  example: { nextTask: 'Start or restart k3s' },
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

import { declareError, runAgain, type TextContext } from '../core/declare-error.ts';
import { noSpaceWords } from '../core/system-failure.ts';
import { slowHostAdvice } from '../core/timeout-factor.ts';

export const refused = declareError('REFUSED', {
  explanation:
    'A step has refused to act on a host, and has changed nothing. The step gives the reason and the fix.',
  message: ({ because }: { because: string; fix: string }) => because,
  fix: ({ fix }) => fix,
  example: { because: '/etc/motd is a directory', fix: 'Remove the directory, or choose another path.' },
});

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
    noSpaceWords.test(lastLines(output))
      ? `Free up space on the host (see df -h and df -i), then ${runAgain(context)}: it continues where it stopped.`
      : `${fixAndResume(context)}${timeoutWords.test(lastLines(output)) ? ` ${slowHostAdvice}` : ''}`,
  example: { what: 'restart nginx', status: 1, output: 'Job for nginx.service failed.' },
});

export const requestFailed = declareError('REQUEST_FAILED', {
  explanation: "Kubernetes' API refused a change, or did not answer.",
  message: ({ what, output }: { what: string; output: string }) => `${what} failed${quotedOutput(output)}`,
  fix: ({ output }, context) =>
    `${fixAndResume(context)}${output.includes('has not answered') ? ` ${slowHostAdvice}` : ''}`,
  example: { what: 'label node1', output: 'admission webhook "labels.example.com" denied the request' },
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

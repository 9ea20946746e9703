import { declareError } from '../../core/declare-error.ts';
import { visible } from '../../core/terminal-text.ts';
import { exampleShortage, type Shortage, shortageAdvice, shortageText } from '../hosts/file-systems.ts';
import { lockDirectory } from './lock-files.ts';

const exampleOwner = 'ops@laptop, process 4242 of 3f2a9c1b7d05, run 20260301-120000-a1b2';

export const locked = declareError('LOCKED', {
  explanation: 'Another run is changing a host, or has changed it since this run made its plan.',
  message: ({ host, owner }: { host: string; owner: string; staleAfterSeconds: number }) =>
    `another run holds the lock on ${host}: ${visible(owner)}`,
  fix: ({ staleAfterSeconds }) =>
    `Wait until it has ended. The lock of a run that crashed expires after ${staleAfterSeconds} s.`,
  example: { host: 'server1', owner: exampleOwner, staleAfterSeconds: 90 },
});

/** The same code as for a run that comes a moment earlier: trying again is right for both. */
export const overtaken = locked.variant({
  message: ({ host, owner }: { host: string; owner: string }) =>
    `another run has held the lock on ${host} since this run observed the host, so its plan is out of date: ${visible(owner)}`,
  fix: 'Check that your inventory has the changes of the other run, then run the same command again.',
  example: { host: 'server1', owner: exampleOwner },
});

export const lockLost = declareError('LOCK_LOST', {
  explanation:
    'The lock of this run expired or was removed, for example while the control node slept, so the run has stopped.',
  message: ({ host, owner }: { host: string; owner: string | undefined }) => {
    const successor =
      owner === undefined ? 'an earlier release of fleet, or somebody has removed the lock' : visible(owner);
    return `another run has taken over the lock on ${host}, so this run changes nothing more: ${successor}`;
  },
  fix: 'See what the other run applied (fleet history), update your inventory, and make a new plan.',
  example: { host: 'server1', owner: exampleOwner },
});

export const lockUnconfirmed = declareError('LOCK_UNCONFIRMED', {
  explanation:
    'The run could not renew its lock and has stopped, because another run may have taken it over.',
  message: (doubt: { hosts: readonly string[] } & ({ waitedSeconds: number } | { refusals: number })) => {
    const reason =
      'refusals' in doubt
        ? `the host has refused ${doubt.refusals} actions in a row`
        : `no answer for ${doubt.waitedSeconds} s`;
    return `cannot confirm that this run still holds the lock on ${doubt.hosts.join(', ')}, so it changes nothing more: ${reason}`;
  },
  fix: `Check the connection, and that ${lockDirectory} can be written. Then run the same command again: it continues where it stopped.`,
  example: { hosts: ['server1'], waitedSeconds: 120 },
});

export const lockInDoubt = declareError('LOCK_IN_DOUBT', {
  explanation:
    'The run has not renewed its lock in time. It changes nothing until a server confirms the lock.',
  message: ({ leaders, seconds }: { leaders: readonly string[]; seconds: number }) =>
    `waiting up to ${seconds} s for ${leaders.join(' or ')} to confirm that this run still holds the lock`,
  fix: 'Check the connection to the servers, and that their /run is not full.',
  example: { leaders: ['server1', 'server2'], seconds: 120 },
});

export const lockFailed = declareError('LOCK_FAILED', {
  explanation: 'fleet locks a host before it changes it, and could not create the lock there.',
  message: ({ stderr }: { stderr: string }) => `cannot take the lock ${lockDirectory}: ${visible(stderr)}`,
  fix: 'fleet needs root on the host: check ansible_become and ansible_become_method.',
  example: { stderr: 'mkdir: Permission denied' },
});

export const noSpaceForLock = lockFailed.variant({
  message: (shortage: Shortage) => `cannot take the lock ${lockDirectory}: ${shortageText(shortage)}`,
  fix: shortageAdvice,
  example: exampleShortage('/run', 0),
});

export const lockLeaseInvalid = declareError('LOCK_LEASE_INVALID', {
  explanation:
    'FLEET_LOCK_LEASE, which sets how long the locks of a run outlast their last heartbeat, is not valid.',
  message: ({ text, shortest, longest }: { text: string; shortest: number; longest: number }) =>
    `FLEET_LOCK_LEASE must be a whole number of seconds from ${shortest} to ${longest}, not ${JSON.stringify(text)}`,
  fix: 'Set for example FLEET_LOCK_LEASE=30, or unset it.',
  example: { text: '2m', shortest: 3, longest: 90 },
});

export const unfinishedJob = declareError('UNFINISHED_JOB', {
  explanation: 'Work of an interrupted run, such as a package installation, is still running on a host.',
  message: ({ processes }: { processes: readonly string[] }) =>
    `an earlier run was interrupted, and its work is still running (process ${processes.join(', ')}); fleet ends a drain or an upload, and waits for anything else`,
  advice: 'Wait: fleet continues when the job has ended.',
  example: { processes: ['4242'] },
});

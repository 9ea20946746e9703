import type { Flag } from '../flags.ts';
import type { Argument } from './entry.ts';

export const pattern: Argument = {
  name: '[pattern]',
  description: 'An Ansible host pattern. Default: all.',
  completes: 'pattern',
};

/** Flag groups of a command that changes hosts. */
export const changeGroups = ['inventory', 'connection', 'run', 'output'] as const;

export const readOnlyGroups = ['inventory', 'connection', 'output'] as const;

/** Flag groups of commands that also accept --all. */
export const changeClusterGroups = ['inventory', 'connection', 'run', 'clusters', 'output'] as const;
export const readOnlyClusterGroups = ['inventory', 'connection', 'clusters', 'output'] as const;

/** Flag groups of a disruptive command, which changes several clusters in waves. */
export const waveGroups = ['inventory', 'connection', 'run', 'clusters', 'waves', 'output'] as const;

/** For commands that touch every node. */
export const tolerateDown = {
  flags: '--tolerate-down',
  description:
    'Skip unreachable agents, and unreachable servers as long as the others keep quorum. Skipped hosts are listed and do not count as failures.',
} as const satisfies Flag;

/** For commands that wait for workloads. */
export const acceptUnavailable = {
  flags: '--accept-unavailable',
  description:
    'Continue without the workloads that an earlier run has left unavailable, and without a node that has failed its check. All others are still protected.',
} as const satisfies Flag;

/** For commands that apply the inventory. */
export const olderCommit = [
  {
    flags: '--allow-older-commit',
    description:
      'Go back: apply the inventory although its git branch is behind the commit that was last applied.',
  },
  {
    flags: '--refuse-older-commit',
    description:
      'Refuse to go back also on a detached HEAD, as in a pipeline that is run again. Overrides --allow-older-commit.',
  },
] as const satisfies readonly Flag[];

/** For commands that destroy data. */
export const confirm = {
  flags: '--confirm <cluster>',
  description: 'The name of the cluster, for use without a terminal.',
} as const satisfies Flag;

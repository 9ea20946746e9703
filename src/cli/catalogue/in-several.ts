import type { Argument } from '../command.ts';
import type { Flag } from '../flags.ts';

/** The optional host pattern of a command. */
export const pattern: Argument = {
  name: '[pattern]',
  description: 'An Ansible host pattern. Default: all.',
  completes: 'pattern',
};

/** The groups of flags of a command that changes hosts. */
export const all = ['inventory', 'connection', 'run', 'output'] as const;

/** The groups of flags of a command that changes nothing. */
export const looking = ['inventory', 'connection', 'output'] as const;

/** The same two for commands that also take several clusters: with --all. */
export const allOfSeveral = ['inventory', 'connection', 'run', 'clusters', 'output'] as const;
export const lookingAtSeveral = ['inventory', 'connection', 'clusters', 'output'] as const;

/** The groups of flags of a command that interrupts clusters, so that several are changed in waves. */
export const inWaves = ['inventory', 'connection', 'run', 'clusters', 'waves', 'output'] as const;

/** For commands that touch every node. */
export const tolerateDown: Flag = {
  flags: '--tolerate-down',
  description:
    'Skip unreachable agents, and unreachable servers as long as the others keep quorum. Skipped hosts are listed and do not count as failures.',
};

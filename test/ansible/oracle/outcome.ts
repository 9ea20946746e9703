import type { TaskStatus } from '../../../src/engine/event.ts';

/** The versions of ansible-core whose results count as correct. */
export const ansibleVersions = { '2.18': '2.18.19', '2.19': '2.19.15' } as const;
export type AnsibleVersion = keyof typeof ansibleVersions;

/**
 * What runs a playbook. `one-by-one` is fleet with `RunOptions.oneByOne`. `2.18-forked` is ansible-core 2.18 that forks for a module
 * instead of starting Python, which is several times faster.
 */
export type Runner = 'fleet' | 'one-by-one' | '2.18-forked' | AnsibleVersion;

/** One line of the worker's standard input. */
export interface RunRequest {
  readonly runner: Runner;
  readonly playbook: string;
}

/** Ansible's word for each status of fleet. */
export const ansibleStatuses: Readonly<Record<TaskStatus, string>> = {
  unchanged: 'ok',
  changed: 'changed',
  'would-change': 'changed',
  skipped: 'skipped',
  failed: 'failed',
  'failed-ignored': 'failed',
};

/** What a runner reports of a playbook. Tasks are identified by their names. */
export interface Report {
  /** `ok`, `changed`, `skipped` or `failed`, once per run of the task or loop item. */
  readonly statuses: Readonly<Record<string, readonly string[]>>;
  /** The messages of `debug` tasks, which is how playbooks show registered results. */
  readonly messages: Readonly<Record<string, readonly unknown[]>>;
  readonly result: 'succeeded' | 'failed' | 'refused';
  /** Error messages for people; they are not compared. */
  readonly errors: readonly string[];
  /** Only fleet counts them. */
  readonly roundTrips?: number;
}

export interface Outcome extends Report {
  /** The files, accounts, packages and units afterwards. */
  readonly state: Readonly<Record<string, string>>;
}

import type { Decision } from '../engine/approval/decisions.ts';

/** Identifies a task on a host in two plans. */
export function decisionKey({ host, play, task, item }: Omit<Decision, 'digest'>): string {
  return JSON.stringify([host, play, task, item]);
}

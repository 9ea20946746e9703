import type { Danger } from '../../engine/approval/danger.ts';

/** The number of members that etcd needs: two of three, three of five. */
export function quorumOf(members: number): number {
  return Math.floor(members / 2) + 1;
}

/** The restart of a server without which no API answers. */
export function apiInterrupted(server: string): Danger {
  return { kind: 'interrupts', what: `restart ${server}: the API is away for some seconds`, cluster: true };
}

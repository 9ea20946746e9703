import type { ClusterState } from '../clusters/cluster-row.ts';
import type { Palette } from './color.ts';

/** The colour of each cluster state, in display order: states that need attention come first. */
export const statePaints = {
  failed: 'red',
  changed: 'yellow',
  postponed: 'yellow',
  working: 'cyan',
  waiting: 'dim',
  well: 'green',
} as const satisfies Readonly<Record<ClusterState, keyof Palette>>;

export const stateOrder = Object.keys(statePaints) as readonly ClusterState[];

/** State labels for read-only commands, where `changed` means that drift was found. */
export const stateWords = {
  failed: 'failed',
  changed: 'drifted',
  postponed: 'postponed',
  working: 'working',
  waiting: 'waiting',
  well: 'ok',
} as const satisfies Readonly<Record<ClusterState, string>>;

import type { ClusterState } from '../clusters/cluster-row.ts';
import type { Palette } from './color.ts';

/** The states of clusters with their colours, in the order in which lists show them: what needs a person comes first. */
export const statePaints = {
  failed: 'red',
  changed: 'yellow',
  postponed: 'yellow',
  working: 'cyan',
  waiting: 'dim',
  well: 'green',
} as const satisfies Readonly<Record<ClusterState, keyof Palette>>;

export const stateOrder = Object.keys(statePaints) as readonly ClusterState[];

/** How `fleet status` calls the states: it has changed nothing, but found what differs from the inventory. */
export const stateWords = {
  failed: 'failed',
  changed: 'drifted',
  postponed: 'postponed',
  working: 'working',
  waiting: 'waiting',
  well: 'ok',
} as const satisfies Readonly<Record<ClusterState, string>>;

import type { MoveRecord } from '../facts/cluster-record.ts';
import type { Pod } from '../workloads/workload-state.ts';
import { whyNotBack } from './claim-pods.ts';
import { type MovedVolume, newCopyPath, oldCopyPath } from './rules/move.ts';

/** Decides how an open move ends, from what its nodes and the API show now. A pure function. */

/** The paths of the move that exist on a host. `lost`: it is out of reach, and no longer a node of the cluster. */
export type Directories = readonly string[] | 'unreachable' | 'lost';

export interface MoveState {
  readonly from: Directories;
  readonly to: Directories;
  readonly pods: readonly Pod[];
  /** None of its PersistentVolumes exists, so no pod can start. */
  readonly isUnbound: boolean;
  /** The two copies have been compared, and no pod has written to the new one. */
  readonly isUnwritten: boolean;
}

export type MoveEnding =
  /** The old copy is deleted. */
  | { readonly next: 'finish' }
  /** The new copy is deleted. */
  | { readonly next: 'undo' }
  /** Both copies stay, and the volumes are bound to the new one. `mayWithdraw`: no pod is known to have started there. */
  | { readonly next: 'keep'; readonly reason: string; readonly mayWithdraw: boolean }
  /** Nothing can be decided without this host. */
  | { readonly next: 'wait'; readonly host: string }
  /** A host or a copy is gone. Nothing is deleted, and the user chooses among what is left. */
  | { readonly next: 'abandon'; readonly boundTo: 'from' | 'to' };

export function endOfMove(move: MoveRecord, state: MoveState): MoveEnding {
  const { volumes, phase } = move;
  const has = (directories: Directories, path: string): boolean =>
    typeof directories !== 'string' && directories.includes(path);
  const onSource = (path: string): boolean => has(state.from, path);
  const onTarget = (path: string): boolean => has(state.to, path);
  const hasOldCopy = (volume: MovedVolume): boolean => onSource(oldCopyPath(volume));
  // The kubelet creates a missing `hostPath` again, empty, so the directory alone does not show that it has the data.
  const isAtSource = (volume: MovedVolume): boolean => onSource(volume.path) !== hasOldCopy(volume);
  if (
    volumes.every((one) => onSource(one.path) && !hasOldCopy(one) && !onTarget(one.path)) &&
    phase !== 'done'
  )
    return { next: 'undo' };
  const isInPlace = phase !== 'copying' && volumes.every(({ path }) => onTarget(path));
  for (const end of ['from', 'to'] as const)
    if (state[end] === 'unreachable') return { next: 'wait', host: move[end].host };
  if (!isInPlace) {
    const wasNeverBound = phase === 'copied' && volumes.some((one) => onTarget(newCopyPath(one)));
    if (wasNeverBound && volumes.every(isAtSource)) return { next: 'undo' };
    return { next: 'abandon', boundTo: phase === 'copying' || wasNeverBound ? 'from' : 'to' };
  }
  if (state.from === 'lost') return { next: 'abandon', boundTo: 'to' };
  // Both have the directory, and the old one was never set aside: the new one is not of this move.
  if (phase !== 'done' && volumes.some((one) => onSource(one.path) && !hasOldCopy(one)))
    return { next: 'abandon', boundTo: 'from' };
  if (phase === 'done' || !volumes.some(hasOldCopy)) return { next: 'finish' };
  const reason = whyNotBack(move.awaited, state.pods, move.to.node);
  if (reason === undefined) return { next: 'finish' };
  const mayWithdraw =
    phase === 'copied' &&
    volumes.every(isAtSource) &&
    !state.pods.some((pod) => pod.node === move.to.node && pod.hasStarted);
  const isWithdrawn = state.isUnbound && state.isUnwritten && state.pods.every(({ node }) => node === '');
  return mayWithdraw && isWithdrawn ? { next: 'undo' } : { next: 'keep', reason, mayWithdraw };
}

import { waitUntil } from '../action.ts';
import type { EmitEvent } from '../event.ts';
import { type ActInWait, waitUntilHolds } from '../facts/wait.ts';
import type { HostSession } from '../hosts/host-session.ts';
import { unfinishedJob } from './error-codes.ts';
import { type LockState, lockState } from './lock-state.ts';
import { endOthersScript, removeFinishedJobs } from './running-work.ts';

export interface LockingRun {
  readonly runId: string;
  readonly emit: EmitEvent;
  readonly signal: AbortSignal;
}

/** Whether a host must be taken over before its facts can be trusted. The actions of a live run come and go. */
export function hasOldWork({ holder, jobs, actions }: LockState): boolean {
  return jobs.length > 0 || (actions.length > 0 && holder?.isAbandoned !== false);
}

/**
 * Ends the drains and uploads that earlier runs have left running on a locked host, and waits for their other work: in the middle of an
 * installation a host would report an inconsistent state.
 */
export async function takeOverWork(
  session: HostSession,
  found: LockState,
  { runId, emit, signal }: LockingRun,
  act: ActInWait['run'],
): Promise<void> {
  emit({ kind: 'warning', ...unfinishedJob({ processes: processesOf(found) }), host: session.host });
  const endOverdue = endOthersScript(runId);
  await act(endOverdue);
  const wait = waitUntil({
    what: 'the job of an earlier, interrupted run to end',
    fact: lockState(runId),
    holds: (state) =>
      state.jobs.length + state.actions.length === 0 ||
      `still running: process ${processesOf(state).join(', ')}`,
    retry: ({ actions }) => (actions.length === 0 ? undefined : endOverdue),
    deadlineMs: 900_000,
  });
  await waitUntilHolds(wait, session, signal, () => {}, { run: act });
  await act(removeFinishedJobs);
}

function processesOf({ jobs, actions }: LockState): readonly string[] {
  return [...jobs, ...actions];
}

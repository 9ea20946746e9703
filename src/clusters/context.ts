import type { Problem } from '../core/errors.ts';
import type { Redactor } from '../core/secrets/secret.ts';
import type { Approval } from '../engine/approval/approval.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { OperationContext, OperationNotice } from '../k3s/operation/context.ts';
import type { RunOutcome } from '../k3s/operation/run.ts';
import type { ClusterRow } from './cluster-row.ts';
import type { ClusterOrder } from './load-clusters.ts';
import type { Member } from './member.ts';

/** One pass over the clusters. A `query` pass shows no plan. */
export interface Pass extends ClusterOrder {
  readonly kind: 'query' | 'plan' | 'change';
}

/** Receives the progress of a pass. */
export interface PassObserver {
  /** @param redactor knows the secrets of the cluster, which are not yet masked in its notices and its exception */
  started(name: string, redactor: Redactor): void;
  event(name: string, event: StampedEvent): void;
  /** See `OperationContext`. Workers do not report it. */
  readonly onChange?: () => void;
  ended(result: MemberResult<unknown>, details: MemberDetails): void;
  /** @param until absent if the pause waits for confirmation */
  paused(after: string, until?: Date): void;
  /** No further cluster starts. @param rule the reason for users: `3 clusters have failed` */
  stopped(rule: string): void;
  end(): Promise<void>;
}

/** The callbacks and signals of an operation on several clusters. */
export interface ClustersContext extends Pick<OperationContext, 'emit' | 'confirmPause' | 'logins'> {
  readonly observe: (pass: Pass) => Promise<PassObserver>;
  /** Called after the plans of all clusters were observed. */
  readonly confirm?: (question: string) => Promise<boolean>;
  /** Prevents further clusters from starting. */
  readonly signal: AbortSignal;
  /** Also stops the running clusters, after their running actions. */
  readonly stopRunning: AbortSignal;
  /** If set, no operation runs in this process. */
  readonly workers?: Workers;
}

/** How an operation runs on one cluster. */
export interface MemberRun {
  readonly pass: Pick<Pass, 'kind' | 'command' | 'inventory'>;
  readonly observer: Pick<PassObserver, 'started' | 'event' | 'onChange' | 'ended'>;
  readonly signal: AbortSignal;
  readonly approval?: Approval;
  /** Default: one for each observer. */
  readonly invocation?: string;
  /** Those of the command, which keep the connections of a plan for the pass that follows. */
  readonly logins?: OperationContext['logins'];
}

export interface EndedRun<Report> {
  readonly result: MemberResult<Report>;
  readonly details: MemberDetails;
}

/** Other processes that run the operation of a pass, each on the clusters that it reaches. */
export interface Workers {
  /** Rejects if they can no longer be reached. */
  readonly lost: Promise<never>;
  /** Runs an operation that changes nothing. */
  inspect<Report>(member: Member, pass: Pass, observer: PassObserver): Promise<EndedRun<Report>>;
  /** Lets them change the clusters of a batch. They finish it even if this process dies. */
  release(batch: BatchToRelease): Promise<ReleasedBatch>;
  /** Ends the batches that dead commands have left with these clusters. @returns when the workers completed clusters of this rollout */
  takeOver(order: ClusterOrder): Promise<ReadonlyMap<Member, Date>>;
}

export interface BatchToRelease {
  readonly pass: Pass;
  readonly observer: PassObserver;
  readonly members: readonly Member[];
  /** No further cluster starts after this many failures. */
  readonly stopAfter: number;
  readonly approvals: ReadonlyMap<string, Approval>;
}

export interface ReleasedBatch {
  /** `undefined` if the batch was stopped before a worker started on the cluster. */
  change(member: Member): Promise<MemberResult<unknown> | undefined>;
  close(): Promise<void>;
}

/** Runs a pass under its observer. Passwords are asked for first, because the observer may redraw the screen. */
export async function observed<Result>(
  pass: Pass,
  context: ClustersContext,
  run: (observer: PassObserver) => Promise<Result>,
): Promise<Result> {
  await pass.inventory.connection?.passwords?.();
  const observer = await context.observe(pass);
  try {
    return await Promise.race([run(observer), ...(context.workers ? [context.workers.lost] : [])]);
  } finally {
    await observer.end();
  }
}

export interface MemberOutcome<Report> extends Pick<RunOutcome, 'status'> {
  /** With secrets masked. */
  readonly report?: Report;
  readonly summary?: Partial<Pick<ClusterRow, 'versions' | 'nodes' | 'drift' | 'fault'>>;
}

/** The result for one cluster. Secrets are masked. */
export interface MemberResult<Report> extends Pick<MemberOutcome<Report>, 'status' | 'report'> {
  readonly row: ClusterRow;
  /** The errors that the operation threw. */
  readonly thrown: readonly Problem[];
}

/** Too large to keep for thousands of clusters. */
export interface MemberDetails {
  readonly plan: readonly StampedEvent[];
  readonly notices: readonly OperationNotice[];
  readonly exception: unknown;
}

/** A postponed cluster does not count as failed. */
export function overallStatus(
  results: readonly MemberResult<unknown>[],
): 'failed' | 'would-change' | 'unchanged' {
  if (results.some(({ row }) => row.state === 'failed')) return 'failed';
  return results.some(({ status }) => status === 'would-change') ? 'would-change' : 'unchanged';
}

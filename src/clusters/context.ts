import type { Problem } from '../core/errors.ts';
import type { Redactor } from '../core/secret.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { OperationContext, OperationNotice } from '../k3s/operation/context.ts';
import type { RunOutcome } from '../k3s/operation/run.ts';
import type { ClusterRow } from './cluster-row.ts';
import type { ClusterOrder } from './load-clusters.ts';

/** One pass over the clusters. A `query` pass shows no plan. */
export interface Pass extends ClusterOrder {
  readonly kind: 'query' | 'plan' | 'change';
}

/** Receives the progress of a pass. */
export interface PassObserver {
  /** @param redactor knows the secrets of the cluster, which are not yet masked in its notices and its exception */
  started(name: string, redactor: Redactor): void;
  event(name: string, event: StampedEvent): void;
  ended(result: MemberResult<unknown>, details: MemberDetails): void;
  /** @param until absent if the pause waits for confirmation */
  paused(after: string, until?: Date): void;
  /** No further cluster starts. @param rule the reason for users: `3 clusters have failed` */
  stopped(rule: string): void;
  end(): Promise<void>;
}

/** The callbacks and signals of an operation on several clusters. */
export interface ClustersContext extends Pick<OperationContext, 'emit' | 'confirmPause'> {
  readonly observe: (pass: Pass) => Promise<PassObserver>;
  /** Called after the plans of all clusters were observed. */
  readonly confirm?: (question: string) => Promise<boolean>;
  /** Prevents further clusters from starting. */
  readonly signal: AbortSignal;
  /** Also stops the running clusters, after their running actions. */
  readonly stopRunning: AbortSignal;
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
    return await run(observer);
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

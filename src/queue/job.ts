import { type Static, Type } from '@sinclair/typebox';
import type { ClusterRow } from '../clusters/cluster-row.ts';
import type { MemberResult } from '../clusters/context.ts';
import { isDict } from '../core/dict.ts';
import { asFleetErrors, FleetError, type Problem, usageError } from '../core/errors.ts';
import { version } from '../core/fleet-version.ts';
import type { StampedEvent } from '../engine/event.ts';
import { baselineSchema } from '../gitops/drift/report-file.ts';
import { clusterSchema } from '../gitops/saved-plan/format.ts';
import { migrateApprovalKey, migrateEvents } from '../gitops/saved-plan/format-1.ts';
import { schemaProblem } from '../k3s/facts/schema-problem.ts';
import type { OperationNotice } from '../k3s/operation/context.ts';
import { jobFormatUnknown, jobInvalid, operationNotServed, unknownOperation } from './error-codes.ts';

const operations = ['up', 'upgrade', 'plan', 'status', 'drift'] as const;
export type Operation = (typeof operations)[number];

/** Incremented when an older worker would misread a job. */
export const JOB_FORMAT = 2;

/** `status --wait` holds a worker for at most a day. */
const LONGEST_WAIT_MS = 24 * 3_600_000;

const id = Type.String({ pattern: '^[0-9a-f-]{1,64}$' });

/** Everything that Redis can tell a worker. No field reaches a shell, or changes what an operation does to a host. */
const jobSchema = Type.Object(
  {
    format: Type.Union([Type.Literal(1), Type.Literal(JOB_FORMAT)]),
    commit: Type.String({ pattern: '^(?:[0-9a-f]{40}|[0-9a-f]{64})$' }),
    /** From the root of the repository. The worker looks it up among its own inventories. */
    inventory: Type.String(),
    cluster: Type.String(),
    operation: Type.Union(operations.map((name) => Type.Literal(name))),
    /** The same for all jobs of a command. */
    invocation: id,
    /** Only a job of a released wave may change a cluster; any other job plans. */
    wave: Type.Optional(id),
    /** The dangers that the user has confirmed. The operation stops before any other. */
    approval: Type.Optional(Type.Array(Type.String())),
    /** What the operation must be equal to, and the salt of its digests. */
    saved: Type.Optional(Type.Omit(clusterSchema, ['name'])),
    salt: Type.Optional(Type.String()),
    baseline: Type.Optional(baselineSchema),
    waitMs: Type.Optional(Type.Number({ minimum: 0, maximum: LONGEST_WAIT_MS })),
    diff: Type.Optional(Type.Boolean()),
    verbose: Type.Optional(Type.Boolean()),
  },
  { additionalProperties: false },
);

export type Job = Static<typeof jobSchema>;

/** What a worker returns. Secrets are masked. */
export interface JobResult extends Omit<MemberResult<unknown>, 'row'> {
  readonly row: Pick<ClusterRow, 'state' | 'versions' | 'nodes' | 'drift' | 'fault'>;
  readonly notices: readonly OperationNotice[];
}

/** A row of a job's log, as JSON. Each attempt begins with the name of its worker. */
export type LogRow = { readonly worker: string } | { readonly events: readonly StampedEvent[] };

/** The newest commit of the worker's branch. */
export interface Tip {
  readonly branch: string;
  readonly commit: string;
}

export function changesClusters(operation: Operation): boolean {
  return operation === 'up' || operation === 'upgrade';
}

/** Runs a job, and never rejects. On abort, running actions finish and no new one starts. */
export type PerformJob = (
  job: Job,
  context: {
    readonly emit: (event: StampedEvent) => void;
    readonly signal: AbortSignal;
    /** For `up` and `upgrade`: fetched right before the job starts. */
    readonly tip?: Tip;
  },
) => Promise<JobResult>;

/** The queue whose events name the jobs that have a new log row or a result. A missed event only delays the reader. */
export const PROGRESS_QUEUE = 'progress';

/** The operations with these names; all if there is no name. @throws FleetError FLAG_VALUE */
export function operationsNamed(names: readonly string[]): Operation[] {
  const wrong = names.find((name) => !operations.some((one) => one === name));
  if (wrong === undefined) return operations.filter((name) => names.length === 0 || names.includes(name));
  throw usageError(unknownOperation({ name: wrong, operations }));
}

/** @throws FleetError JOB_REFUSED */
export function checkedJob(data: unknown, allowed: readonly Operation[]): Job {
  if (!isDict(data) || (data.format !== 1 && data.format !== JOB_FORMAT))
    throw new FleetError(jobFormatUnknown({ format: JOB_FORMAT, version }));
  const problem = schemaProblem(jobSchema, data);
  if (problem !== undefined) throw new FleetError(jobInvalid({ reason: problem, version }));
  const job = migrated(data as Job);
  if (allowed.includes(job.operation)) return job;
  throw new FleetError(operationNotServed({ operation: job.operation }));
}

function migrated(job: Job): Job {
  if (job.format === JOB_FORMAT) return job;
  const { approval, saved } = job;
  return {
    ...job,
    approval: approval?.map(migrateApprovalKey),
    saved: saved && { ...saved, events: migrateEvents(saved.events as StampedEvent[]) },
  };
}

/** The result of a job that ended with an error outside of its operation. */
export function failureOf(error: unknown): JobResult {
  const thrown: readonly Problem[] = asFleetErrors(error).map((one) => one.toFault());
  return { status: 'failed', row: { state: 'failed', versions: [], fault: thrown[0] }, thrown, notices: [] };
}

export const interruptedJob: JobResult = {
  status: 'interrupted',
  row: { state: 'working', versions: [] },
  thrown: [],
  notices: [],
};

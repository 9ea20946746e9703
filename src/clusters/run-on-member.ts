import type { ErrorCode } from '../core/declare-error.ts';
import { asFleetErrors, type Problem } from '../core/errors.ts';
import { oncePer } from '../core/once-per.ts';
import type { StampedEvent } from '../engine/event.ts';
import { problemIn } from '../engine/events/event-error.ts';
import { countPlan } from '../engine/events/plan-counts.ts';
import { newRunId } from '../engine/events/run-id.ts';
import {
  Interrupted,
  isNotice,
  type OperationContext,
  type OperationEvent,
  type OperationNotice,
} from '../k3s/operation/context.ts';
import type { InventoryOptions } from '../k3s/operation/loaded-cluster.ts';
import { maskProblem } from '../k3s/operation/quoted-secrets.ts';
import type { ApprovalOptions, RunOutcome } from '../k3s/operation/run.ts';
import { SharedLogins } from '../ssh/shared-logins.ts';
import type { ClusterRow, ClusterState } from './cluster-row.ts';
import type { EndedRun, MemberOutcome, MemberRun } from './context.ts';
import { failedOnCluster } from './error-codes.ts';
import { inventoryOfMember, type Member } from './member.ts';

/** An operation on one of several clusters. It loads the cluster itself and never prompts. */
export type MemberOperation<Report = undefined> = (
  target: {
    readonly member: Member;
    readonly inventory: InventoryOptions;
    readonly approval: ApprovalOptions;
  },
  context: OperationContext,
) => Promise<MemberOutcome<Report>>;

/** Error codes that postpone a cluster instead of failing it. */
const postponingCodes: ReadonlySet<ErrorCode> = new Set(['OUTSIDE_WINDOW', 'PAUSED']);

const invocationOf = oncePer((_observer: object) => newRunId());

/** Runs an operation on one cluster. Its errors become part of the result. */
export async function runOnMember<Report>(
  member: Member,
  operation: MemberOperation<Report>,
  { pass, observer, signal, approval, logins: ofCommand, invocation = invocationOf(observer) }: MemberRun,
): Promise<EndedRun<Report>> {
  const isPlan = pass.kind === 'plan';
  const inventory = inventoryOfMember(pass.inventory, member);
  const plan: StampedEvent[] = [];
  const notices: OperationNotice[] = [];
  let firstError: Problem | undefined;
  let closedWindow: Problem | undefined;
  const emit = (event: OperationEvent): void => {
    if (isNotice(event)) notices.push(event);
    if (isNotice(event) || event.kind === 'plan-ready') return;
    if (isPlan) plan.push(event);
    if (firstError === undefined || postponingCodes.has(firstError.code))
      firstError = problemIn(event) ?? firstError;
    if (event.kind === 'warning' && event.code === 'OUTSIDE_WINDOW')
      closedWindow = { code: event.code, message: event.message, fix: event.fix, host: event.host };
    observer.event(member.name, event);
  };
  observer.started(member.name, inventory.redactor);
  let exception: unknown;
  let thrown: readonly Problem[] = [];
  const target = { member, inventory, approval: { dryRun: isPlan, approved: approval ?? true } };
  const logins = new SharedLogins(ofCommand);
  const { status, report, summary } = await operation(target, {
    emit,
    logins,
    onChange: observer.onChange,
    signal,
    invocation,
  }).catch((error: unknown): MemberOutcome<Report> => {
    if (error instanceof Interrupted) return { status: 'interrupted' };
    exception = error;
    thrown = asFleetErrors(error).map((one) => maskProblem(one.toFault(), inventory.redactor));
    return { status: 'failed' };
  });
  await (isPlan ? logins.handBack() : logins.close());
  const { fault: reported, ...figures } = summary ?? {};
  const isPlanned = isPlan && (status === 'unchanged' || status === 'would-change');
  const { toChange, undecided } = countPlan(plan);
  const drift = isPlanned ? toChange + undecided : figures.drift;
  const fault =
    status === 'failed'
      ? (thrown[0] ?? firstError ?? reported ?? failedOnCluster({ command: pass.command }))
      : closedWindow;
  const row: ClusterRow = {
    ...rowHeadOf(member),
    state: stateOf(status, firstError ?? thrown[0], drift),
    versions: [],
    ...figures,
    ...(drift === undefined ? {} : { drift }),
    ...(fault === undefined ? {} : { fault }),
  };
  const [result, details] = [
    { row, status, report, thrown },
    { plan, notices, exception },
  ];
  observer.ended(result, details);
  return { result, details };
}

/** The part of a row that does not depend on the operation. */
export function rowHeadOf({
  name,
  labels,
  inventory,
  cluster,
}: Member): Pick<ClusterRow, 'name' | 'labels' | 'inventory' | 'isOneOfSeveral'> {
  return { name, labels, inventory, ...(cluster === undefined ? {} : { isOneOfSeveral: true }) };
}

function stateOf(status: RunOutcome['status'], error: Problem | undefined, drift = 0): ClusterState {
  if (status === 'interrupted') return 'working';
  if (status === 'failed')
    return error !== undefined && postponingCodes.has(error.code) ? 'postponed' : 'failed';
  return status === 'changed' || status === 'would-change' || drift > 0 ? 'changed' : 'well';
}

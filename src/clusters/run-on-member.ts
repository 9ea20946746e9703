import { Caught, forOne } from '../cli/clusters/for-one.ts';
import { RunWatch } from '../cli/clusters/run-watch.ts';
import type { Invocation } from '../cli/command.ts';
import { type ExitCode, exit, exitCodeOf } from '../cli/exit-codes.ts';
import { asFleetErrors, type Fault } from '../core/errors.ts';
import { indent, oneLine } from '../core/wording.ts';
import type { Approval } from '../engine/approval/approval.ts';
import type { StampedEvent } from '../engine/event.ts';
import type { ShownFault } from '../engine/event-error.ts';
import { changesByHost } from '../engine/plan-counts.ts';
import { Interrupted } from '../k3s/operation/context.ts';
import type { ClustersView } from '../ui/clusters-view.ts';
import type { ClusterRow, ClusterState } from './cluster-row.ts';
import type { Member } from './member.ts';
import { toldBy } from './outcomes.ts';

/** What a command did to one cluster. */
export interface Worked {
  readonly row: ClusterRow;
  readonly code: ExitCode;
  /** What the command prints as JSON, if it prints one document. */
  readonly result?: unknown;
  /** The events of a plan. */
  readonly planned: readonly StampedEvent[];
}

/** A command, or what is done instead for each cluster. */
export type RunOnCluster = (invocation: Invocation, member: Member) => Promise<ExitCode>;

/** Runs a command on one cluster as if it were typed for it alone, and catches all that it says. */
export async function workOn(
  member: Member,
  {
    invocation,
    command,
    run,
    view,
    signal,
    approval,
  }: {
    readonly invocation: Invocation;
    readonly command: string;
    readonly run: RunOnCluster;
    readonly view: ClustersView;
    readonly signal: AbortSignal;
    readonly approval?: Approval | undefined;
  },
): Promise<Worked> {
  const isPlan = command === 'plan' || invocation.settings.check;
  const watch = new RunWatch(member.name, view, isPlan);
  const [out, err] = [new Caught(), new Caught()];
  const own = forOne(invocation, member, { out, err });
  const { redactorsInWork } = invocation.console;
  redactorsInWork.add(own.console.redactor);
  view.working(member.name);
  let fault: Fault | undefined;
  let code: ExitCode;
  try {
    code = await run({ ...own, within: { renderer: watch, signal, approval } }, member);
  } catch (thrown) {
    const errors = asFleetErrors(thrown);
    code = thrown instanceof Interrupted ? exit.interrupted : exitCodeOf(errors);
    fault = own.console.withoutSecrets(errors[0].toFault());
    watch.fault ??= fault;
    if (invocation.settings.debug) invocation.console.note(own.console.stack(thrown));
  }
  redactorsInWork.delete(own.console.redactor);
  const result = out.text === '' ? undefined : (JSON.parse(out.text) as unknown);
  const { fault: told, ...seen } = toldBy(command, result);
  const isPlanned = isPlan && (code === exit.ok || code === exit.changes);
  const drift = isPlanned ? sumOf(changesByHost(watch.planned)) : seen.drift;
  const state = stateOf(code, watch, drift);
  const reason = ['failed', 'postponed'].includes(state)
    ? (fault ?? watch.fault ?? told ?? unexplained(command, code))
    : watch.held && shownOnly(watch.held);
  const row: ClusterRow = {
    name: member.name,
    labels: member.labels,
    inventory: member.inventory,
    ...(member.cluster === undefined ? {} : { isOneOfSeveral: true }),
    state,
    versions: [],
    ...seen,
    ...(drift === undefined ? {} : { drift }),
    ...(reason === undefined ? {} : { fault: reason }),
  };
  view.ended(row);
  if (invocation.settings.verbose && err.text !== '')
    invocation.console.note(`${oneLine(member.name)} said:\n${indent(err.text, '  ')}`);
  return { row, code, result, planned: watch.planned };
}

function stateOf(code: ExitCode, watch: RunWatch, drift = 0): ClusterState {
  if (code === exit.interrupted) return 'working';
  if (code === exit.changes) return 'changed';
  if (code !== exit.ok) return watch.isPostponed ? 'postponed' : 'failed';
  return watch.hasChanged || drift > 0 ? 'changed' : 'well';
}

/** Without what else an event has. */
function shownOnly({ code, message, fix, host }: ShownFault): Fault {
  return { code, message, fix, host };
}

function sumOf(counts: ReadonlyMap<string, number>): number {
  return [...counts.values()].reduce((sum, each) => sum + each, 0);
}

function unexplained(command: string, code: ExitCode): Fault {
  return {
    code: 'COMMAND_FAILED',
    message: `fleet ${command} ended with exit code ${code}`,
    fix: 'Run it for this cluster alone, which shows more.',
  };
}

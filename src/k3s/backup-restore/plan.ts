import { FleetError, FleetErrors } from '../../core/errors.ts';
import { Approval, notPlanned } from '../../engine/approval/approval.ts';
import { dangersOfPlan, groupDangers } from '../../engine/approval/danger-groups.ts';
import type { Danger } from '../../engine/danger.ts';
import type { EventOf, StampedEvent } from '../../engine/event.ts';
import type { ClusterRun } from '../operation/cluster-run.ts';
import { Interrupted, withNoticesOnly } from '../operation/context.ts';
import { planRun } from '../operation/run.ts';
import { describe } from '../recovery/describe.ts';
import { stagesOf } from '../recovery/stages.ts';
import { workingServer } from '../restore/observation.ts';
import type { PreparedReset } from '../restore/snapshot-reset.ts';
import { joinRun, nodesRun, type Restoring } from './runs.ts';

/** The one plan of a restore: its stages, with all that they and their runs lose or interrupt. */

export interface StagePlan {
  readonly event: EventOf<'stages-planned'> & StampedEvent;
  readonly approval: Approval;
}

function plannedStages({
  observation,
  wish,
  way: { stages },
}: Restoring): EventOf<'stages-planned'>['stages'] {
  const server = (workingServer(observation) ?? observation.servers[0])?.host ?? '';
  return stages.map((stage) => {
    const { text, dangers } = describe(stage, wish.nowMs);
    const host = stage.kind === 'bind' ? stage.spare.host : 'host' in stage ? stage.host : undefined;
    return { stage: stage.kind, host: host ?? server, text, dangers: [...dangers] };
  });
}

/** Changes nothing. @throws FleetErrors of a run that cannot begin */
export async function planStages(restoring: Restoring, reset: PreparedReset | undefined): Promise<StagePlan> {
  const ofRuns = await plansOfRuns(restoring, reset);
  const own = plannedStages(restoring);
  const named = new Approval([{ kind: 'stages-planned', stages: own }]);
  const more = groupDangers(
    dangersOfPlan(ofRuns).filter((danger) => named.unnamed([danger]).length > 0),
  ).flatMap(({ kind, text: what }): Danger | [] =>
    kind === 'leaves out' ? [] : { kind, what, cluster: true },
  );
  const shown = own.map((one, index) =>
    index === 0 ? { ...one, dangers: [...(one.dangers ?? []), ...more] } : one,
  );
  const event = { kind: 'stages-planned', stages: shown, at: new Date().toISOString(), sequence: 1 } as const;
  const joins = stagesOf(restoring.way, 'join');
  // An empty machine has nothing to lose, and a node that joins again has its line.
  const covers = ({ kind, cluster }: Danger, host: string | undefined): boolean =>
    joins.some(
      (join) =>
        join.host === (host ?? join.host) &&
        (kind === 'interrupts' ||
          kind === 'opens' ||
          (join.isEmpty && !cluster) ||
          (kind === 'creates' && join.isFirst)),
    );
  return { event, approval: new Approval([event, ...ofRuns], [], covers) };
}

/** A join can be planned in full only if no stage comes before it. Otherwise the plan has what happens on the machines before k3s starts. */
async function plansOfRuns(
  restoring: Restoring,
  reset: PreparedReset | undefined,
): Promise<readonly StampedEvent[]> {
  const { way, observation, options, context } = restoring;
  const planOf = async (run: ClusterRun, play?: string): Promise<readonly StampedEvent[]> => {
    const recorder =
      play !== undefined && (reset !== undefined || observation.nodes === undefined)
        ? undefined
        : run.recorder;
    const plays = run.plays.filter(({ name }) => name === (play ?? name));
    if (!options.dryRun) recorder?.expectApply();
    const { status, errors, plan } = await planRun({ ...run, plays, recorder }, withNoticesOnly(context));
    if (status === 'interrupted') throw new Interrupted();
    if (recorder?.refusal !== undefined) throw new FleetError(recorder.refusal);
    if (play === undefined) FleetErrors.throwIfAny(errors);
    return plan;
  };
  const joins = stagesOf(way, 'join');
  const first = joins.filter(({ isFirst }) => isFirst);
  const isPlannable =
    stagesOf(way, 'reset', 'finish binding', 'delete node').length === 0 && first.length === 0;
  const plans = await Promise.all([
    reset === undefined ? [] : planOf(await reset.prepare()),
    first.length === 0 ? [] : planOf(await joinRun(restoring, first)),
    joins.length === 0 ? [] : planOf(await nodesRun(restoring), 'Find the new machines'),
    joins.length === 0
      ? []
      : planOf(await joinRun(restoring, joins), isPlannable ? undefined : 'Prepare every node'),
  ]);
  return plans.flat();
}

/** @throws FleetError DANGER_NOT_PLANNED if the stages that are left now would lose or interrupt more than the plan has said */
export function requirePlanned(restoring: Restoring, { approval }: StagePlan): void {
  const unnamed = approval.unnamed(plannedStages(restoring).flatMap(({ dangers = [] }) => dangers));
  if (unnamed.length > 0) throw notPlanned(unnamed);
}

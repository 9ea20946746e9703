import type { Invocation } from '../../cli/command.ts';
import { type ExitCode, exit } from '../../cli/exit-codes.ts';
import { optionsOf, planCommand } from '../../cli/saved-plan-flags.ts';
import { FleetError } from '../../core/errors.ts';
import { KeyedDigests, newSalt } from '../../core/keyed-digest.ts';
import type { StampedEvent } from '../../engine/event.ts';
import { type ClusterRun, clusterRun, siteVars } from '../../k3s/operation/cluster-run.ts';
import { driveApproved, drivePlan } from '../../k3s/operation/run.ts';
import { differencesFrom } from './compare.ts';
import { type PlannedCluster, type SavedPlan, writePlan } from './format.ts';
import { digestsOfVariables } from './variable-digests.ts';

/** The run that `plan` shows and `up` carries out. */
export function siteRun(invocation: Invocation, command: 'plan' | 'up'): Promise<ClusterRun> {
  return clusterRun(invocation, { command, playbook: 'site', vars: siteVars(invocation.flags) });
}

/** Shows a plan and saves it, unless a host failed. */
export async function savePlan(invocation: Invocation, run: ClusterRun, path: string): Promise<ExitCode> {
  const salt = newSalt();
  let planned: PlannedCluster | undefined;
  const code = await planCluster(invocation, run, salt, (made) => {
    planned = made;
  });
  if (code === exit.interrupted) return code;
  if (planned === undefined) throw notSaved(path, 'the plan has errors');
  const options = await optionsOf(invocation);
  await writePlan(path, { options, salt, clusters: [{ name: run.clusterName, ...planned }] });
  noteSaved(invocation, path);
  return code;
}

/** @param keep called only if no host failed */
export function planCluster(
  invocation: Invocation,
  run: ClusterRun,
  salt: string,
  keep: (planned: PlannedCluster) => void,
): Promise<ExitCode> {
  const digests = new KeyedDigests(salt, run.digestKey);
  return drivePlan(invocation, { ...run, digests }, (events, { failed }) => {
    if (failed.size === 0) keep(plannedCluster(run, digests, events));
  });
}

function plannedCluster(
  run: ClusterRun,
  digests: KeyedDigests,
  events: readonly StampedEvent[],
): PlannedCluster {
  const variableDigests = digestsOfVariables(run, digests, events);
  return {
    tokenDigest: digests.of('', []),
    events,
    ...(variableDigests === undefined ? {} : { variableDigests }),
  };
}

export function notSaved(path: string, reason: string): FleetError {
  return new FleetError({
    code: 'PLAN_NOT_SAVED',
    message: `${path} was not written, because ${reason}`,
    fix: 'Mend the errors and run it again. Hosts that are down are left out with --tolerate-down.',
  });
}

export function noteSaved({ console }: Pick<Invocation, 'console'>, path: string): void {
  console.note(`Saved ${path}. To carry out exactly this: fleet up ${path}`);
}

/** Plans again, and applies the plan if it does the same as the saved one. @throws FleetError PLAN_STALE */
export async function upAsSaved(
  invocation: Invocation,
  saved: PlannedCluster,
  { plan, path }: { readonly plan: SavedPlan; readonly path: string },
): Promise<ExitCode> {
  const run = await siteRun(invocation, 'up');
  const digests = new KeyedDigests(plan.salt, run.digestKey);
  return driveApproved(invocation, { ...run, digests }, (events) => {
    const differences = differencesFrom(saved, plannedCluster(run, digests, events));
    if (differences.length > 0) throw stale(differences, plan, path);
    const held = events.find((event) => event.kind === 'warning' && event.code === 'OUTSIDE_WINDOW');
    // Otherwise hosts would be prepared now, and the plan would not fit any more when it opens.
    if (held?.kind === 'warning' && !invocation.settings.check)
      throw new FleetError({ ...held, blame: 'run' });
  });
}

const SHOWN = 20;

/** Its exit code is 4. */
export function stale(differences: readonly string[], plan: SavedPlan, path: string): FleetError {
  const shown = differences.slice(0, SHOWN);
  const more = differences.length - shown.length;
  return new FleetError({
    code: 'PLAN_STALE',
    message: [
      'the saved plan does not fit any more, and nothing was changed:',
      ...shown.map((one) => `- ${one}`),
      ...(more === 0 ? [] : [`- and ${more} more`]),
    ].join('\n'),
    fix: `Undo what differs and run it again, or save a new plan and have it approved: ${planCommand(plan, path)}`,
  });
}

import { rebootStep } from '../../ansible/steps/reboot.ts';
import type { Danger } from '../../engine/danger.ts';
import type { PossibleEffect } from '../../engine/node-effect.ts';
import type { Play } from '../../engine/play.ts';
import { type AnyStep, effectsOf } from '../../engine/step.ts';
import { stepsOf } from '../../engine/tasks/entries.ts';
import type { Intent, PreviewedHost, RolloutInput } from '../../engine/waves.ts';
import type { InUse } from '../facts/in-use.ts';
import type { DisruptiveEffect, ObservedHost } from '../planner/cluster-plan.ts';
import type { Role } from '../rules/paths.ts';

/** Derives from the declarations of its steps what a rolling play is about to do to its nodes. */

/** A wave with several of these effects is named after the first. */
const bySeverity: readonly DisruptiveEffect[] = ['reboot', 'restart', 'undeclared', 'drain'];

export function mostSevere(effects: readonly (PossibleEffect | undefined)[]): DisruptiveEffect | undefined {
  return bySeverity.find((effect) => effects.includes(effect));
}

/** If the steps of a host cannot be planned yet, any step of the play may act. */
export function pendingEffect(
  preview: PreviewedHost,
  service: InUse,
  play: Play,
  role: Role,
): DisruptiveEffect | undefined {
  // A k3s that is starting with the files that are on disk now needs no restart.
  const isStarting = service.state === 'activating' && service.newerThanStart.length === 0;
  // The step only waits for an enabled one, unless it is an agent that the servers refuse.
  const mayBeRefused = role === 'agent' && service.enabled;
  const counts = ({ step, changes, isUndecided }: Intent): boolean =>
    changes &&
    !(isStarting && (isUndecided || !mayBeRefused) && step?.k3s?.rollout?.converges) &&
    !(isUndecided && step?.k3s?.prepares);
  return preview.error === undefined
    ? mostSevere(preview.intents.filter(counts).flatMap(({ effects }) => effects))
    : (mostSevere(stepsOf(play).flatMap((step) => effectsOf(step))) ?? 'undeclared');
}

export function pendingWork(
  preview: PreviewedHost | undefined,
  service: InUse,
  play: Play,
  role: Role,
): Pick<ObservedHost, 'pending' | 'effect' | 'onlyPrepares' | 'restartReason' | 'followsServers'> {
  if (preview === undefined) return { pending: 'nothing' };
  const changing = preview.intents.filter(({ changes }) => changes);
  const effect = pendingEffect(preview, service, play, role);
  return {
    pending: effect !== undefined ? 'restart' : changing.length > 0 ? 'live' : 'nothing',
    effect: inPlaceWork(play) === undefined ? effect : undefined,
    onlyPrepares: changing.every(({ step }) => step?.k3s?.prepares),
    followsServers: role === 'agent' && changing.some(({ step }) => step?.k3s?.rollout?.followsServers),
    restartReason: changing.find(
      ({ step, because }) => because !== undefined && step?.k3s?.rollout?.explainsWave === true,
    )?.because,
  };
}

/** A bundled play requests an in-place rollout by describing its work: `rollout_in_place: restart k3s`. */
export function inPlaceWork({ vars }: Play): string | undefined {
  return typeof vars.rollout_in_place === 'string' ? vars.rollout_in_place : undefined;
}

/** Whether the play brings the nodes to the state of the inventory, so that a later run continues where this one pauses. */
export function converges(play: Play): boolean {
  return inPlaceWork(play) === undefined && stepsOf(play).some(({ k3s }) => k3s?.rollout?.converges);
}

/** Maintenance windows hold any disruption but an explicit operation: an in-place rollout, or the drain and reboot of reboot.yml. */
export function needsMaintenanceWindow({ play, previews }: RolloutInput): boolean {
  const disrupts = ({ step, effects, changes }: Intent): boolean =>
    changes && step !== rebootStep && step?.k3s?.prepares !== true && mostSevere(effects) !== undefined;
  return (
    converges(play) ||
    (inPlaceWork(play) === undefined && previews.some(({ intents }) => intents.some(disrupts)))
  );
}

export function checksNode(step: AnyStep | undefined): boolean {
  return step?.k3s?.rollout?.checksNode === true;
}

export function dangersIn(intents: readonly Intent[]): readonly Danger[] {
  return intents.flatMap(({ change }) => change?.dangers ?? []);
}

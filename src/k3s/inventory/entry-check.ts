import type { DeclaredProblem } from '../../core/declare-error.ts';
import { asDict } from '../../core/dict.ts';
import type { FleetError } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { withSecretsRevealed } from '../../core/secrets/secret.ts';
import type { Host } from '../../engine/fleet.ts';
import { splitAssignment } from '../systemd/env-file.ts';
import { entryProblem, firstErrors, listErrors } from './entry-problems.ts';
import {
  assignmentMalformed,
  maintenanceWindowMalformed,
  namespacedNameMalformed,
  pauseMalformed,
  pauseWithoutCanary,
} from './error-codes.ts';
import { parseMaintenanceWindow } from './maintenance-window.ts';
import { markErrors } from './node-marks.ts';
import { parsePause, pausePoints } from './rollout-pauses.ts';
import { variableName } from './variable-problem.ts';
import { settingOf } from './variables.ts';

/** The errors in the entries of a list or dict whose entries have a special syntax. None for any other variable. */
export function entryErrors(host: Host, name: string): readonly FleetError[] {
  switch (name) {
    case 'node_labels':
    case 'node_taints':
      return markErrors(host, name);
    case 'extra_service_envs':
      return listErrors(host, name, (text, index) =>
        splitAssignment(text) === undefined
          ? assignmentMalformed({ variable: variableName(host, name), index, hasEquals: text.includes('=') })
          : undefined,
      );
    case 'maintenance_window':
      return listErrors(host, name, windowProblem);
    case 'workload_exempt':
    case 'backup_exclude':
      return listErrors(host, name, (value) =>
        /^[a-z0-9*-]+\/[a-z0-9*.-]+$/.test(value)
          ? undefined
          : namespacedNameMalformed({ variable: name, value }),
      );
    case 'pause_after':
      return pauseErrors(host);
    default:
      return [];
  }
}

function windowProblem(value: string): DeclaredProblem | undefined {
  if (parseMaintenanceWindow(value) !== undefined) return undefined;
  const words = value.trim().split(/\s+/);
  const last = words.pop();
  const isValidWithoutZone = parseMaintenanceWindow(`${words.join(' ')} UTC`) !== undefined;
  return maintenanceWindowMalformed({ value, unknownZone: isValidWithoutZone ? last : undefined });
}

function pauseErrors(host: Host): readonly FleetError[] {
  const problemOf = (point: string, pause: unknown): DeclaredProblem | undefined => {
    if (!pausePoints.some((known) => known === point)) return pauseMalformed({ value: point, isKey: true });
    // The type check reports a list or dict.
    if (typeof pause === 'object' && pause !== null) return undefined;
    const value = String(pause ?? '');
    if (parsePause(value) === undefined) return pauseMalformed({ value, isKey: false });
    const canary = ifReadable(() => settingOf(host, 'canary'));
    return point === 'canary' && canary?.length === 0 ? pauseWithoutCanary() : undefined;
  };
  const pauses = Object.entries(asDict(withSecretsRevealed(host.vars.get('pause_after'))));
  const invalid = pauses.flatMap(([point, pause]) => {
    const problem = problemOf(point, pause);
    return problem === undefined ? [] : [{ point, problem }];
  });
  return firstErrors(invalid, ({ point, problem }) =>
    entryProblem(host, 'pause_after', { keys: [point] }, problem),
  );
}

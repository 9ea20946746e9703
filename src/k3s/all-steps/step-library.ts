import { shortStepName } from '../../ansible/playbook/step-library.ts';
import type { AnyStep } from '../../engine/step.ts';
import * as fleetSteps from './fleet-steps.ts';

/** All built-in steps, sorted by name. */
export const allSteps: readonly AnyStep[] = Object.values<AnyStep>(fleetSteps).sort((a, b) =>
  a.name < b.name ? -1 : 1,
);

const byName = new Map(
  allSteps.flatMap((step) => [step.name, ...(step.aliases ?? [])].map((name) => [name, step] as const)),
);

/** Finds a step by its name or an alias, with or without Ansible's collection before it. */
export function stepNamed(name: string): AnyStep | undefined {
  return byName.get(shortStepName(name));
}

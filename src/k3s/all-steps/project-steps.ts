import { stepKit } from '../../ansible/kit/step-kit.ts';
import type { StepLibrary } from '../../ansible/playbook/step-library.ts';
import { customSteps, withCustomSteps } from '../../ansible/playbook/user-steps.ts';
import { usageError } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import type { AnyStep } from '../../engine/step.ts';
import { stepUnknown } from './error-codes.ts';
import { allSteps, stepNamed } from './step-library.ts';

/**
 * The built-in steps, and the custom steps in `steps/*.mjs` of a project directory.
 * @throws FleetErrors with file and line for invalid step files
 */
export async function projectSteps(folder = process.cwd()): Promise<StepLibrary> {
  return withCustomSteps({ allSteps, stepNamed }, await customSteps(folder, stepKit));
}

/** A step of the library by its name. @throws FleetError STEP_UNKNOWN */
export function mustHaveStep({ stepNamed, allSteps }: StepLibrary, name: string): AnyStep {
  const step = stepNamed(name);
  if (step !== undefined) return step;
  const names = allSteps.flatMap((one) => [one.name, ...(one.aliases ?? [])]);
  throw usageError(stepUnknown({ name, nearest: nearest(name, names) }));
}

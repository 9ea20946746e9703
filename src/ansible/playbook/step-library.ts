import type { AnyStep } from '../../engine/step.ts';
import { includeVarsStep } from './include-vars.ts';
import type { ReadYamlOptions } from './located.ts';

/** The steps that a playbook may use. `src/k3s/all-steps/step-library.ts` is one; tests define their own. */
export interface StepLibrary {
  readonly stepNamed: (name: string) => AnyStep | undefined;
  /** For suggestions and for the schema. */
  readonly allSteps: readonly AnyStep[];
}

/** A library with the steps that exist only in playbooks. */
export function withPlaybookSteps(library: StepLibrary, options: ReadYamlOptions = {}): StepLibrary {
  if (library.stepNamed('include_vars') !== undefined) return library;
  const includeVars = includeVarsStep(options);
  return {
    stepNamed: (name) => (name === includeVars.name ? includeVars : library.stepNamed(name)),
    allSteps: [...library.allSteps, includeVars],
  };
}

/** Collections whose modules have short names in fleet. */
const shortened =
  /^(?:ansible\.(?:builtin|legacy|posix|utils)|community\.(?:general|crypto|kubernetes)|kubernetes\.core)\./;

/** `ansible.builtin.copy` is `copy`. */
export function shortStepName(name: string): string {
  return name.replace(shortened, '');
}

/** The step with this name, short or with its collection. */
export function findStep(library: StepLibrary, name: string): AnyStep | undefined {
  return library.stepNamed(name) ?? library.stepNamed(shortStepName(name));
}

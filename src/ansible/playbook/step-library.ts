import type { AnyStep } from '../../engine/step.ts';
import { includeVarsStep } from './include-vars.ts';
import type { ReadYamlOptions } from './located.ts';

/** The steps that a playbook may use. `src/k3s/all-steps/step-library.ts` is one; tests define their own. */
export interface StepLibrary {
  readonly stepNamed: (name: string) => AnyStep | undefined;
  /** For suggestions and for the schema. */
  readonly allSteps: readonly AnyStep[];
  /** The library without the custom steps, if it has any. */
  readonly builtIn?: StepLibrary;
}

/** A library with the steps that exist only in playbooks. */
export function withPlaybookSteps(library: StepLibrary, options: ReadYamlOptions = {}): StepLibrary {
  const builtIn = library.builtIn && withPlaybookSteps(library.builtIn, options);
  if (library.stepNamed('include_vars') !== undefined) return { ...library, builtIn };
  const includeVars = builtIn?.stepNamed('include_vars') ?? includeVarsStep(options);
  return {
    builtIn,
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
  const short = shortStepName(name);
  return library.stepNamed(name) ?? library.builtIn?.stepNamed(short) ?? library.stepNamed(short);
}

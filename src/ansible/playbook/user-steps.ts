import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import { asFleetErrors, FleetError, FleetErrors, type Place, usageError } from '../../core/errors.ts';
import { SourceText } from '../../core/source-text.ts';
import { nodeEffects } from '../../engine/node-effect.ts';
import type { AnyStep } from '../../engine/step.ts';
import { entriesOf } from '../inventory/control-machine.ts';
import {
  stepArgumentUndescribed,
  stepEffectUnknown,
  stepFileNotLoaded,
  stepFreeFormUnknown,
  stepIncomplete,
  stepNameTaken,
  stepNotObject,
  stepsNotExported,
  stepsNotList,
} from './error-codes.ts';
import type { StepLibrary } from './step-library.ts';
import { directives } from './step-of.ts';

/**
 * The steps in `steps/*.mjs` beside a playbook. Each file exports a function `steps` that takes the kit and returns a list.
 * @throws FleetErrors with file and line for unreadable files and invalid steps
 */
export async function customSteps<Kit>(playbookFolder: string, kit: Kit): Promise<readonly CustomStep[]> {
  const folder = join(playbookFolder, 'steps');
  const found: CustomStep[] = [];
  const errors: FleetError[] = [];
  const names = entriesOf(folder).filter((name) => /(?<!\.test)\.mjs$/.test(name));
  for (const file of names.toSorted().map((name) => join(folder, name))) {
    try {
      found.push(...(await stepsOf(file, kit)));
    } catch (error) {
      const isOurs = error instanceof FleetErrors || error instanceof FleetError;
      errors.push(...(isOurs ? asFleetErrors(error) : [notLoaded(file, error)]));
    }
  }
  FleetErrors.throwIfAny(errors);
  return found;
}

/** A custom step with its position in the source. */
export interface CustomStep {
  readonly step: AnyStep;
  readonly where: Place;
}

/**
 * The library with custom steps, which take precedence over its steps.
 * @throws FleetErrors for the name of a directive or of another custom step
 */
export function withCustomSteps(library: StepLibrary, own: readonly CustomStep[]): StepLibrary {
  if (own.length === 0) return library;
  const byName = new Map<string, AnyStep>();
  const errors: FleetError[] = [];
  for (const { step, where } of own) {
    for (const name of [step.name, ...(step.aliases ?? [])]) {
      if (byName.has(name) || (directives as readonly string[]).includes(name))
        errors.push(usageError({ ...stepNameTaken({ name }), where }));
      byName.set(name, step);
    }
  }
  FleetErrors.throwIfAny(errors);
  return {
    builtIn: library,
    // As in Ansible, `ansible.builtin.copy` stays the built-in step.
    stepNamed: (name) => byName.get(name.replace(/^ansible\.legacy\./, '')) ?? library.stepNamed(name),
    allSteps: [...library.allSteps.filter(({ name }) => !byName.has(name)), ...own.map(({ step }) => step)],
  };
}

async function stepsOf<Kit>(file: string, kit: Kit): Promise<readonly CustomStep[]> {
  const module = (await import(pathToFileURL(file).href)) as { readonly steps?: unknown };
  const text = readFileSync(file, 'utf8');
  if (typeof module.steps !== 'function') {
    throw usageError({ ...stepsNotExported(), where: placeOf(file, text, /export\b.*\bsteps\b/) });
  }
  const made = (module.steps as (kit: Kit) => unknown)(kit);
  if (!Array.isArray(made)) {
    throw usageError({ ...stepsNotList(), where: placeOf(file, text, /\bsteps\b/) });
  }
  const errors: FleetError[] = [];
  const found = made.map((step: unknown) => {
    const name = nameOf(step);
    const where = placeOf(
      file,
      text,
      name === undefined ? /\bdefineStep\b/ : new RegExp(`name:\\s*['"\`]${name}['"\`]`),
    );
    for (const problem of problemsOf(step)) errors.push(usageError({ ...problem, where }));
    return { step: asWritten(step as AnyStep), where };
  });
  FleetErrors.throwIfAny(errors);
  return found;
}

/** Sets `takesWritten` without copying the step, which may be a class instance. */
function asWritten(step: AnyStep): AnyStep {
  return Object.create(step, { takesWritten: { value: true } }) as AnyStep;
}

function nameOf(step: unknown): string | undefined {
  const name = (step as { readonly name?: unknown } | null)?.name;
  return typeof name === 'string' && /^[a-z][a-z0-9_]*$/.test(name) ? name : undefined;
}

function problemsOf(value: unknown): readonly DeclaredProblem[] {
  const name = nameOf(value);
  if (typeof value !== 'object' || value === null) return [stepNotObject({ name })];
  const step = value as Readonly<Record<string, unknown>>;
  const problems: DeclaredProblem[] = [];
  if (name === undefined) problems.push(stepIncomplete({ property: 'name' }));
  if (typeof step.summary !== 'string' || step.summary === '')
    problems.push(stepIncomplete({ name, property: 'summary' }));
  for (const property of ['look', 'plan'] as const)
    if (typeof step[property] !== 'function') problems.push(stepIncomplete({ name, property }));
  const args = step.args as { readonly type?: unknown; readonly properties?: object } | undefined;
  if (args?.type !== 'object' || typeof args.properties !== 'object') {
    problems.push(stepIncomplete({ name, property: 'args' }));
  } else {
    for (const [argument, schema] of Object.entries(args.properties)) {
      if (typeof (schema as { readonly description?: unknown }).description !== 'string')
        problems.push(stepArgumentUndescribed({ name, argument }));
    }
    if (step.freeForm !== undefined && !Object.hasOwn(args.properties, String(step.freeForm)))
      problems.push(stepFreeFormUnknown({ name, argument: String(step.freeForm) }));
  }
  if (!Array.isArray(step.examples) || step.examples.length === 0)
    problems.push(stepIncomplete({ name, property: 'examples' }));
  const effects: readonly unknown[] = step.nodeEffect === undefined ? ['restart'] : [step.nodeEffect].flat();
  if (effects.length === 0 || !effects.every((effect) => nodeEffects.some((known) => known === effect)))
    problems.push(stepEffectUnknown({ name, value: inspect(step.nodeEffect) }));
  return problems;
}

/** The position of the first match, or the start of the file. */
function placeOf(file: string, text: string, pattern: RegExp): Place {
  return new SourceText(file, text).place(Math.max(0, text.search(pattern)));
}

/** An error that the file threw, with its line. */
function notLoaded(file: string, error: unknown): FleetError {
  const { message, stack = '' } = error instanceof Error ? error : new Error(String(error));
  const inFile = stack
    .split('\n')
    .find((line) => line.includes(file) || line.includes(pathToFileURL(file).href));
  const [, line, column] = /:(\d+)(?::(\d+))?\)?$/.exec(inFile ?? '') ?? [];
  const where = line === undefined ? { file } : { file, line: Number(line), column: Number(column ?? 1) };
  return usageError({ ...stepFileNotLoaded({ reason: message }), where });
}

import { Type } from '@sinclair/typebox';
import type { Place } from '../../core/errors.ts';
import { usageError } from '../../core/errors.ts';
import { nearest } from '../../core/nearest.ts';
import { joinedDicts } from '../../core/whole-float.ts';
import { type AnyStep, defineStep, refuse } from '../../engine/step.ts';
import { isBalanced, parseFreeForm } from '../jinja/free-form.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { readFreeForm } from '../steps/read-arguments.ts';
import { type Context, report, stepsIn } from './context.ts';
import {
  actionWithoutStep,
  argumentNotIndented,
  argumentQuoteOpen,
  argumentsNotByName,
  argumentsTemplateMerged,
  argumentWithoutName,
  stepNameTemplated,
  stepUnknown,
  taskKeyUnknown,
  taskWithoutStep,
  twoSteps,
} from './error-codes.ts';
import { loopForms, taskKeywords } from './keywords.ts';
import { entryOf, type Located, type LocatedEntry } from './located.ts';
import { anyModuleAlternative, insteadOfModule } from './missing-modules.ts';
import { findStep, shortStepName } from './step-library.ts';

/** Stands in for a module that fleet does not have, so that the rest of its task is checked too. Its error prevents the run. */
const missingStep = defineStep({
  name: 'missing',
  summary: 'A module that fleet does not have.',
  args: Type.Object({}, { additionalProperties: true }),
  freeForm: 'text',
  examples: ['- missing:'],
  look: () => ({}),
  plan: () => refuse('the step does not exist', anyModuleAlternative),
}) as AnyStep;

/** Keywords that are written like a step and that the compiler itself handles. */
export const directiveDescriptions = {
  include: 'The same as include_tasks.',
  import: 'The same as import_tasks.',
  include_tasks: 'Tasks of another file, read when the run comes to it.',
  import_tasks: 'Tasks of another file, as if they were written here.',
  include_role: 'A role, read when the run comes to it.',
  import_role: 'A role, as if its tasks were written here.',
  meta: 'Controls the run itself: flush_handlers, end_play, end_host …',
} as const;
export type Directive = keyof typeof directiveDescriptions;
export const directives = Object.keys(directiveDescriptions) as readonly Directive[];

/** The step of a task, in whatever form it is written, with its arguments by name. */
export interface FoundStep {
  /** The name as written, without the collection. */
  readonly name: string;
  /** With its collection, if the playbook names one. */
  readonly action?: string;
  /** The text of the template files that it renders. */
  readonly templateSources?: readonly string[];
  readonly directive?: Directive;
  readonly step?: AnyStep;
  readonly args: unknown;
  readonly where: Place;
  /** The position of an argument, or of the step if none is given. */
  readonly placeOf: (argument: string | undefined) => Place | undefined;
  /** An argument as it is written. */
  readonly nodeOf?: (argument: string) => Located | undefined;
  /** Whether it is written as `local_action`. */
  readonly local: boolean;
}

/** Finds the one step of a task. Returns `undefined` after reporting an error. */
export function stepOf(context: Context, node: Located): FoundStep | undefined {
  const steps = stepsIn(context);
  const found: { entry: LocatedEntry; name: string }[] = [];
  const unknown: LocatedEntry[] = [];
  for (const entry of node.entries ?? []) {
    if (entry.key === 'action' || entry.key === 'local_action') found.push({ entry, name: entry.key });
    else if (Object.hasOwn(taskKeywords, entry.key) || isLoopForm(entry.key)) continue;
    else if (directiveNamed(entry.key) !== undefined || findStep(steps, entry.key) !== undefined) {
      found.push({ entry, name: entry.key });
    } else unknown.push(entry);
  }

  const [first, second] = found;
  if (first === undefined) return withoutStep(context, node, unknown);
  const step = findStep(steps, first.name);
  const misplaced = unknown.filter((entry) => reportUnknownKey(context, entry, first.entry, step));
  // Misindented arguments were reported already; do not also report them as missing.
  if (misplaced.length > 0) return undefined;
  if (second !== undefined) {
    return report(context, {
      ...twoSteps({ first: first.entry.key, second: second.entry.key }),
      where: second.entry.keyPlace,
    });
  }
  if (first.name === 'action' || first.name === 'local_action') return fromAction(context, node, first.entry);
  return resolved(context, node, first.name, first.entry, first.entry.node, false);
}

/** Whether a key is one of the `with_…` loops. */
export function isLoopForm(key: string): boolean {
  return key.startsWith('with_') || Object.hasOwn(loopForms, key);
}

/** Whether a key of a mapping names a step or a module, so that the mapping is a task. */
export function namesStep(context: Context, key: string): boolean {
  return (directiveNamed(key) ?? findStep(stepsIn(context), key) ?? insteadOfModule(key)) !== undefined;
}

function directiveNamed(name: string): Directive | undefined {
  const short = name.replace(/^ansible\.(?:builtin|legacy)\./, '');
  return directives.find((directive) => directive === short);
}

/** Whether the compiler handles a name. A library step with that name takes precedence. */
function isDirective(context: Context, name: string): boolean {
  return directiveNamed(name) !== undefined && stepsIn(context).stepNamed(shortStepName(name)) === undefined;
}

function stepNames(context: Context): readonly string[] {
  const steps = stepsIn(context).allSteps;
  return [...steps.flatMap((step) => [step.name, ...(step.aliases ?? [])]), ...directives];
}

/** Reports a task that has no known step. Of its unknown keys, the one that is no misspelt keyword names the module. */
function withoutStep(
  context: Context,
  node: Located,
  unknown: readonly LocatedEntry[],
): FoundStep | undefined {
  const keywords = Object.keys(taskKeywords);
  const module =
    unknown.find(({ key }) => insteadOfModule(key) !== undefined) ??
    unknown.find(({ key }) => nearest(key, keywords) === undefined) ??
    unknown[0];
  if (module === undefined) {
    return report(context, { ...taskWithoutStep(), where: node.place });
  }
  for (const entry of unknown) if (entry !== module) reportUnknownKey(context, entry, module, undefined);
  reportMissingStep(context, module.key, module.keyPlace, keywords);
  return resolved(context, node, module.key, module, module.node, false);
}

/** @param others more names that may have been meant */
function reportMissingStep(context: Context, name: string, where: Place, others: readonly string[]): void {
  const shortName = shortStepName(name);
  const instead = insteadOfModule(name);
  const known = instead === undefined ? [...stepNames(context), ...others] : [];
  // Two letters apart, a name is as often another module as a typo: `pids` is not `ping`.
  const isTypo = nearest(shortName, known, 1) !== undefined;
  const alternative = isTypo ? undefined : (instead ?? anyModuleAlternative);
  report(context, { ...stepUnknown({ name, shortName, known, alternative }), where });
}

/** @returns whether the key is an argument of the step that is not indented */
function reportUnknownKey(
  context: Context,
  { key, keyPlace }: LocatedEntry,
  stepEntry: LocatedEntry,
  step: AnyStep | undefined,
): boolean {
  const properties = (step?.args as { properties?: object } | undefined)?.properties ?? {};
  const misplaced = stepEntry.node.value === null && Object.hasOwn(properties, key);
  const problem = misplaced
    ? argumentNotIndented({ key, step: stepEntry.key })
    : taskKeyUnknown({ key, step: stepEntry.key, known: Object.keys(taskKeywords) });
  report(context, { ...problem, where: keyPlace });
  return misplaced;
}

/** `action: copy src=a dest=b`, or `action: {module: copy, src: a, dest: b}`. */
function fromAction(context: Context, node: Located, entry: LocatedEntry): FoundStep | undefined {
  const local = entry.key === 'local_action';
  const { value } = entry.node;
  const isMapping = entry.node.entries !== undefined;
  const { module, args, ...beside } = (isMapping ? value : {}) as Readonly<Record<string, unknown>>;
  // In this form, Ansible also takes the arguments below a key `args`.
  const nested =
    typeof args === 'string' ? parseFreeForm(args).pairs : ((args ?? undefined) as object | undefined);
  const others = joinedDicts(beside, nested);
  // `local_action: {module: command uptime}` is an old form that Ansible still accepts.
  const written = String((typeof value === 'string' ? value : module) ?? '');
  const [, name = '', text = ''] = /^\s*(\S+)\s*([\s\S]*)$/.exec(written) ?? [];
  const withText = text === '' ? others : { ...others, _raw_params: text };
  const rest = typeof value === 'string' ? text : withText;
  const where = entry.node.place;
  if (name === '') {
    return report(context, { ...actionWithoutStep({ key: entry.key }), where });
  }
  if (hasTemplate(name)) {
    return report(context, { ...stepNameTemplated(), where });
  }
  if (directiveNamed(name) === undefined && findStep(stepsIn(context), name) === undefined)
    reportMissingStep(context, name, where, []);
  const argument: Located = { value: rest, place: entry.node.place, entries: entry.node.entries };
  return resolved(context, node, name, entry, argument, local);
}

function resolved(
  context: Context,
  node: Located,
  name: string,
  entry: LocatedEntry,
  argument: Located,
  local: boolean,
): FoundStep | undefined {
  const directive = isDirective(context, name) ? directiveNamed(name) : undefined;
  const step = directive === undefined ? (findStep(stepsIn(context), name) ?? missingStep) : undefined;
  const refusal = step?.module?.refusal?.(context.scope);
  if (refusal !== undefined) throw usageError({ ...refusal, where: entry.keyPlace });
  const extra = entryOf(node, 'args')?.node;
  const own = argumentsOf(context, step, directive, name, argument);
  if (own === undefined) return undefined;
  const args = merged(context, own, extra, step, entry);
  if (args === undefined) return undefined;
  const written = (key: string): LocatedEntry | undefined =>
    entryOf(argument, key) ?? (extra === undefined ? undefined : entryOf(extra, key));
  return {
    name: shortStepName(name),
    action: name,
    directive,
    step,
    args,
    where: entry.keyPlace,
    placeOf: (key) => (key === undefined ? entry.keyPlace : (written(key)?.keyPlace ?? entry.node.place)),
    nodeOf: (key) => written(key)?.node,
    local,
  };
}

/** The arguments by name, in whatever form they are written. */
function argumentsOf(
  context: Context,
  step: AnyStep | undefined,
  directive: Directive | undefined,
  name: string,
  { value, place: where }: Located,
): unknown {
  if (value === null || value === '') return {};
  const freeForm = step?.freeForm ?? (directive === undefined ? undefined : '_raw_params');
  if (typeof value === 'string') {
    const isTemplated = hasTemplate(value);
    if (freeForm === undefined && isTemplated && /^\s*\{\{[\s\S]*\}\}\s*$/.test(value)) return value;
    if (freeForm === undefined && !isTemplated && !isBalanced(value)) {
      return report(context, { ...argumentQuoteOpen({ step: name }), where });
    }
    if (step === undefined) {
      const { pairs, rest } = parseFreeForm(value);
      return { _raw_params: rest, ...pairs };
    }
    const { pairs, rest } = readFreeForm(step, value);
    if (rest === '') return pairs;
    return report(context, { ...argumentWithoutName({ step: name, text: rest }), where });
  }
  if (typeof value === 'object' && !Array.isArray(value)) {
    const { _raw_params: raw, ...rest } = value as Record<string, unknown>;
    return raw === undefined || freeForm === undefined ? value : { [freeForm]: raw, ...rest };
  }
  if (freeForm !== undefined) return { [freeForm]: value };
  return report(context, { ...argumentsNotByName({ step: name, value }), where });
}

/** Merges the step's arguments: inline ones override `args:`, which override `module_defaults`. */
function merged(
  context: Context,
  own: unknown,
  extra: Located | undefined,
  step: AnyStep | undefined,
  entry: LocatedEntry,
): unknown {
  const byDefault = step && context.inherited.moduleDefaults.get(step);
  if (typeof own === 'string' || typeof extra?.value === 'string') {
    const empty = typeof own === 'object' && own !== null && Object.keys(own).length === 0;
    if (typeof own === 'string' && extra === undefined) return own;
    if (empty && extra !== undefined) return extra.value;
    return report(context, { ...argumentsTemplateMerged(), where: entry.keyPlace });
  }
  return joinedDicts(byDefault, (extra?.value ?? undefined) as object | undefined, own as object);
}

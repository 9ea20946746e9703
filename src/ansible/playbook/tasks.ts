import type { Place } from '../../core/errors.ts';
import {
  type Block,
  type Entry,
  type Loop,
  type MetaAction,
  metaActions,
  type Task,
} from '../../engine/play.ts';
import { type AnyStep, defineStep, unchanged } from '../../engine/step.ts';
import { encodingError } from '../jinja/encodings.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { type ArgumentSchema, argumentsOf, choice, isIgnored } from '../steps/arguments.ts';
import { argumentIgnored } from '../steps/error-codes.ts';
import { canonicalName, checkArguments } from '../steps/read-arguments.ts';
import { templateStep } from '../steps/template.ts';
import { attempt, type Context, type Inherited, inside, isTooDeep, refuse, report, warn } from './context.ts';
import {
  clearHostErrorsIgnored,
  endRoleOutsideRole,
  handlerRescueIgnored,
  metaActionUnknown,
  outputEncodingUnsupported,
  playbookAsTasks,
  refreshInventoryUnsupported,
  rescueWithoutBlock,
  taskNotMapping,
  tasksNotList,
} from './error-codes.ts';
import { finishTask } from './finish-task.ts';
import { compileDirective } from './includes.ts';
import { blockKeywords, taskKeywords } from './keywords.ts';
import { entryOf, type Located } from './located.ts';
import { precheckTemplates, precheckVars } from './precheck.ts';
import { inherit, readKeywords, tagsOf, textOf, type Words } from './settings.ts';
import { findStep } from './step-library.ts';
import { type FoundStep, stepOf } from './step-of.ts';
import { checkExpression, checkTemplates } from './syntax.ts';
import { loopOf } from './task-loop.ts';

/** The step of a `meta` task. It does nothing: the engine reads `Task.meta`. */
const metaStep = defineStep({
  name: 'meta',
  summary: 'Controls the run itself: run handlers now, or stop here.',
  args: argumentsOf(['action'], { action: choice(metaActions, 'What to do.') }),
  freeForm: 'action',
  examples: ['- meta: flush_handlers'],
  look: () => ({}),
  plan: () => unchanged('it controls the run, not the host'),
});

/** Compiles a list of tasks. Errors are reported, and tasks with errors left out. */
export function compileEntries(context: Context, node: Located | undefined): readonly Entry[] {
  if (node === undefined || node.value === null) return [];
  if (node.items === undefined) {
    return refuse(context, {
      ...tasksNotList({ value: node.value, isMapping: node.entries !== undefined }),
      where: node.place,
    });
  }
  return node.items.flatMap((item) => compileEntry(context, item));
}

export function compileFile(context: Context, path: string, namedAt: Place | undefined): readonly Entry[] {
  if (!context.compilation.size.add('files', namedAt)) return [];
  const node = attempt(context, undefined, () =>
    context.compilation.files.yaml(path, namedAt, context.compilation.errors),
  );
  if (node === undefined) return [];
  if (node.items?.some((item) => entryOf(item, 'hosts') !== undefined) === true) {
    return refuse(context, { ...playbookAsTasks({ path }), where: namedAt ?? node.place });
  }
  return compileEntries({ ...inside(context, path), file: path }, node);
}

function compileEntry(context: Context, node: Located): readonly Entry[] {
  if (!context.compilation.size.add('tasks', node.place)) return [];
  if (node.entries === undefined) {
    return refuse(context, { ...taskNotMapping({ value: node.value }), where: node.place });
  }
  if (['block', 'rescue', 'always'].some((key) => entryOf(node, key) !== undefined))
    return compileBlock(context, node);
  return compileTask(context, node);
}

function compileBlock(context: Context, node: Located): readonly Entry[] {
  const words = readKeywords(context, node, blockKeywords, 'block');
  if (entryOf(node, 'block') === undefined) {
    return refuse(context, { ...rescueWithoutBlock(), where: node.place });
  }
  if (isTooDeep(context, node.place)) return [];
  const inner: Context = { ...context, inherited: inherit(context, words), depth: context.depth + 1 };
  const tasks = compileEntries(inner, words.get('block')?.node);
  if (context.handlers) {
    // As in Ansible, the tasks of the block are handlers that inherit its keywords, and the block itself is none.
    for (const { key, keyPlace } of ['rescue', 'always'].flatMap((name) => words.get(name) ?? []))
      warn(context, { ...handlerRescueIgnored({ key }), where: keyPlace });
    return [{ kind: 'block', tasks, rescue: [], always: [] }];
  }
  const rescue = compileEntries(inner, words.get('rescue')?.node);
  const always = compileEntries(inner, words.get('always')?.node);
  if (tasks.length + rescue.length + always.length === 0) return [];
  const name = textOf(words, 'name');
  const block: Block = { kind: 'block', name, tasks, rescue, always };
  return [block];
}

function compileTask(context: Context, node: Located): readonly Entry[] {
  const found = stepOf(withDefaults(context, node), node);
  const words = readKeywords(context, node, taskKeywords, 'task', () => true);
  const inherited = inherit(context, words);
  const loop = loopOf({ ...context, inherited }, node, words, found);
  if (found === undefined) return [];
  if (found.directive === 'meta') return compileMeta(context, node, words, inherited, found);
  if (found.directive !== undefined) {
    checkArgTemplates({ ...context, inherited }, found);
    return compileDirective(context, words, inherited, found, loop, tagsOf(context, words));
  }
  const step = found.step;
  if (step === undefined) return [];
  // Errors name the step as the playbook does: `k8s`, not `kubectl`.
  const asWritten = Object.create(step, { name: { value: found.name } }) as AnyStep;
  for (const error of checkArguments(asWritten, found.args))
    context.compilation.errors.push(error.within({ where: found.placeOf(error.argument) }));
  const inner: Context = { ...context, inherited };
  const inArguments = checkArgTemplates(inner, found);
  if (step === templateStep) checkOutputEncoding(inner, found);
  const sources = [...inArguments, ...checkTemplateFiles(inner, found, loop)];
  warnOfIgnored(context, step, found);
  if (step.module?.result?.factsAre === 'included') checkVarsStep(inner, found, loop);
  const templateSources = sources.length === 0 ? undefined : sources;
  return finishTask(context, words, inherited, { ...found, templateSources }, step, loop);
}

function namedArguments({ args }: FoundStep): readonly (readonly [string | undefined, unknown])[] {
  return typeof args === 'object' && args !== null ? Object.entries(args) : [[undefined, args]];
}

/** @returns the text of the template files that the arguments render */
function checkArgTemplates(context: Context, found: FoundStep): readonly string[] {
  const { step, placeOf, where } = found;
  return namedArguments(found).flatMap(([name, value]) => {
    const isExpression = name !== undefined && name === step?.module?.args?.expression;
    for (const one of isExpression ? [value].flat() : [])
      if (typeof one === 'string' && !hasTemplate(one)) checkExpression(context, one, placeOf(name) ?? where);
    return checkTemplates(context, value, placeOf(name) ?? where);
  });
}

function warnOfIgnored(context: Context, step: AnyStep, found: FoundStep): void {
  const { properties = {} } = step.args as { readonly properties?: Readonly<Record<string, ArgumentSchema>> };
  for (const [key = ''] of namedArguments(found)) {
    const name = canonicalName({ properties }, key);
    const schema = name === undefined ? undefined : properties[name];
    // Custom steps cannot mark an argument, and say it in its description.
    const isDescribed = step.takesWritten === true && schema?.description?.startsWith('Ignored') === true;
    if (schema === undefined || (schema[isIgnored] !== true && !isDescribed)) continue;
    warn(context, {
      ...argumentIgnored({ step: step.name, argument: key, description: schema.description }),
      where: found.placeOf(key),
    });
  }
}

/** Adds the `module_defaults` that the task itself sets. */
function withDefaults(context: Context, node: Located): Context {
  const own = entryOf(node, 'module_defaults');
  if (own === undefined) return context;
  const words: Words = new Map([['module_defaults', own]]);
  return { ...context, inherited: inherit(context, words) };
}

function compileMeta(
  context: Context,
  node: Located,
  words: Words,
  inherited: Inherited,
  found: FoundStep,
): readonly Entry[] {
  const asked = String((found.args as Record<string, unknown>)._raw_params ?? '').trim();
  const action = metaActions.find((name) => name === asked);
  const where = entryOf(node, 'meta')?.node.place ?? found.where;
  if (asked === 'refresh_inventory') {
    return refuse(context, { ...refreshInventoryUnsupported(), where });
  }
  if (action === undefined) {
    return refuse(context, { ...metaActionUnknown({ action: asked, known: metaActions }), where });
  }
  if (action === 'end_role' && (context.handlers || context.role === undefined)) {
    return refuse(context, { ...endRoleOutsideRole(), where });
  }
  if (action === 'clear_host_errors') {
    warn(context, { ...clearHostErrorsIgnored(), where });
  }
  const named = { ...found, name: action, args: { action } };
  return finishTask(context, words, inherited, named, metaStep, undefined, action);
}

/** An implicit task, which has no position in the playbook. */
function implicitTask(
  context: Context,
  inherited: Partial<Inherited>,
  found: Pick<FoundStep, 'name' | 'args'>,
  step: AnyStep,
  meta?: MetaAction,
): Task | undefined {
  const [task] = finishTask(
    { ...context, handlers: false },
    new Map(),
    { ...context.inherited, ...inherited },
    { ...found, where: { file: context.file }, placeOf: () => undefined, local: false },
    step,
    undefined,
    meta,
  ) as readonly Task[];
  if (task === undefined) return undefined;
  const { where: _, ...rest } = task;
  return rest;
}

/** The implicit `meta: flush_handlers` between the sections of a play. */
export function implicitFlush(context: Context): Task {
  const action = 'flush_handlers';
  const compilation = { ...context.compilation, selection: { only: [], skip: [] } };
  const inherited = { tags: ['always'], when: [], settings: {} };
  const found = { name: action, args: { action } };
  return {
    ...(implicitTask({ ...context, compilation }, inherited, found, metaStep, action) as Task),
    isImplicit: true,
  };
}

/** The step `setup` for `gather_facts: true`, which only `--skip-tags` can leave out. */
export function gatheringTask(context: Context, factPath: string | undefined): Task | undefined {
  // Other steps rely on its facts, so no custom step replaces it here.
  const step = findStep(context.compilation.steps, 'ansible.builtin.setup');
  const inherited = { tags: ['always', ...context.inherited.tags] };
  return (
    step &&
    implicitTask(
      context,
      inherited,
      { name: 'Gather facts', args: factPath === undefined ? {} : { fact_path: factPath } },
      step,
    )
  );
}

function checkVarsStep(context: Context, found: FoundStep, loop: Loop | undefined): void {
  const { file, dir } = found.args as { file?: unknown; dir?: unknown };
  if (typeof file === 'string' && dir === undefined)
    precheckVars(context, { written: file, loop, where: found.placeOf('file') ?? found.where });
}

function checkOutputEncoding(context: Context, found: FoundStep): void {
  const { output_encoding: encoding } = found.args as Readonly<Record<string, unknown>>;
  const reason = typeof encoding === 'string' && !hasTemplate(encoding) ? encodingError(encoding) : undefined;
  if (reason !== undefined)
    report(context, { ...outputEncodingUnsupported({ reason }), where: found.placeOf('output_encoding') });
}

/** @returns the text of the template files that the task names */
function checkTemplateFiles(
  context: Context,
  { step, args, where }: FoundStep,
  loop: Loop | undefined,
): readonly string[] {
  const argument = step?.module?.args?.templateFiles;
  if (argument === undefined) return [];
  return [(args as Readonly<Record<string, unknown>>)[argument]]
    .flat()
    .flatMap((written) =>
      typeof written === 'string' ? precheckTemplates(context, { written, loop, where }) : [],
    );
}

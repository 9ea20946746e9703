import { isDict } from '../../core/dict.ts';
import type {
  Entry,
  Loop,
  MetaAction,
  Task,
  TaskBecome,
  TemplatedSettings,
  Until,
} from '../../engine/play.ts';
import type { AnyStep } from '../../engine/step.ts';
import { pauseAsks, pauseStep } from '../steps/pause.ts';
import { setFactStep, withRenderedNames } from '../steps/set-fact.ts';
import { type Context, type Inherited, report, type Settings, searchPathOf, taskVars } from './context.ts';
import { listenOnTask } from './error-codes.ts';
import { taskKeywords } from './keywords.ts';
import { conditionsOf, namesOf, numberOf, textOf, type Words } from './settings.ts';
import type { FoundStep } from './step-of.ts';
import { isSelected } from './tags.ts';

/** Makes the task. One that the chosen tags exclude is left out, unless it is a handler. */
export function finishTask(
  context: Context,
  words: Words,
  inherited: Inherited,
  found: FoundStep,
  step: AnyStep,
  loop: Loop | undefined,
  meta?: MetaAction,
): readonly Entry[] {
  const { constants, templates } = separated(inherited.settings);
  const ownName = textOf(words, 'name');
  const bareName = ownName === undefined || ownName === '' ? found.name : ownName;
  const until = untilOf(context, words, templates);
  const isPlain = inherited.environment.every((part) => typeof part !== 'string');
  if (!isPlain) templates.environment = inherited.environment;
  const notify = constants.notify ?? [];
  for (const name of notify)
    context.play.notified.push({ name, where: words.get('notify')?.node.place ?? found.where });

  const task: Task = {
    kind: 'task',
    name: context.role === undefined ? bareName : `${context.role.name} : ${bareName}`,
    declared: { name: ownName ?? '', action: found.action ?? found.name },
    step,
    args: step === setFactStep ? withRenderedNames(found.args) : found.args,
    templateSources: found.templateSources,
    where: found.where,
    tags: inherited.tags,
    when: inherited.when,
    vars: taskVars(context, inherited),
    register: textOf(words, 'register'),
    loop,
    until,
    changedWhen: conditionsOf(context, words, 'changed_when'),
    failedWhen: conditionsOf(context, words, 'failed_when'),
    ignoreErrors: constants.ignoreErrors ?? false,
    notify,
    listen: namesOf(words, 'listen'),
    runOnce:
      (step === pauseStep && isDict(found.args) && pauseAsks(found.args)) || constants.runOnce === true,
    ignoreUnreachable: constants.ignoreUnreachable,
    delegateTo: found.local ? 'localhost' : constants.delegateTo,
    isLocalConnection: (!found.local && constants.isLocalConnection) || undefined,
    delegateFacts: constants.delegateFacts,
    become: becomeOf(constants, templates),
    environment: isPlain ? Object.assign({}, ...inherited.environment) : {},
    noLog: templates.noLog !== undefined || constants.noLog === true,
    checkMode: constants.checkMode,
    deadlineMs: constants.deadlineSeconds ? constants.deadlineSeconds * 1000 : undefined,
    searchPath: searchPathOf(context, subfolderOf(step)),
    defaults: unlessEmpty(inherited.defaults),
    meta,
    diff: constants.diff,
    anyErrorsFatal: constants.anyErrorsFatal,
    throttle: constants.throttle || undefined,
    templated: unlessEmpty(templates),
    params: unlessEmpty(inherited.params),
    role: context.handlers ? undefined : context.role?.use,
  };
  const { earlier } = context.compilation;
  const isLocal = step.writesLocally === true || task.delegateTo !== undefined || context.play.hasLocalHost;
  if (isLocal && meta === undefined && step.readsOnly !== true) earlier.writesControlNode = true;
  if (task.register !== undefined) earlier.variables.add(task.register);
  if (step === setFactStep) for (const name of Object.keys(found.args ?? {})) earlier.variables.add(name);
  if (context.handlers) return [task];
  if (words.has('listen')) {
    report(context, { ...listenOnTask(), where: words.get('listen')?.keyPlace ?? found.where });
  }
  return isSelected(inherited.tags, context.compilation.selection) ? [task] : [];
}

/** The subdirectory of a playbook or role in which a step looks for its local files. */
export function subfolderOf(step: AnyStep): string {
  return step.module?.args?.searchedIn ?? 'files';
}

/** Separates constant settings from templates, which are rendered per host. */
function separated(settings: Settings): {
  readonly constants: Settings<never>;
  readonly templates: { -readonly [Name in keyof TemplatedSettings]: TemplatedSettings[Name] };
} {
  const texts = Object.values(taskKeywords).flatMap(({ kind, setting }) =>
    kind === 'text' ? [setting] : [],
  );
  const isTemplate = ([name, value]: [string, unknown]): boolean =>
    typeof value === 'string' && !texts.includes(name as keyof Settings);
  const entries = Object.entries(settings);
  return {
    constants: {
      ...settings.ifOmitted,
      ...Object.fromEntries(entries.filter((entry) => !isTemplate(entry))),
    },
    templates: Object.fromEntries(entries.filter(isTemplate)),
  };
}

function unlessEmpty<Value extends object>(value: Value): Value | undefined {
  return Object.keys(value).length === 0 ? undefined : value;
}

/** `undefined` if only the inventory sets whether and how to become another user. */
function becomeOf(
  { become, becomeUser, becomeMethod }: Settings<never>,
  templates: TemplatedSettings,
): TaskBecome | undefined {
  const isTemplated = templates.become !== undefined;
  if (become === undefined && !isTemplated && becomeUser === undefined)
    return becomeMethod === undefined ? undefined : { enabled: false, method: becomeMethod };
  // `become_user` without `become` counts as `become: true`, because running as a different user than the named one could do harm.
  return { enabled: become ?? !isTemplated, method: becomeMethod, user: becomeUser };
}

function untilOf(
  context: Context,
  words: Words,
  templates: { retries?: string; delaySeconds?: string },
): Until | undefined {
  const conditions = conditionsOf(context, words, 'until');
  if (conditions === undefined && !words.has('retries')) return undefined;
  const number = (name: string, setting: keyof typeof templates, usual: number): number => {
    const value = numberOf(words, name) ?? usual;
    if (typeof value === 'number') return value;
    templates[setting] = value;
    return usual;
  };
  return {
    conditions: conditions ?? [],
    retries: number('retries', 'retries', 3),
    delayMs: number('delay', 'delaySeconds', 5) * 1000,
  };
}

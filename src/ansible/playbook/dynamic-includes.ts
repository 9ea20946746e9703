import { isAbsolute, relative } from 'node:path';
import { isDict } from '../../core/dict.ts';
import { type FleetError, FleetErrors, type Place } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { Variables } from '../../engine/fleet.ts';
import type { Condition, DynamicInclude, Entry, Loop, PlayAdditions } from '../../engine/play.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import {
  attempt,
  attemptUnlessCreated,
  type Context,
  emptyPlay,
  type Inherited,
  isTooDeep,
  report,
  taskFolders,
  taskVars,
} from './context.ts';
import { applyNotMapping } from './error-codes.ts';
import { locate } from './files.ts';
import { handlersIn } from './handlers.ts';
import { inheritedKeywords } from './keywords.ts';
import { PlaybookSize } from './playbook-size.ts';
import { checkUnselected, precheckRoles, precheckTasks } from './precheck.ts';
import { findRole } from './role-search.ts';
import { compileRoleTask, roleOptionsIn, withIncludeParams } from './role-tasks.ts';
import { inherit, namesOf, readKeywords, textOf, varsOf, type Words } from './settings.ts';
import type { FoundStep } from './step-of.ts';
import { isSelected, tagList } from './tags.ts';

/** An include or import of a file or role, as it is written. */
export interface Inclusion {
  readonly words: Words;
  readonly found: FoundStep;
  readonly isRole: boolean;
  /** The file or the role, perhaps a template. */
  readonly name: string;
  readonly where: Place;
  readonly args: Readonly<Record<string, unknown>>;
  /** Variables after the file name, as in old playbooks: `include: web.yml port=80`. */
  readonly inlineVars: Readonly<Record<string, unknown>>;
}

/** Compiles `include_tasks` or `include_role`, which each host loads when it reaches the include. */
export function compileDynamic(
  context: Context,
  inclusion: Inclusion,
  inherited: Inherited,
  loop: Loop | undefined,
  ownTags: readonly string[],
): readonly Entry[] {
  const { words, found, isRole, name, args, inlineVars } = inclusion;
  const above = context.inherited;
  const applied = appliedBy(context, inclusion);
  // As in Ansible, tags, conditions and settings of the include do not apply to its tasks, but its variables do.
  const inner: Context = {
    ...context,
    imports: [],
    inherited: withIncludeParams(
      { ...applied, vars: { ...inherited.vars, ...applied.vars } },
      { ...varsOf(context, words), ...inlineVars },
    ),
  };
  const isChosen = context.handlers || isSelected(inherited.tags, context.compilation.selection);
  const isTemplated = hasTemplate([name, args.tasks_from, args.handlers_from]);
  if (isChosen) precheck(inner, inclusion, loop, inherited.when);
  else if (context.compilation.isSyntaxCheck)
    checkUnselected(inner, inclusion, (apart) => precheck(apart, inclusion, loop, inherited.when));
  if (isTemplated || (isRole && !isChosen)) context.play.handlersOpen ||= !context.handlers;
  if (!isChosen) return [];

  const load = loader(inner, inclusion, loop);
  const ownName = textOf(words, 'name') ?? `${found.name} ${name}`;
  const { runOnce } = inherited.settings;
  const include: DynamicInclude = {
    kind: 'include',
    name: context.role === undefined ? ownName : `${context.role.name} : ${ownName}`,
    declared: { name: textOf(words, 'name') ?? '', action: found.action ?? found.name },
    args: found.args,
    anyErrorsFatal: inherited.settings.anyErrorsFatal === true || undefined,
    runOnce: runOnce === true,
    templated: typeof runOnce === 'string' ? { runOnce } : undefined,
    where: found.where,
    when: inherited.when,
    tags: [...new Set([...above.tags, ...ownTags])],
    vars: taskVars(context, inherited),
    loop,
    load: (scope) => load(scope).entries,
    additions: (scope) => load(scope).additions,
    listen: context.handlers ? namesOf(words, 'listen') : undefined,
    defaults: inherited.defaults,
    params: inner.inherited.params,
    role: context.handlers ? undefined : context.role?.use,
  };
  return [include];
}

function entriesOf(
  context: Context,
  { isRole, found, args, where, words }: Inclusion,
  name: string,
  item?: unknown,
): readonly Entry[] {
  if (isRole) {
    const { scope, isPrecheck } = context;
    // Before the run, an argument that is not known yet has its default.
    const read = (value: unknown): unknown =>
      isPrecheck ? ifReadable(() => scope.template(value)) : scope.template(value);
    const vars = varsOf(context, words);
    return compileRoleTask(context, {
      ...roleOptionsIn(args, read),
      name,
      where: found.where,
      by: 'include',
      vars,
      item,
    });
  }
  const path = (context.isPrecheck ? attemptUnlessCreated : attempt)(context, where, () =>
    locate(name, taskFolders(context, 'include'), where),
  );
  if (path === undefined || isTooDeep(context, where)) return [];
  // Here includes are loaded without the variables of a host, so a file that includes itself would never end.
  if (context.isPrecheck && context.chain.includes(path)) return [];
  return context.compilation.compileFile(context, path, where);
}

interface Loaded {
  readonly entries: readonly Entry[];
  readonly additions: PlayAdditions;
}

/** Reads the file or role that a host's variables name, and again if a task has changed it. */
function loader(
  context: Context,
  inclusion: Inclusion,
  loop: Loop | undefined,
): (scope: Variables) => Loaded {
  const { isRole, name, args, where } = inclusion;
  const loaded = new Map<string, { readonly value: Loaded; readonly isCurrent: () => boolean }>();
  return (scope) => {
    const target = String(scope.template(name, where)).trim();
    const options = isRole ? roleOptionsIn(args, (value) => scope.template(value)) : undefined;
    // Each item is another use of the role. That matters only without duplicates: otherwise all items share one compilation.
    const item = loop && options && [options.allowsDuplicates || scope.get(loop.variable)];
    const tags = tagList(scope.template(templatedTags(inclusion) ?? [], where));
    const key = jsonText([
      target,
      tags,
      item,
      options ?? locate(target, taskFolders(context, 'include'), where),
    ]);
    const known = loaded.get(key);
    if (known?.isCurrent() === true) return known.value;
    const inherited = { ...context.inherited, tags: [...new Set([...context.inherited.tags, ...tags])] };
    const made = context.compilation.files.watching(() =>
      compiled({ ...context, inherited }, inclusion, target, scope, item),
    );
    loaded.set(key, made);
    return made.value;
  };
}

function compiled(
  context: Context,
  inclusion: Inclusion,
  target: string,
  scope: Variables,
  item: unknown,
): Loaded {
  const errors: FleetError[] = [];
  const play = { ...context.play, ...emptyPlay(context.play), notified: [], used: new Map() };
  const compilation = { ...context.compilation, errors, size: new PlaybookSize() };
  const entries = entriesOf(
    { ...withoutRepetitions(context), depth: 0, scope, play, isPrecheck: false, compilation },
    inclusion,
    target,
    item,
  );
  compilation.size.check();
  FleetErrors.throwIfAny(errors);
  return { entries, additions: { roles: play.roles, handlers: play.handlers } };
}

/** Each round of a recursion inherits the keywords of the same blocks again, and would take longer than the round before. */
function withoutRepetitions(context: Context): Context {
  const { chain, inherited } = context;
  const when = new Map(inherited.when.map((condition) => [jsonText(condition), condition]));
  // The last occurrence decides which variables override the others.
  const environment = [...new Set(inherited.environment.toReversed())].reverse();
  return {
    ...context,
    chain: [...new Set(chain)],
    inherited: { ...inherited, when: [...when.values()], environment },
  };
}

/** The tags of `apply:` if they have a template, which is rendered for each host and item. */
function templatedTags({ args: { apply } }: Inclusion): unknown {
  return isDict(apply) && hasTemplate(apply.tags) ? apply.tags : undefined;
}

/** The settings that `apply:` gives to every task of an include. */
function appliedBy(context: Context, inclusion: Inclusion): Inherited {
  const { args, found } = inclusion;
  const { apply } = args;
  if (apply === undefined || apply === null) return context.inherited;
  const node = found.nodeOf?.('apply');
  if (node?.entries !== undefined) {
    const words = new Map(readKeywords(context, node, inheritedKeywords, 'block'));
    if (templatedTags(inclusion) !== undefined) words.delete('tags');
    return inherit(context, words);
  }
  report(context, { ...applyNotMapping({ value: apply }), where: found.placeOf('apply') ?? found.where });
  return context.inherited;
}

/** Compiles an include only to find its errors before the run. */
function precheck(
  context: Context,
  inclusion: Inclusion,
  loop: Loop | undefined,
  when: readonly Condition[],
): void {
  const { isRole, name: written, args, where } = inclusion;
  const named = { written, loop, where };
  const compile = (inner: Context, name: string): void => {
    const entries = entriesOf(inner, inclusion, name);
    if (!context.handlers || hasTemplate(written)) return;
    for (const handler of [...handlersIn(inner, entries), ...inner.play.includedHandlers])
      context.play.includedHandlers.push({ ...handler, when: [...when, ...handler.when] });
  };
  if (!isRole) {
    precheckTasks(context, named, compile);
    return;
  }
  precheckRoles(context, named, (inRole, name) => {
    if (!hasTemplate(args.tasks_from)) {
      entriesOf(inRole, inclusion, name);
      return;
    }
    const role = findRole(inRole, name, inclusion.found.where);
    if (role === undefined) return;
    const folder = `${role.path}/tasks`;
    const from = String(args.tasks_from);
    precheckTasks(
      inRole,
      { ...named, written: from },
      (inner, file) => {
        const tasks = isAbsolute(file) ? relative(folder, file) : file;
        entriesOf(inner, { ...inclusion, args: { ...args, tasks_from: tasks } }, name);
      },
      folder,
    );
  });
}

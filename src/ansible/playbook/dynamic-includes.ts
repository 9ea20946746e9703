import { isAbsolute, relative } from 'node:path';
import { isDict } from '../../core/dict.ts';
import { type FleetError, FleetErrors, type Place } from '../../core/errors.ts';
import { ifReadable } from '../../core/or-else.ts';
import { truthOf } from '../../core/truth.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { Variables } from '../../engine/fleet.ts';
import type { Condition, DynamicInclude, Entry, Handler, Loop, RoleVariables } from '../../engine/play.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import {
  attempt,
  attemptUnlessCreated,
  type Context,
  emptyPlay,
  type Inherited,
  isTooDeep,
  maxTasks,
  refuse,
  report,
  taskFolders,
  taskVars,
} from './context.ts';
import { locate } from './files.ts';
import { addHandler, handlersOf } from './handlers.ts';
import { inheritedKeywords } from './keywords.ts';
import { checkUnselected, precheckRoles, precheckTasks } from './precheck.ts';
import { roleFilesIn } from './role-files.ts';
import { findRole } from './role-search.ts';
import { compileRole, roleHandlersOf } from './roles.ts';
import { inherit, namesOf, readKeywords, textOf, varsOf, type Words } from './settings.ts';
import { shown } from './shown.ts';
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
  const isPublic = truthOf(args.public) === true;
  const above = context.inherited;
  const applied = appliedBy(context, inclusion);
  // As in Ansible, tags, conditions and settings of the include do not apply to its tasks, but its variables do.
  const inner: Context = {
    ...context,
    inherited: {
      ...applied,
      vars: { ...inherited.vars, ...applied.vars },
      params: { ...inherited.params, ...varsOf(context, words), ...inlineVars },
    },
  };
  if (context.handlers && isRole) {
    return refuse(context, {
      code: 'PLAYBOOK_HANDLER_INCLUDE',
      message: `'${found.name}' cannot be a handler`,
      fix: "Use 'include_tasks' with a file of the role.",
      where: found.where,
    });
  }

  const isChosen = context.handlers || isSelected(inherited.tags, context.compilation.selection);
  const isTemplated = hasTemplate(name) || (isRole && hasTemplate(args.handlers_from));
  if (isChosen) precheck(inner, inclusion, loop, inherited.when);
  else if (context.compilation.isSyntaxCheck)
    checkUnselected(inner, inclusion, (apart) => precheck(apart, inclusion, loop, inherited.when));
  if (isTemplated) context.play.handlersOpen ||= !context.handlers;
  else if (isRole) roleHandlersOf(inner, name, roleFilesIn(args), found.where);
  if (!isChosen) return [];

  const load = loader(inner, inclusion);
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
    published: isPublic ? (scope) => load(scope).published : undefined,
    loadHandlers: context.handlers ? undefined : (scope) => load(scope).handlers,
    defaults: inherited.defaults,
    params: inherited.params,
    role: context.handlers ? undefined : context.role,
  };
  if (context.handlers) addHandler(context, { ...include, listen: namesOf(words, 'listen') }, ownName);
  return [include];
}

function entriesOf(
  context: Context,
  { isRole, found, args, where }: Inclusion,
  name: string,
): readonly Entry[] {
  if (isRole) {
    return compileRole(context, {
      name,
      where: found.where,
      from: roleFilesIn(args, (value) => renderedFileName(context, value)),
      isPublic: truthOf(args.public) === true,
      isDynamic: true,
      once: false,
      vars: {},
    });
  }
  const path = (context.isPrecheck ? attemptUnlessCreated : attempt)(context, where, () =>
    locate(name, taskFolders(context, 'include'), where),
  );
  if (path === undefined || isTooDeep(context, path, where)) return [];
  // Here includes are loaded without the variables of a host, so a file that includes itself would never end.
  if (context.isPrecheck && context.chain.includes(path)) return [];
  return context.compilation.compileFile(context, path, where);
}

/** Before the run, a role's file whose name is not known yet counts as `main`. */
function renderedFileName({ scope, isPrecheck }: Context, value: unknown): unknown {
  return isPrecheck ? (ifReadable(() => scope.template(value)) ?? 'main') : scope.template(value);
}

interface Loaded {
  readonly entries: readonly Entry[];
  readonly handlers: readonly Handler[];
  readonly published: RoleVariables;
}

/** Reads the file or role that a host's variables name, and again if a task has changed it. */
function loader(context: Context, inclusion: Inclusion): (scope: Variables) => Loaded {
  const { isRole, name, args, where } = inclusion;
  const loaded = new Map<string, { readonly value: Loaded; readonly isCurrent: () => boolean }>();
  return (scope) => {
    const target = String(scope.template(name, where)).trim();
    const files = isRole ? roleFilesIn(args, (value) => scope.template(value)) : undefined;
    const tags = tagList(scope.template(templatedTags(inclusion) ?? [], where));
    const key = jsonText([target, tags, files ?? locate(target, taskFolders(context, 'include'), where)]);
    const known = loaded.get(key);
    if (known?.isCurrent() === true) return known.value;
    const inherited = { ...context.inherited, tags: [...new Set([...context.inherited.tags, ...tags])] };
    const made = context.compilation.files.watching(() =>
      compiled({ ...context, inherited }, inclusion, target, scope),
    );
    loaded.set(key, made);
    return made.value;
  };
}

function compiled(context: Context, inclusion: Inclusion, target: string, scope: Variables): Loaded {
  const errors: FleetError[] = [];
  const play = {
    ...context.play,
    ...emptyPlay(),
    roleHandlers: new Set(context.play.roleHandlers),
    notified: [],
    used: new Map(),
  };
  const compilation = { ...context.compilation, errors, budget: { left: maxTasks } };
  const entries = entriesOf({ ...context, scope, play, isPrecheck: false, compilation }, inclusion, target);
  FleetErrors.throwIfAny(errors);
  return {
    entries,
    handlers: handlersOf(play),
    published: { vars: play.roleVars, defaults: play.roleDefaults },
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
  report(context, {
    code: 'PLAYBOOK_VALUE',
    message: `'apply' must be a mapping of task keywords, not ${shown(apply)}`,
    fix: "Write e.g. 'apply: {tags: [web]}'.",
    where: found.placeOf('apply') ?? found.where,
  });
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
    entriesOf(inner, inclusion, name);
    if (!context.handlers || hasTemplate(written)) return;
    for (const { handler, bareName } of [...inner.play.handlers, ...inner.play.includedHandlers])
      context.play.includedHandlers.push({
        handler: { ...handler, when: [...when, ...handler.when] },
        bareName,
      });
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

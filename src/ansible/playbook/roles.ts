import { basename } from 'node:path';
import type { Place } from '../../core/errors.ts';
import { portablePath } from '../../core/local-system.ts';
import { jsonText } from '../../core/whole-number.ts';
import type { Entry } from '../../engine/play.ts';
import { playbookCollection } from './collections.ts';
import { type Context, type Inherited, isTooDeep, type RoleScope, refuse, shortNameOf } from './context.ts';
import { inheritedKeywords } from './keywords.ts';
import type { Located } from './located.ts';
import { roleNameOfSource } from './requirements.ts';
import {
  metaOf,
  partOf,
  type RoleFiles,
  reportMissingTasks,
  roleFilesIn,
  variablesOfRole,
} from './role-files.ts';
import { findRole } from './role-search.ts';
import { inherit, readKeywords, templateNow, textIn, variablesIn, varsOf } from './settings.ts';
import { shown } from './shown.ts';

/** One use of a role: its name, entry files and variables. */
export interface RoleRequest {
  readonly name: string;
  readonly where: Place;
  readonly from: RoleFiles;
  /** Whether the whole play sees its variables and defaults. */
  readonly isPublic: boolean;
  /** Whether `include_role` loads the role during the run. */
  readonly isDynamic: boolean;
  /** Whether it runs only once with the same parameters: under `roles:` and as a dependency. */
  readonly once: boolean;
  /** The `vars` beside the role's name. They override the role's variables, and are scoped to the role. */
  readonly vars: Readonly<Record<string, unknown>>;
  /** Parameters written beside its name, as in old playbooks. */
  readonly params?: Readonly<Record<string, unknown>>;
}

/** Compiles the `roles:` of a play or the `dependencies` of a role. */
export function compileRoles(context: Context, node: Located | undefined): readonly Entry[] {
  return (node?.items ?? []).flatMap((item) => compileRoleEntry(context, item));
}

const ROLE_OPTION = /^(?:role|name|src|version|scm|(?:tasks|vars|defaults|handlers)_from)$/;

function compileRoleEntry(context: Context, node: Located): readonly Entry[] {
  const source = textIn(node, 'src');
  const written =
    node.entries === undefined
      ? node.value
      : (textIn(node, 'role') ?? textIn(node, 'name') ?? (source && roleNameOfSource(source)));
  if (typeof written !== 'string' || written === '') {
    return refuse(context, {
      code: 'PLAYBOOK_ROLE',
      message: `a role must be a name or a mapping with 'role', not ${shown(node.value)}`,
      fix: "Write '- NAME' or '- role: NAME'.",
      where: node.place,
    });
  }
  const words = readKeywords(context, node, inheritedKeywords, 'role', () => true);
  // In old playbooks any other key is a parameter of the role.
  const params = (node.entries ?? []).filter(
    ({ key }) => !Object.hasOwn(inheritedKeywords, key) && !ROLE_OPTION.test(key),
  );
  const inherited = inherit(context, words);
  const own = variablesIn(context, { value: {}, place: node.place, entries: params });
  const vars = varsOf(context, words);
  const inner: Context = {
    ...context,
    inherited: {
      ...inherited,
      vars: { ...context.inherited.vars, ...own },
      params: { ...inherited.params, ...own },
    },
  };
  const name = templateNow(inner, written, node.place);
  if (name === undefined) return [];
  return compileRole(inner, {
    name: String(name),
    where: node.place,
    from: roleFilesIn(node.entries === undefined ? {} : (node.value as Record<string, unknown>)),
    isPublic: true,
    isDynamic: false,
    once: true,
    vars,
    params: own,
  });
}

/** Compiles a role after its dependencies, and adds its handlers to the play. */
export function compileRole(context: Context, request: RoleRequest): readonly Entry[] {
  const role = findRole(context, request.name, request.where);
  if (role === undefined) {
    // Its handlers must not be reported as unknown too.
    context.play.handlersOpen = true;
    return [];
  }
  const mainFile = `${role.path}/tasks/${request.from.tasks}`;
  if (isTooDeep(context, role.path, request.where)) return [];
  const marker = `role ${role.path} ${request.from.tasks}`;
  if (context.chain.includes(marker)) {
    if (request.isDynamic && context.isPrecheck) return [];
    // Only a dynamic include may include itself, because its `when` can end that.
    if (!request.isDynamic) {
      return refuse(context, {
        code: 'PLAYBOOK_INCLUDE_LOOP',
        message: `roles depend on each other in a loop: ${roleChain(context, marker)}`,
        fix: "Remove one of the dependencies in 'meta/main.yml' or one of the imports.",
        where: request.where,
      });
    }
  }
  const { dependencies, allowDuplicates, collections } = metaOf(context, role);
  if (request.once && !allowDuplicates) {
    const { settings, tags, when } = context.inherited;
    const same = jsonText([
      role.name,
      role.path,
      request.from.tasks,
      settings,
      tags,
      when.map((c) => c.expression),
      request.vars,
      request.params,
    ]);
    if (context.play.rolesDone.has(same)) return [];
    context.play.rolesDone.add(same);
  }

  if (!request.isDynamic) {
    const { roleNames, dependencyNames } = context.play;
    const names = request.once && context.role !== undefined ? dependencyNames : roleNames;
    if (!names.includes(role.name)) names.push(role.name);
  }

  const chain = [...context.chain, marker];
  // As in Ansible, a role does not inherit the `collections` keyword.
  const searched = [...collections, ...playbookCollection(context.play.folder)];
  const inRole: Context = { ...context, chain, inherited: { ...context.inherited, collections: searched } };
  const before = compileRoles({ ...inRole, role, file: `${role.path}/meta/main.yml` }, dependencies);
  const inner: Context = {
    ...inRole,
    role,
    file: `${mainFile}.yml`,
    inherited: withRoleVariables(inRole, role, request),
  };
  compileRoleHandlers(inner, role, request.from.handlers, request.where);
  if (context.handlers) return before;

  const path = partOf(role, 'tasks', request.from.tasks);
  if (path === undefined) {
    if (request.from.tasks !== 'main') reportMissingTasks(context, role, request.from.tasks, request.where);
    return before;
  }
  return [...before, ...context.compilation.compileFile(inner, path, request.where)];
}

/** Adds the handlers of a role to the play, before the run includes the role. */
export function roleHandlersOf(context: Context, name: string, from: RoleFiles, where: Place): void {
  const request = { name, where, from, isPublic: false, isDynamic: true, once: false, vars: {} };
  const role = findRole({ ...context, compilation: { ...context.compilation, errors: [] } }, name, where);
  if (role === undefined) return;
  const inherited = withRoleVariables(context, role, request);
  const file = `${role.path}/tasks/main.yml`;
  compileRoleHandlers({ ...context, role, file, inherited }, role, from.handlers, where);
}

function compileRoleHandlers(context: Context, role: RoleScope, from: string, where: Place): void {
  const { roleHandlers } = context.play;
  const key = `${role.path} ${from}`;
  if (roleHandlers.has(key)) return;
  roleHandlers.add(key);
  const path = partOf(role, 'handlers', from);
  if (path === undefined) return;
  const { inherited } = context;
  // Tags and conditions of the role are for its tasks; a handler runs when it is notified.
  context.compilation.compileFile(
    { ...context, handlers: true, inherited: { ...inherited, when: [], tags: [] } },
    path,
    where,
  );
}

function withRoleVariables(context: Context, role: RoleScope, request: RoleRequest): Inherited {
  const defaults = variablesOfRole(context, role, 'defaults', request.from.defaults);
  const vars = variablesOfRole(context, role, 'vars', request.from.vars);
  if (request.isPublic) {
    Object.assign(context.play.roleDefaults, defaults);
    Object.assign(context.play.roleVars, vars);
  }
  const { inherited, role: parent } = context;
  const isInside = !request.once && parent !== undefined;
  return {
    ...inherited,
    defaults: { ...inherited.defaults, ...defaults },
    roleVars: {
      ...inherited.roleVars,
      ...vars,
      ...request.vars,
      role_name: shortNameOf(role),
      ansible_collection_name: role.collection ?? null,
      role_path: portablePath(role.path),
      ansible_role_name: role.name,
      ...(isInside
        ? {
            ansible_parent_role_names: [parent.name, ...parents(inherited, 'ansible_parent_role_names')],
            ansible_parent_role_paths: [
              portablePath(parent.path),
              ...parents(inherited, 'ansible_parent_role_paths'),
            ],
          }
        : {}),
    },
  };
}

/** The names or paths of a role's parent roles. */
function parents({ roleVars }: Inherited, name: string): readonly unknown[] {
  return [roleVars[name] ?? []].flat();
}

/** Ansible's variables with the names of a play's roles, without those that `include_role` reads. */
export function roleNamesOf({ play }: Context): Readonly<Record<string, readonly string[]>> {
  const { roleNames, dependencyNames } = play;
  return {
    ansible_play_role_names: roleNames,
    role_names: roleNames,
    ansible_dependent_role_names: dependencyNames,
    ansible_role_names: [...new Set([...roleNames, ...dependencyNames])],
  };
}

function roleChain(context: Context, marker: string): string {
  const from = context.chain.indexOf(marker);
  return [...context.chain.slice(from), marker]
    .filter((part) => part.startsWith('role '))
    .map((part) => basename(part.split(' ')[1] ?? part))
    .join(' → ');
}

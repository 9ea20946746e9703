import { basename } from 'node:path';
import type { Place } from '../../core/errors.ts';
import { portablePath } from '../../core/local-system.ts';
import type { Entry, Handler, PlayRole, RoleVariables } from '../../engine/play.ts';
import { mergedRoleVariables } from '../../engine/tasks/play-roles.ts';
import { playbookCollection } from './collections.ts';
import {
  type Context,
  type Inherited,
  inside,
  isTooDeep,
  type RoleScope,
  report,
  shortNameOf,
  type UsedRole,
} from './context.ts';
import { roleEntryInvalid, roleLoop } from './error-codes.ts';
import { handlersIn } from './handlers.ts';
import { inheritedKeywords } from './keywords.ts';
import type { Located } from './located.ts';
import { roleNameOfSource } from './requirements.ts';
import {
  checkRoleFiles,
  metaOf,
  partOf,
  type RoleFiles,
  roleFilesIn,
  variablesOfRole,
} from './role-files.ts';
import { identityOf } from './role-identity.ts';
import { findRole } from './role-search.ts';
import { inherit, readKeywords, templateNow, textIn, variablesIn, varsOf } from './settings.ts';
import { tagList } from './tags.ts';

/** One use of a role, as it is written. */
export interface RoleRequest {
  readonly name: string;
  readonly where: Place;
  readonly from: RoleFiles;
  /** `list`: under `roles:` or `dependencies:`. */
  readonly by: 'list' | 'import' | 'include';
  /** Default: as the role's `meta/main.yml` says. */
  readonly allowsDuplicates?: boolean;
  /** The `vars` beside the role's name. They override the role's variables, and are scoped to the role. */
  readonly vars: Readonly<Record<string, unknown>>;
  /** Parameters written beside its name, as in old playbooks. */
  readonly params: Readonly<Record<string, unknown>>;
  /** What else tells it from other uses of the role. */
  readonly distinction: unknown;
}

/** A use of a role. Each part has that of its dependencies first. */
export interface CompiledRole extends Required<PlayRole> {
  readonly entries: readonly Entry[];
  readonly handlers: readonly Handler[];
}

/** Compiles the `roles:` of a play or the `dependencies` of a role. */
export function compileRoles(context: Context, node: Located | undefined): readonly CompiledRole[] {
  return (node?.items ?? []).flatMap((item) => {
    const role = compileRoleEntry(context, item);
    if (role !== undefined && context.role === undefined) context.play.exported.push(role.exported);
    return role ?? [];
  });
}

const ROLE_OPTION = /^(?:role|name|src|version|scm|(?:tasks|vars|defaults|handlers)_from)$/;

function compileRoleEntry(context: Context, node: Located): CompiledRole | undefined {
  const source = textIn(node, 'src');
  const written =
    node.entries === undefined
      ? node.value
      : (textIn(node, 'role') ?? textIn(node, 'name') ?? (source && roleNameOfSource(source)));
  if (typeof written !== 'string' || written === '') {
    return report(context, { ...roleEntryInvalid({ value: node.value }), where: node.place });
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
      params: { ...inherited.params, ...own, ...inherited.includeParams },
    },
  };
  const name = templateNow(inner, written, node.place);
  if (name === undefined) return undefined;
  const when = inherited.when.slice(context.inherited.when.length).map(({ expression }) => expression);
  return compileRole(inner, {
    name: String(name),
    where: node.place,
    from: roleFilesIn(node.entries === undefined ? {} : (node.value as Record<string, unknown>)),
    by: 'list',
    vars,
    params: own,
    distinction: { when, tags: tagList(words.get('tags')?.node.value) },
  });
}

/** Compiles a role with its dependencies. Whether a repeated use runs is decided for each host during the run. */
export function compileRole(context: Context, request: RoleRequest): CompiledRole | undefined {
  const { where, from } = request;
  if (!context.compilation.size.add('roles', where)) return undefined;
  const found = findRole(context, request.name, where);
  if (found === undefined) {
    // Its handlers must not be reported as unknown too.
    context.play.handlersOpen = true;
    return undefined;
  }
  const marker = `role ${found.path} ${from.tasks}`;
  if (isTooDeep(context, where) || isLoop(context, marker, request)) return undefined;
  checkRoleFiles(context, found, from, where);
  const meta = metaOf(context, found);
  const own: RoleVariables = {
    defaults: variablesOfRole(context, found, 'defaults', from.defaults),
    vars: variablesOfRole(context, found, 'vars', from.vars),
  };
  const role = usedRole(context, found, request, own, request.allowsDuplicates ?? meta.allowDuplicates);
  const magic = magicVariables(context, role, request);
  const inRole = (file: string, { vars, defaults }: RoleVariables): Context => ({
    ...inside(context, marker),
    role,
    file: `${role.path}/${file}.yml`,
    inherited: {
      ...context.inherited,
      // As in Ansible, a role does not inherit the `collections` keyword.
      collections: [...meta.collections, ...playbookCollection(context.play.folder)],
      defaults,
      roleVars: { ...vars, ...magic },
    },
  });
  const dependencies = compileRoles(inRole('meta/main', role.lineage), meta.dependencies);
  const below = mergedRoleVariables(dependencies.map(({ exported }) => exported));
  // As in Ansible, the defaults of parents override those of dependencies, and with `vars/` it is the other way round.
  const inner = inRole(`tasks/${from.tasks}`, {
    defaults: { ...below.defaults, ...role.lineage.defaults },
    vars: { ...role.lineage.vars, ...below.vars, ...own.vars, ...request.vars },
  });
  const handlers = ownHandlers(inner, role, request);
  return {
    name: role.name,
    dependencyNames: [...new Set(dependencies.flatMap((one) => [...one.dependencyNames, one.name]))],
    exported: mergedRoleVariables([below, own]),
    entries: [...dependencies.flatMap((one) => one.entries), ...ownTasks(inner, role, request)],
    handlers: [...dependencies.flatMap((one) => one.handlers), ...handlers],
  };
}

/** Whether a role is inside itself. Only a dynamic include may be, because its `when` can end that. */
function isLoop(context: Context, marker: string, { by, where }: RoleRequest): boolean {
  if (by === 'include') return context.isPrecheck && context.chain.includes(marker);
  if (!context.imports.includes(marker)) return false;
  report(context, { ...roleLoop({ chain: roleChain(context, marker) }), where });
  return true;
}

function usedRole(
  { play, role: parent }: Context,
  found: RoleScope,
  { by, from, vars, params, distinction }: RoleRequest,
  own: RoleVariables,
  allowsDuplicates: boolean,
): UsedRole {
  const identity = identityOf(play, found, [by === 'list', from, vars, params, distinction]);
  return {
    ...found,
    use: { name: found.name, identity, allowsDuplicates },
    params,
    lineage: {
      defaults: { ...parent?.lineage.defaults, ...own.defaults },
      vars: { ...parent?.lineage.vars, ...vars, ...own.vars },
    },
  };
}

function ownTasks(context: Context, role: UsedRole, { from, where }: RoleRequest): readonly Entry[] {
  const path = partOf(role, 'tasks', from.tasks);
  const tasks = path === undefined ? [] : context.compilation.compileFile(context, path, where);
  return tasks.length === 0 ? [] : [{ kind: 'block', role: role.use, tasks, rescue: [], always: [] }];
}

function ownHandlers(context: Context, role: UsedRole, { from, where }: RoleRequest): readonly Handler[] {
  const path = partOf(role, 'handlers', from.handlers);
  if (path === undefined) return [];
  // Tags do not select handlers.
  const inner: Context = { ...context, handlers: true, inherited: { ...context.inherited, tags: [] } };
  return handlersIn(inner, context.compilation.compileFile(inner, path, where));
}

/** Ansible's variables about a role. Only imports and includes count as its parents. */
function magicVariables(
  { inherited, role: parent }: Context,
  role: RoleScope,
  { by }: RoleRequest,
): Inherited['roleVars'] {
  const parents = (name: string, nearest: string | undefined): Inherited['roleVars'] => {
    const all = [by === 'list' ? [] : (nearest ?? []), inherited.roleVars[name] ?? []].flat();
    return all.length === 0 ? {} : { [name]: all };
  };
  return {
    role_name: shortNameOf(role),
    ansible_collection_name: role.collection ?? null,
    role_path: portablePath(role.path),
    ansible_role_name: role.name,
    ...parents('ansible_parent_role_names', parent?.name),
    ...parents('ansible_parent_role_paths', parent && portablePath(parent.path)),
  };
}

function roleChain(context: Context, marker: string): readonly string[] {
  const from = context.imports.indexOf(marker);
  return [...context.imports.slice(from), marker]
    .filter((part) => part.startsWith('role '))
    .map((part) => basename(part.split(' ')[1] ?? part));
}

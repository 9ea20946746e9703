import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import type { DeclaredProblem } from '../../core/declare-error.ts';
import type { Place } from '../../core/errors.ts';
import { expandPath } from '../../core/local-system.ts';
import type { SearchPaths } from '../config/search-paths.ts';
import { entriesOf, isFolder, realPath } from '../inventory/control-machine.ts';
import { besidePlaybooks, collectionFolder, type FullName, fullNameOf } from './collections.ts';
import { type Context, type RoleScope, report } from './context.ts';
import { roleCollectionMissing, roleMissing, roleNotInstalled } from './error-codes.ts';
import { absentCollection, requirementsOfRole, withUnreadableRequirements } from './requirements.ts';

/** Finds a role in Ansible's order: in collections, in the directories of roles, and last as a path. */
export function findRole(context: Context, name: string, where: Place): RoleScope | undefined {
  const role = name.trim() === '' ? undefined : (inCollections(context, name) ?? inFolders(context, name));
  return (
    (role && { ...role, parent: context.role }) ??
    report(context, { ...missingRoleProblem(context, name), where })
  );
}

/** The search paths for a playbook of the compilation. */
export function searchPathsIn({ compilation, chain, play }: Context): SearchPaths {
  return besidePlaybooks(compilation.searchPaths, [
    ...chain.slice(0, 1).map((file) => dirname(file)),
    play.folder,
  ]);
}

function inCollections(context: Context, name: string): RoleScope | undefined {
  const paths = searchPathsIn(context);
  for (const { collection, parts } of fullNamesFor(context, name)) {
    const folder = collectionFolder(collection, paths);
    const path = folder === undefined ? undefined : join(folder, 'roles', ...parts);
    if (path !== undefined && isFolder(path))
      return { name: `${collection}.${parts.at(-1)}`, path, collection };
  }
  return undefined;
}

/** A short name is tried in the collections of the `collections` keyword, and in that of the role or playbook. */
function fullNamesFor({ inherited }: Context, name: string): readonly FullName[] {
  const full = fullNameOf(name);
  if (full !== undefined) return [full];
  if (!/^\w[\w-]*$/.test(name)) return [];
  return inherited.collections.map((collection) => ({ collection, parts: [name] }));
}

function inFolders(context: Context, name: string): RoleScope | undefined {
  const inFolder = roleFolders(context)
    .map((folder) => resolve(folder, name))
    .find(isFolder);
  if (inFolder !== undefined && !isAbsolute(name)) return { name, path: realPath(inFolder) };
  const path = resolve(expandPath(name));
  return isFolder(path) ? { name: basename(path), path: realPath(path) } : undefined;
}

function roleFolders({ play, role, compilation }: Context): readonly string[] {
  return [
    ...new Set([
      join(play.folder, 'roles'),
      ...compilation.searchPaths.roles,
      ...(role === undefined ? [] : [join(role.path, 'roles'), dirname(role.path)]),
      play.folder,
    ]),
  ];
}

function missingRoleProblem(context: Context, name: string): DeclaredProblem {
  const paths = searchPathsIn(context);
  const projects = [context.play.folder, ...paths.projects, ...(context.role ? [context.role.path] : [])];
  const requirements = requirementsOfRole(name, projects);
  if (requirements !== undefined) return roleNotInstalled({ name, requirements });
  return withUnreadableRequirements(unlistedRoleProblem(context, name, projects), projects);
}

function unlistedRoleProblem(context: Context, name: string, projects: readonly string[]): DeclaredProblem {
  const paths = searchPathsIn(context);
  const full = fullNameOf(name);
  if (full !== undefined) {
    const folder = collectionFolder(full.collection, paths);
    if (folder === undefined)
      return roleCollectionMissing({ name, collection: absentCollection(full.collection, projects) });
    const roles = entriesOf(join(folder, 'roles')).map((entry) => `${full.collection}.${entry}`);
    return roleMissing({ name, folders: [join(folder, 'roles')], known: roles });
  }
  const folders = roleFolders(context);
  const absent = fullNamesFor(context, name).find(
    ({ collection }) =>
      !/^ansible\.(?:builtin|legacy)$/.test(collection) && !collectionFolder(collection, paths),
  );
  const collection = absent && absentCollection(absent.collection, projects);
  return roleMissing({ name, folders, known: folders.flatMap(entriesOf), collection });
}

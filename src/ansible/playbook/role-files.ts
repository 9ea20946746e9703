import { join } from 'node:path';
import type { Place } from '../../core/errors.ts';
import { entriesOf, isFile, isFolder } from '../inventory/control-machine.ts';
import { firstVisits } from '../inventory/first-visits.ts';
import { mayHoldVariables } from '../inventory/vars-files.ts';
import { attempt, type Context, type RoleScope, report } from './context.ts';
import { dependenciesNotList, roleFileMissing } from './error-codes.ts';
import { variablesOfFile } from './include-vars.ts';
import { entryOf, type Located } from './located.ts';

/** The names of a role's files: `tasks_from` and the like, `main` by default. */
export type RoleFiles = Readonly<Record<'tasks' | 'vars' | 'defaults' | 'handlers', string>>;

/** The files that the arguments of a role name. `read` templates them. */
export function roleFilesIn(
  args: Readonly<Record<string, unknown>>,
  read: (value: unknown) => unknown = (value) => value,
): RoleFiles {
  const from = (part: string): string => String(read(args[`${part}_from`] ?? 'main'));
  return { tasks: from('tasks'), vars: from('vars'), defaults: from('defaults'), handlers: from('handlers') };
}

/** The variables of `defaults/` or `vars/`: a file, or a directory `main/` of files read in order. */
export function variablesOfRole(
  context: Context,
  role: RoleScope,
  part: 'defaults' | 'vars',
  from: string,
): Readonly<Record<string, unknown>> {
  const single = partOf(role, part, from);
  const folder = join(role.path, part, from);
  const paths = single === undefined ? variableFilesIn(folder) : [single];
  const read = paths.map((path) =>
    attempt(context, undefined, () => variablesOfFile(path, context.compilation.files)),
  );
  return Object.assign({}, ...read) as Readonly<Record<string, unknown>>;
}

/** The variable files in a directory, recursively, in the order of their names. */
function variableFilesIn(folder: string, isFirstVisit = firstVisits()): readonly string[] {
  if (!isFolder(folder) || !isFirstVisit(folder)) return [];
  return entriesOf(folder)
    .toSorted()
    .flatMap((entry) => {
      const path = join(folder, entry);
      if (!mayHoldVariables(entry, isFolder(path))) return [];
      return isFile(path) ? [path] : variableFilesIn(path, isFirstVisit);
    });
}

/** The file of a part of a role: `tasks/main.yml` and the like. */
export function partOf(role: RoleScope, part: string, from: string): string | undefined {
  const base = join(role.path, part, from);
  return [`${base}.yml`, `${base}.yaml`, `${base}.json`, base].find(isFile);
}

/** Reports each file that `tasks_from` and the like name in vain. As in Ansible, only `tasks/` must exist itself. */
export function checkRoleFiles(context: Context, role: RoleScope, files: RoleFiles, where: Place): void {
  for (const [part, from] of Object.entries(files)) {
    const folder = join(role.path, part);
    const mayBeFolder = part === 'vars' || part === 'defaults';
    if (from === 'main' || partOf(role, part, from) !== undefined) continue;
    if ((part !== 'tasks' && !isFolder(folder)) || (mayBeFolder && isFolder(join(folder, from)))) continue;
    const names = entriesOf(folder).filter((name) => /\.ya?ml$/.test(name));
    report(context, { ...roleFileMissing({ role: role.name, part, name: from, known: names }), where });
  }
}

interface RoleMeta {
  readonly dependencies: Located | undefined;
  readonly allowDuplicates: boolean;
  /** The collections in which the role's short role names are searched: its own, then those that it lists. */
  readonly collections: readonly string[];
}

/** Reads the role's `meta/main.yml`. */
export function metaOf(context: Context, role: RoleScope): RoleMeta {
  const path = partOf(role, 'meta', 'main');
  const node =
    path === undefined ? undefined : attempt(context, undefined, () => context.compilation.files.yaml(path));
  const own = role.collection === undefined ? [] : [role.collection];
  if (node === undefined) return { dependencies: undefined, allowDuplicates: false, collections: own };
  const dependencies = entryOf(node, 'dependencies')?.node;
  if (dependencies !== undefined && dependencies.value !== null && dependencies.items === undefined) {
    report(context, { ...dependenciesNotList({ value: dependencies.value }), where: dependencies.place });
  }
  return {
    dependencies,
    allowDuplicates: entryOf(node, 'allow_duplicates')?.node.value === true,
    collections: [...own, ...[entryOf(node, 'collections')?.node.value ?? []].flat().map(String)],
  };
}

import { basename, join, sep } from 'node:path';
import { type Place, usageError } from '../../core/errors.ts';
import type { SearchPaths } from '../config/search-paths.ts';
import { entriesOf, isFile, isFolder } from '../inventory/control-machine.ts';
import { playbookCollectionMissing, playbookNotInCollection } from './error-codes.ts';
import { absentCollection, withUnreadableRequirements } from './requirements.ts';

/** A role or playbook of a collection: `namespace.collection.name`, with subdirectories before the name. */
export interface FullName {
  readonly collection: string;
  readonly parts: readonly string[];
}

export function fullNameOf(name: string): FullName | undefined {
  const [, collection, rest] = /^(\w+\.\w+)\.(\w[\w-]*(?:\.\w[\w-]*)*)$/.exec(name) ?? [];
  return collection === undefined || rest === undefined ? undefined : { collection, parts: rest.split('.') };
}

/** The directory of an installed collection. The first installation hides all others. */
export function collectionFolder(collection: string, { collections }: SearchPaths): string | undefined {
  if (!/^\w+\.\w+$/.test(collection)) return undefined;
  return collections
    .map((root) => (basename(root) === 'ansible_collections' ? root : join(root, 'ansible_collections')))
    .map((root) => join(root, ...collection.split('.')))
    .find(isFolder);
}

/** Adds `collections/` beside playbooks, which is searched first. */
export function besidePlaybooks(paths: SearchPaths, folders: readonly string[]): SearchPaths {
  const beside = folders.map((folder) => join(folder, 'collections'));
  return { ...paths, collections: [...new Set([...beside, ...paths.collections])] };
}

/** The collection, if any, that the playbooks of a directory are installed with. Their roles may have short names. */
export function playbookCollection(folder: string): readonly string[] {
  const parts = folder.split(sep);
  const at = parts.lastIndexOf('ansible_collections');
  return at < 0 || parts.length < at + 3 ? [] : [parts.slice(at + 1, at + 3).join('.')];
}

/** The fleet commands that replace the playbooks of k3s-ansible. */
const k3sCommands: ReadonlyMap<string, string> = new Map([
  ['k3s.orchestration.site', 'fleet up'],
  ['k3s.orchestration.upgrade', 'fleet upgrade'],
  ['k3s.orchestration.reset', 'fleet reset'],
  ['k3s.orchestration.reboot', 'fleet reboot'],
]);

/**
 * The file of a playbook that is named `namespace.collection.playbook`; `undefined` if the name is a file name.
 * @param folder the directory that a file name would be relative to
 * @throws FleetError PLAYBOOK_FILE_MISSING
 */
export function collectionPlaybook(
  name: string,
  paths: SearchPaths,
  folder: string,
  where?: Place,
): string | undefined {
  const [extension = ''] = /\.(?:ya?ml|json)$/.exec(name) ?? [];
  const full = fullNameOf(name.slice(0, name.length - extension.length));
  if (full === undefined) return undefined;
  const installed = collectionFolder(full.collection, paths);
  const base = installed === undefined ? undefined : join(installed, 'playbooks', ...full.parts);
  const extensions = extension === '' ? ['', '.yml', '.yaml'] : [extension];
  const found = base === undefined ? undefined : extensions.map((one) => base + one).find(isFile);
  if (found !== undefined || extension !== '' || isFile(join(folder, name))) return found;
  if (installed !== undefined) {
    const names = entriesOf(join(installed, 'playbooks')).flatMap((entry) =>
      /\.ya?ml$/.test(entry) ? [`${full.collection}.${entry.replace(/\.ya?ml$/, '')}`] : [],
    );
    throw usageError({
      ...playbookNotInCollection({
        collection: full.collection,
        playbook: full.parts.join('.'),
        folder: join(installed, 'playbooks'),
        known: names,
      }),
      where,
    });
  }
  const projects = [folder, ...paths.projects];
  const collection = absentCollection(full.collection, projects);
  const command = k3sCommands.get(name);
  const problem = playbookCollectionMissing({ name, collection, command });
  throw usageError({ ...withUnreadableRequirements(problem, projects), where });
}

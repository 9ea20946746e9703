import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { type Environment, expandHome, expandVariables, portablePath } from '../../core/local-system.ts';

/** The paths that a name on the control node may mean, in order: as written, then with its environment variables replaced. */
export function placesOf(
  name: string,
  folders: readonly string[],
  env: Environment = process.env,
): readonly string[] {
  const places = [...new Set([name, expandVariables(name, env)])]
    .map((form) => expandHome(form))
    .flatMap((path) => (isAbsolute(path) ? [path] : folders.map((folder) => resolve(folder, path))));
  return [...new Set(places.map((place) => portablePath(place)))];
}

/**
 * The directories in which Ansible searches for a local file, nearest first.
 * @param bases the directories of the roles, the task file and the playbook
 * @param subfolder `files`, `templates` or `vars`
 */
export function searchFolders(bases: readonly string[], subfolder: string): readonly string[] {
  const folders = bases.flatMap((base) => [
    // For a task file in a subdirectory of `tasks/`, `../vars/a.yml` is also relative to `tasks/`.
    ...(basename(dirname(base)) === 'tasks' && bases.includes(dirname(dirname(base))) ? [dirname(base)] : []),
    join(base, subfolder),
    base,
  ]);
  return [...new Set(folders)];
}

/** The `bases` of the task that a template belongs to; none outside of a play. */
export function basesOfTask(variable: (name: string) => unknown): readonly string[] {
  return [variable('ansible_search_path')].flat().filter((folder) => typeof folder === 'string');
}

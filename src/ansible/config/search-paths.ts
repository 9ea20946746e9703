import { existsSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import type { AnsibleConfig, SettingNames } from './config-file.ts';

/** The absolute directories in which roles and collections are installed, in the order of the search. */
export interface SearchPaths {
  readonly roles: readonly string[];
  readonly collections: readonly string[];
  /** The working directory and that of ansible.cfg, which may have a requirements.yml. */
  readonly projects: readonly string[];
}

const longList = 100;

export const noSearchPaths: SearchPaths = { roles: [], collections: [], projects: [] };

export function searchPathsOf(config: AnsibleConfig): SearchPaths {
  const homeValue = config.value({ variables: ['ANSIBLE_HOME'], keys: ['defaults.home'] });
  const home = config.path(homeValue?.text ?? '~/.ansible', { where: homeValue?.where });
  const listed = (names: SettingNames): readonly string[] | undefined => {
    const value = config.value(names);
    // A file that was written for Ansible has colons on Windows too, where they also follow drive letters.
    const separator = delimiter === ':' ? ':' : /;|(?<!(?:^|[;:])[A-Za-z]):/;
    const paths = value?.text.split(separator).map((path) => config.path(path.trim(), value));
    // Every role is searched in every directory, so a long list keeps only those that exist.
    return paths !== undefined && paths.length > longList ? [...new Set(paths)].filter(existsSync) : paths;
  };
  return {
    roles: listed({ variables: ['ANSIBLE_ROLES_PATH'], keys: ['defaults.roles_path'] }) ?? [
      join(home, 'roles'),
      '/usr/share/ansible/roles',
      '/etc/ansible/roles',
    ],
    collections: listed({
      variables: ['ANSIBLE_COLLECTIONS_PATH', 'ANSIBLE_COLLECTIONS_PATHS'],
      keys: ['defaults.collections_path', 'defaults.collections_paths'],
    }) ?? [join(home, 'collections'), '/usr/share/ansible/collections'],
    projects: [config.cwd, ...(config.file === undefined ? [] : [dirname(config.file)])],
  };
}

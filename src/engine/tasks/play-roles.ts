import type { PlayRole, RoleVariables } from '../play.ts';

/** Later variables override earlier ones. */
export function mergedRoleVariables(all: readonly RoleVariables[]): RoleVariables {
  return {
    vars: Object.assign({}, ...all.map(({ vars }) => vars)),
    defaults: Object.assign({}, ...all.map(({ defaults }) => defaults)),
  };
}

/** What all tasks of a play see of its roles: the variables of the public ones, and Ansible's variables with the names of all. */
export function variablesOfRoles(roles: readonly PlayRole[]): RoleVariables {
  const { vars, defaults } = mergedRoleVariables(roles.flatMap(({ exported }) => exported ?? []));
  const names = roles.map(({ name }) => name);
  const dependencyNames = [...new Set(roles.flatMap((role) => role.dependencyNames))];
  return {
    vars: {
      ...vars,
      ansible_play_role_names: names,
      role_names: names,
      ansible_dependent_role_names: dependencyNames,
      ansible_role_names: [...new Set([...names, ...dependencyNames])],
    },
    defaults,
  };
}

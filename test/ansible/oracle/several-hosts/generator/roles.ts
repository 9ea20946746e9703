import type { Mapping } from '../../generator/scene.ts';
import type { Allowed } from '../exemptions.ts';
import { handlersOf, notificationsOf } from './handlers.ts';
import type { Scene } from './scene.ts';
import { tasksOf } from './task-lists.ts';

/** Writes the files of a role. It uses only earlier roles, so there is no cycle. */
export function addRole(s: Scene, earlier: readonly string[], allowed: Allowed): string {
  const role = s.name('r');
  const directory = `roles/${role}/`;
  const dependencies = earlier.filter(() => s.dice.chance(50)).map((other) => useOf(s, other));
  const own = notificationsOf(role);
  const handlers = [...own, ...own, ...notificationsOf('play')];
  const place = {
    allowed,
    directory: `${directory}tasks/`,
    isInRole: true,
    depth: 1,
    roles: earlier,
    handlers,
  };
  Object.assign(s.documents, {
    [`${directory}tasks/main.yml`]: tasksOf(s, place, 1, 2),
    [`${directory}handlers/main.yml`]: handlersOf(s, role, allowed),
    [`${directory}meta/main.yml`]: {
      ...(dependencies.length > 0 ? { dependencies } : {}),
      ...s.maybe(20, { allow_duplicates: true }),
    },
    [`${directory}defaults/main.yml`]: {
      [`${role}_service`]: 'daemon',
      [`${role}_default`]: 'set',
      ...s.maybe(70, s.variable(`${role}-defaults`)),
      ...s.maybe(40, { p: `${role}-defaults` }),
    },
    [`${directory}vars/main.yml`]: { [`${role}_var`]: 'set', ...s.maybe(30, s.variable(`${role}-vars`)) },
  });
  return role;
}

/** An entry of `roles` or `dependencies`. Parameters have few values, so that two uses are often equal. */
export function useOf(s: Scene, role: string): Mapping {
  return {
    role,
    ...s.maybe(30, { p: s.dice.pick(['one', 'two']) }),
    ...s.maybe(8, s.variable('parameter')),
    ...s.maybe(12, { vars: s.variable('use') }),
    ...s.selection(),
  };
}

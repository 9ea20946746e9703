/** Lists of tasks, and the blocks, includes and imports that contain further lists. */
import type { Mapping } from '../../generator/scene.ts';
import type { Place, Scene, TaskMaker } from './scene.ts';
import {
  debugTask,
  effectTask,
  factTask,
  failingTask,
  metaTask,
  oddHostTasks,
  registeringTasks,
  runOnce,
  sharedFileTasks,
} from './single-tasks.ts';

const maxDepth = 2;

export function tasksOf(s: Scene, place: Place, least: number, most: number): readonly Mapping[] {
  const nests = Math.max(0, maxDepth - place.depth);
  const weights: readonly (readonly [TaskMaker, number])[] = [
    [effectTask, 12],
    [debugTask, 5],
    [factTask, 2],
    [oddHostTasks, 3],
    [registeringTasks, 1],
    [failingTask, 2],
    [metaTask, 3],
    [sharedFileTasks, place.depth === 0 ? 3 : 0],
    [block, 2 * nests],
    [fileOfTasks, 2 * nests],
    [roleTask, place.roles.length === 0 ? 0 : 2 * nests],
  ];
  const makers = weights.flatMap(([maker, weight]) => Array.from({ length: weight }, () => maker));
  return s.several(least, most, () => s.dice.pick(makers)(s, place)).flat();
}

function inside(place: Place): Place {
  return { ...place, depth: place.depth + 1 };
}

const block: TaskMaker = (s, place) => {
  const part = () => tasksOf(s, inside(place), 1, 2);
  const afterFailure: Place = { ...inside(place), isAfterFailure: true };
  // Ansible crashes if a host that has failed reaches `meta: end_role` in an `always`.
  const cleanup = () => tasksOf(s, { ...afterFailure, isInRole: false }, 1, 1);
  const failing = s.dice.chance(60) ? [failingTask(s, place)].flat() : [];
  return {
    block: s.dice.chance(50) ? [...failing, ...part()] : [...part(), ...failing],
    ...(place.allowed.rescue && s.dice.chance(55) ? { rescue: tasksOf(s, afterFailure, 1, 1) } : {}),
    ...(place.allowed.always && s.dice.chance(45) ? { always: cleanup() } : {}),
    ...s.maybe(20, { vars: s.variable('block') }),
    ...s.maybe(6, { throttle: 1 }),
    ...s.selection(),
  };
};

const fileOfTasks: TaskMaker = (s, place) => {
  const file = s.name('f');
  const kind = s.dice.pick(['import', 'import', 'include', 'include', 'include', 'by-host']);
  // Ansible refuses any import below an include whose name needs a host's variables.
  const inner = kind === 'by-host' ? { ...place, depth: maxDepth } : inside(place);
  for (const name of kind === 'by-host' ? [`${file}-left`, `${file}-right`] : [file])
    s.documents[`${place.directory}${name}.yml`] = tasksOf(s, inner, 1, 2);
  const included = { file: kind === 'by-host' ? `${file}-{{ side }}.yml` : `${file}.yml`, ...applied(s) };
  return {
    name: s.name('t'),
    ...(kind === 'import'
      ? { import_tasks: `${file}.yml` }
      : { include_tasks: included, ...includeKeywords(s) }),
    ...s.maybe(30, { vars: s.variable(file) }),
    ...s.selection(),
  };
};

const roleTask: TaskMaker = (s, place) => {
  const role = { name: s.dice.pick(place.roles), ...s.maybe(15, { allow_duplicates: false }) };
  return {
    name: s.name('t'),
    ...(s.dice.chance(35)
      ? { import_role: role }
      : {
          include_role: { ...role, ...s.maybe(35, { public: true }), ...applied(s) },
          ...includeKeywords(s),
        }),
    ...s.maybe(40, { vars: s.dice.pick([{ p: s.name('p') }, s.variable('role-task')]) }),
    ...s.selection(),
  };
};

function applied(s: Scene): Mapping {
  const keywords = [
    { tags: 'x' },
    { vars: s.variable('apply') },
    { throttle: 1 },
    { delegate_to: 'localhost' },
  ];
  return s.maybe(20, { apply: s.dice.pick(keywords) });
}

function includeKeywords(s: Scene): Mapping {
  const loop = s.dice.pick([
    ['m', 'n'],
    ['m', '{{ side }}'],
  ]);
  // The included tasks do not inherit run_once, so their failures are not those of the include.
  return { ...s.maybe(25, { loop, loop_control: { loop_var: 'outer' } }), ...runOnce(s, false) };
}

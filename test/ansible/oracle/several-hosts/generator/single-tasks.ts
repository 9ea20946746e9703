/**
 * Tasks without other tasks in them. None reads what it writes on another host, and none that can fail reads the hosts of the play: in
 * Ansible that is a race.
 */
import type { Mapping } from '../../generator/scene.ts';
import { mayDependOnChanges, mayEndHostsAfterFailure, mayRunOnce } from '../exemptions.ts';
import type { Place, Scene, TaskMaker } from './scene.ts';

function shown(...expressions: readonly string[]): string {
  return expressions.map((expression) => `{{ ${expression} | default('-') }}`).join(' ');
}

/** The variables that differ between the uses of a role or a file. */
export const shownVariables = shown('v1', 'v2', 'p', 'outer');

function observed(s: Scene): string {
  return s.dice.pick([
    shownVariables,
    shownVariables,
    shownVariables,
    shown('fact', 'given'),
    shown('hostvars[peer].fact', 'hostvars[peer].given', 'hostvars[peer].v1', 'hostvars.localhost.given'),
    "{{ ansible_play_hosts | join(',') }} {{ ansible_play_batch | join(',') }}",
    "{{ ansible_play_hosts_all | join(',') }} {{ ansible_play_batch | join(',') }}",
    shown('r1_default', 'r2_var', 'role_name'),
  ]);
}

/** A command that writes to the log of effects. */
export function effect(s: Scene, name: string, label = ''): Mapping {
  return {
    name,
    raw: `{{ effect }} ${name} ${label}`.trim(),
    ...s.maybe(s.check ? 60 : 2, { check_mode: false }),
  };
}

function delegation(s: Scene): Mapping {
  return { delegate_to: s.dice.pick(['localhost', '{{ peer }}', s.dice.pick(s.hosts)]) };
}

export function runOnce(s: Scene, canFail: boolean): Mapping {
  return mayRunOnce(canFail) ? s.maybe(10, { run_once: true }) : {};
}

function notification(s: Scene, place: Place, percent: number): Mapping {
  if (place.handlers.length === 0 || !s.dice.chance(percent)) return {};
  return { notify: s.dice.pick(place.handlers), ...s.maybe(35, { changed_when: s.someHosts() }) };
}

export const effectTask: TaskMaker = (s, place) => ({
  ...s.dice.pick([
    () => effect(s, s.name('t')),
    () => effect(s, s.name('t')),
    () => effect(s, s.name('t'), observed(s)),
    () => effect(s, s.name('t'), observed(s)),
    () => ({ ...effect(s, s.name('t'), shown('item')), loop: ['i', 'j'] }),
  ])(),
  ...s.selection(),
  ...notification(s, place, 45),
  ...runOnce(s, false),
  ...s.maybe(12, delegation(s)),
  ...s.maybe(10, { throttle: s.dice.pick([1, 1, 2]) }),
});

export const debugTask: TaskMaker = (s, place) => ({
  name: s.name('t'),
  ...(s.dice.chance(8)
    ? { debug: { msg: shown('inventory_hostname', 'ansible_host', 'side') }, ...delegation(s) }
    : { debug: { msg: observed(s) } }),
  ...s.maybe(10, { vars: s.variable('task') }),
  ...s.selection(),
  ...runOnce(s, false),
  ...s.maybe(20, { changed_when: true, ...notification(s, place, 100) }),
});

export const factTask: TaskMaker = (s) => {
  const name = s.name('t');
  // Several hosts may give the fact to one host, so its value is the same on all.
  const delegated = { set_fact: { given: name }, ...delegation(s), delegate_facts: true };
  const own = {
    set_fact: { fact: `${name}-{{ inventory_hostname }}`, ...s.maybe(20, s.variable('set_fact')) },
  };
  return [
    { name, ...(s.dice.chance(35) ? delegated : own), ...s.selection(), ...runOnce(s, false) },
    {
      name: s.name('t'),
      debug: { msg: shown('fact', 'given', 'hostvars[peer].fact', 'hostvars.localhost.given') },
    },
  ];
};

/** Values that a careless comparison takes for the same. */
const nearlyEqual = [
  [1, '1'],
  [0, false],
  ['', null],
  ['a', 'A'],
  [
    ['a', 'b'],
    ['b', 'a'],
  ],
  [
    { a: 1, b: 2 },
    { b: 2, a: 1 },
  ],
  [{ a: [1] }, { a: [2] }],
  [undefined, 'set'],
] as const;

/** One host differs from the others in one variable or fact, and the arguments of a task read nothing else of their host. */
export const oddHostTasks: TaskMaker = (s) => {
  const [name, host] = [s.name('odd'), s.dice.pick(s.hosts)];
  const [usual, odd] = s.dice.pick(nearlyEqual);
  const set = (path: string, variables: Mapping): void => {
    s.documents[path] = { ...s.documents[path], ...variables };
  };
  const json = (expression: string): string => `is {{ ${expression} | default('-') | to_json }}`;
  set('group_vars/all.yml', { [name]: usual, [`${name}_text`]: json(name) });
  const msg = s.dice.pick([
    json(name),
    `{{ ${name}_text }}`,
    json(`lookup('vars', '${name}', default='-')`),
    json(`hostvars['${host}'].${name}`),
    json(`(${name} if side == 'left' else v1)`),
  ]);
  const shows = (): Mapping => ({ name: s.name('t'), debug: { msg } });
  if (s.dice.chance(50))
    return [
      shows(),
      { name: s.name('t'), set_fact: { [name]: odd }, when: `inventory_hostname == '${host}'` },
      shows(),
    ];
  set(`host_vars/${host}.yml`, { [name]: odd });
  return shows();
};

/** A command, and one that depends on its result. */
export const registeringTasks: TaskMaker = (s) => {
  const name = s.name('t');
  const test = mayDependOnChanges(s.check) ? s.dice.pick(['changed', 'not changed', 'skipped']) : 'changed';
  return [
    { ...effect(s, name), register: name, ...s.maybe(50, { when: s.someHosts() }), ...runOnce(s, false) },
    { ...effect(s, s.name('t')), when: `${name} is defined and ${name} is ${test}` },
  ];
};

export const failingTask: TaskMaker = (s, place) => {
  const name = s.name('t');
  const where = s.dice.chance(80) ? `inventory_hostname == '${s.dice.pick(s.hosts)}'` : s.someHosts();
  const ignored = !place.allowed.failures || s.dice.chance(15);
  return {
    ...s.dice.pick([
      { name, fail: { msg: 'broken' }, when: where },
      { ...effect(s, name, `; exit {{ 1 if ${where} else 0 }}`), ...notification(s, place, 30) },
      { ...effect(s, name), failed_when: where },
    ]),
    ...(ignored ? { ignore_errors: true } : {}),
    ...runOnce(s, !ignored),
  };
};

export const metaTask: TaskMaker = (s, place) => {
  const ends = place.isInRole
    ? ['end_role', 'end_role', 'end_host']
    : ['end_host', 'end_host', 'end_play', 'end_batch'];
  const mayEnd =
    place.isAfterFailure !== true || mayEndHostsAfterFailure(place.depth, place.forcesHandlers === true);
  return s.dice.chance(55) || !mayEnd
    ? { meta: 'flush_handlers', ...s.selection() }
    : { meta: s.dice.pick(ends), when: `inventory_hostname == '${s.dice.pick(s.hosts)}'` };
};

/** Each host writes a file, and one host then decides from the file of its peer. One, because a module costs Ansible 0.2 s. */
export const sharedFileTasks: TaskMaker = (s, place) => {
  const [writer, reader] = [s.name('t'), s.name('t')];
  const path = `{{ playbook_dir }}/out/${writer}-{{ peer }}`;
  const where = { when: `inventory_hostname == '${s.dice.pick(s.hosts)}'` };
  const write = `&& printf x > {{ playbook_dir }}/out/${writer}-{{ inventory_hostname }}`;
  const readers: readonly (readonly Mapping[])[] = [
    [
      {
        name: reader,
        copy: { dest: path, content: s.dice.pick(['x', 'y']) },
        ...where,
        ...notification(s, place, 50),
      },
    ],
    [{ name: reader, command: { cmd: `{{ effect }} ${reader}`, creates: path }, ...where }],
    [
      { name: reader, stat: { path }, register: reader, ...where },
      { ...effect(s, `${reader}-found`), when: `${reader}.stat.exists | default(false)` },
    ],
  ];
  const [read = {}, ...after] = s.dice.pick(readers);
  const written = { ...effect(s, writer, write), ...s.maybe(25, { when: s.someHosts() }) };
  return mayDependOnChanges(s.check)
    ? [written, read, ...after]
    : [{ ...written, check_mode: false }, read, ...after];
};

import type { PlaybookCases } from './playbook-case.ts';
import { notify, role, say } from './written-tasks.ts';

const onA = "inventory_hostname == 'a'";
const app = role('app', {
  defaults: 'unit: usual',
  tasks: [notify('[restart, topic]')],
  handlers: [
    say('restart', '{{ unit }}'),
    say('reload {{ unit }}', '{{ unit }}', ', listen: topic'),
    say('same name', '{{ unit }}', ', listen: topic'),
    '{debug: {msg: "unnamed {{ unit }}"}, listen: topic}',
  ],
});
/** A role with a handler of its own name, and one whose name all such roles share. */
const handling = (name: string): Readonly<Record<string, string>> =>
  role(name, { handlers: [say(name, '', ', listen: all'), say('shared', name)] });

/** Which handlers a notification means, and when and with which variables they run. */
export const NOTIFICATIONS: PlaybookCases = {
  'notify: a name with variables of the role': {
    inventory: 'a\nb unit=own\n',
    files: role('app', {
      defaults: 'unit: usual',
      vars: 'verb: restart',
      tasks: [notify('"restart usual"')],
      handlers: [say('{{ verb }} {{ unit }}', '{{ unit }}')],
    }),
    playbook: '- hosts: all\n  roles: [app]\n',
  },
  'notify: a name with a variable of the host': {
    differs: 'Ansible renders the names of handlers without a host, and ends the run',
    inventory: 'a unit=own\n',
    playbook: `- hosts: a\n  tasks: [${notify('"restart own"')}]\n  handlers: [${say('restart {{ unit }}')}]\n`,
  },
  'notify: a listener whose name cannot be rendered': {
    playbook: `- hosts: a\n  tasks: [${notify('topic')}]\n  handlers: [${say('for {{ inventory_hostname }}', '', ', listen: topic')}]\n`,
  },
  'notify: each use of a role has its handlers': {
    files: app,
    playbook: `- hosts: a
  roles: [{role: app, unit: one}, {role: app, vars: {unit: two}}]
- hosts: a
  tasks: [{import_role: {name: app}, vars: {unit: one}}, {import_role: {name: app}}]
- hosts: a
  roles: [app, app]
`,
  },
  'notify: handlers have the variables and the item of their include': {
    files: { ...app, 'outer.yml': '- {include_role: {name: app}, vars: {unit: "{{ item }}"}}\n' },
    playbook: `- hosts: web
  tasks: [{include_role: {name: app}, vars: {unit: "{{ item }}"}, loop: [x, y]}]
- hosts: web
  tasks: [{include_tasks: outer.yml, loop: [x, y]}]
- hosts: web
  tasks: [{include_role: {name: app}, loop: ["{{ inventory_hostname }}"], loop_control: {loop_var: unit}}]
`,
  },
  'notify: handlers have the conditions of their role, but not its tags': {
    skipTags: ['left'],
    files: {
      ...handling('p'),
      ...handling('q'),
      ...handling('r'),
      ...handling('s'),
      ...handling('t'),
      ...role('u', { meta: 'dependencies: [t]' }),
    },
    playbook: `- hosts: web
  roles: [{role: p, when: "${onA}", tags: left}, {role: u, when: "not ${onA}"}]
  tasks:
    - {import_role: {name: q}, when: "${onA}"}
    - {include_role: {name: r}, when: "${onA}"}
    - include_role: {name: s, apply: {when: "${onA}"}}
    - ${notify('all')}
`,
  },
  'notify: the order of handlers from all places, and the last of a name': {
    files: {
      ...Object.assign({}, ...['pre', 'low', 'main', 'post', 'included', 'nested', 'late'].map(handling)),
      ...handling('listed'),
      ...role('listed', { meta: 'dependencies: [low]', tasks: ['{import_role: {name: nested}}'] }),
      'late.yml': '- import_role: {name: late}\n',
    },
    playbook: `- hosts: a
  pre_tasks: [{import_role: {name: pre}}, ${notify('[all, shared]')}]
  roles: [listed]
  tasks:
    - ${notify('[all, shared, "low : shared"]')}
    - include_tasks: late.yml
    - include_role: {name: included}
    - import_role: {name: main}
  post_tasks: [{import_role: {name: post}}]
  handlers: [${say('own', '', ', listen: all')}, ${say('shared', 'play')}]
`,
  },
  'notify: an include that is skipped brings no handlers': {
    files: { ...handling('p'), ...handling('q') },
    playbook: `- hosts: a
  tasks:
    - {include_role: {name: p}, when: false}
    - {include_role: {name: q}, tags: never}
    - ${notify('[all, shared]')}
  handlers: [${say('shared', 'play', ', listen: all')}]
`,
  },
  'notify: duplicates within a list, and across blocks': {
    playbook: `- hosts: a
  tasks: [${notify('[one, two, topic, both]')}]
  handlers:
    - ${say('one', 'first')}
    - ${say('one', 'second')}
    - ${say('two', 'before')}
    - ${say('three', 'first', ', listen: topic')}
    - ${say('three', 'second', ', listen: topic')}
    - block: [${say('two', 'inside')}, ${say('both', 'named')}]
    - ${say('four', 'listens', ', listen: both')}
`,
  },
  'notify: a topic with the name of a role': {
    files: { ...handling('p'), ...handling('q') },
    playbook: `- hosts: a\n  roles: [p, q]\n  tasks: [${notify('"p : all"')}]\n`,
  },
  'notify: an earlier handler waits for the next of three flushes': {
    playbook: ['pre_tasks', 'tasks', 'post_tasks']
      .map(
        (section) => `- hosts: web
  ${section}: [${notify('second')}]
  handlers:
    - ${say('first', '', ', changed_when: true, notify: third')}
    - ${say('second', '', ', changed_when: true, notify: [first, second]')}
    - ${say('third')}
`,
      )
      .join(''),
  },
  'notify: an earlier handler waits beyond flush_handlers': {
    playbook: `- hosts: a
  tasks: [${notify('second')}, {meta: flush_handlers}, ${say('between')}]
  handlers: [${say('first')}, ${say('second', '', ', changed_when: true, notify: first')}]
`,
  },
  'notify: a handler runs although its role has ended or is repeated': {
    files: role('app', {
      tasks: [notify('restart'), '{meta: flush_handlers}', notify('restart'), '{meta: end_role}'],
      handlers: ['{name: restart, include_tasks: restart.yml}'],
      'tasks/restart': [say('restarted')],
    }),
    playbook: '- hosts: a\n  roles: [app, app]\n',
  },
  'notify: meta as a handler': {
    playbook: `- hosts: web
  tasks: [${notify('[nothing, leave, last]')}]
  post_tasks: [${say('post')}]
  handlers:
    - {name: nothing, meta: noop}
    - {name: unused, meta: flush_handlers}
    - {name: leave, meta: end_host, when: "${onA}"}
    - ${say('last')}
`,
  },
  'notify: an unknown name does not matter without a change': {
    playbook: `- hosts: a\n  tasks: [${say('unchanged', '', `, notify: "{{ 'none' }}"`)}, ${say('next')}]\n`,
  },
};

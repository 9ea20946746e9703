import type { PlaybookCases } from './playbook-case.ts';

const notify = (names: string): string =>
  `{name: notify, debug: {msg: n}, changed_when: true, notify: ${names}}`;
const say = (name: string, more = ''): string =>
  `{name: ${name}, debug: {msg: "{{ word | default('') }}"}${more}}`;
const collection = 'collections/ansible_collections/ns/c';

/** Blocks and includes among handlers, and the handlers of included roles and of collections. */
export const HANDLERS: PlaybookCases = {
  'handlers: the tasks of a block are handlers': {
    playbook: `- hosts: web
  tasks: [${notify('[second, topic, broken]')}]
  handlers:
    - name: group
      when: inventory_hostname == 'a'
      vars: {word: inherited}
      block: [${say('first', ', listen: topic')}, ${say('second')}, ${say('third')}]
    - block: [{name: broken, fail: {msg: broken}}]
      rescue: [${say('rescued')}]
      always: [${say('always')}]
`,
  },
  'handlers: the name of a block notifies nothing': {
    playbook: `- hosts: a\n  tasks: [${notify('group')}]\n  handlers: [{name: group, block: [${say('first')}]}]\n`,
  },
  'handlers: includes with a condition, a loop and a templated name, and imports': {
    files: {
      'set.yml': `- {name: set, set_fact: {done: true}}\n- ${say('plain')}\n- block: [${say('in block')}]\n`,
      'a.yml': `- ${say('of a', ', tags: never')}\n- include_tasks: set.yml\n`,
      'imported.yml': `- ${say('imported')}\n- ${say('other')}\n`,
    },
    playbook: `- hosts: a
  tasks: [${notify('[once, topic, imported, plain]')}]
  handlers:
    - ${say('plain')}
    - {name: once, include_tasks: set.yml, when: done is not defined}
    - {include_tasks: "{{ inventory_hostname }}.yml", listen: topic, loop: [x, y], loop_control: {loop_var: word}}
    - {import_tasks: imported.yml, vars: {word: passed}}
`,
  },
  'handlers: a task that a handler includes is notified': {
    differs: 'Ansible knows only the name of the include',
    files: { 'both.yml': `- ${say('first')}\n- ${say('second', ', listen: topic')}\n- ${say('third')}\n` },
    playbook: `- hosts: web
  tasks: [${notify('[first, topic]')}]
  handlers: [{name: both, include_tasks: both.yml, when: inventory_hostname == 'a'}]
`,
  },
  'handlers: include_role is refused': {
    files: { 'roles/r/tasks/main.yml': `- ${say('first')}\n- ${say('second')}\n` },
    playbook: `- hosts: a\n  tasks: [${notify('role')}]\n  handlers: [{name: role, include_role: {name: r}}]\n`,
  },
  'handlers: of roles that includes include': {
    files: {
      'inner.yml': '- include_role: {name: r}\n',
      'roles/r/tasks/main.yml': `- ${notify('restart')}\n`,
      'roles/r/handlers/main.yml': '- {name: restart, include_tasks: restart.yml}\n',
      'roles/r/tasks/restart.yml': `- ${say('restarted')}\n`,
      'roles/s/tasks/main.yml': `- ${notify('reload')}\n`,
      'roles/s/handlers/main.yml': `- ${say('reload')}\n`,
    },
    playbook: `- hosts: a
  tasks:
    - include_tasks: inner.yml
    - include_tasks: inner.yml
    - include_role: {name: "{{ item }}"}
      loop: [s]
`,
  },
  'handlers: and variables of a role in a collection': {
    files: {
      [`${collection}/playbooks/site.yml`]: '- {hosts: a, gather_facts: false, roles: [d]}\n',
      [`${collection}/roles/r/meta/main.yml`]: 'dependencies: [d]\n',
      [`${collection}/roles/r/tasks/main.yml`]: `- ${notify('[one, "r : two", "ns.c.r : three"]')}\n- include_role: {name: d}\n`,
      [`${collection}/roles/r/handlers/main.yml`]: `[${say('one')}, ${say('two')}, ${say('three')}]\n`,
      [`${collection}/roles/d/tasks/main.yml`]:
        '- {name: names, debug: {msg: "{{ [role_name, ansible_role_name, ansible_collection_name, role_path, ansible_parent_role_names | default([])] }}"}}\n',
    },
    playbook: '- hosts: a\n  collections: [ns.c]\n  roles: [r]\n- import_playbook: ns.c.site\n',
  },
};

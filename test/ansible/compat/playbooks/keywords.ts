import type { PlaybookCases } from './playbook-case.ts';

const show = (name: string, value: string): string => `{name: ${name}, debug: {msg: "{{ ${value} }}"}}`;

/** A block that fails on b, with these keywords on the play and on the block. */
function fatalBlock(play: string, block: string, clauses: string): string {
  return `- hosts: all
  ${play}
  tasks:
    - block:
        - {name: drain, fail: {msg: x}, when: inventory_hostname == 'b'}
        - ${show('rest', '1')}
      ${block}
      ${clauses}
    - ${show('next', '1')}
`;
}

const fatal = 'any_errors_fatal: true';
const rescues = `rescue: [${show('rescue', "ansible_failed_task.name | default('none')")}]`;
const givesUp = `rescue: [{name: give up, fail: {msg: x}, when: inventory_hostname == 'b'}, ${show('rescue', '1')}]`;
const cleans = `always: [${show('always', '1')}]`;

/** Keywords with templates, the variables that Ansible sets, and the shape of registered results. */
export const KEYWORDS: PlaybookCases = {
  'any_errors_fatal: a rescue that succeeds': { playbook: fatalBlock(fatal, '', rescues) },
  'any_errors_fatal: the play after a rescue': {
    differs: 'all hosts continue; Ansible drops those that did not fail without a word',
    playbook: `${fatalBlock(fatal, '', rescues)}- hosts: all\n  tasks: [${show('next play', '1')}]\n`,
  },
  'loops: with_flattened': {
    differs: 'ansible-core has it only with community.general',
    playbook: '- hosts: a\n  tasks: [{name: flattened, debug: {msg: x}, with_flattened: [1, [2, [3]]]}]\n',
  },
  'any_errors_fatal: a rescue that fails': { playbook: fatalBlock(fatal, '', givesUp) },
  'any_errors_fatal: a rescue that fails on every host': {
    playbook: fatalBlock(fatal, '', 'rescue: [{name: give up, fail: {msg: x}}]'),
  },
  'any_errors_fatal: a rescue that fails, and always': {
    playbook: fatalBlock(fatal, '', `${givesUp}\n      ${cleans}`),
  },
  'any_errors_fatal: on a block with a rescue': { playbook: fatalBlock('', fatal, rescues) },
  'any_errors_fatal: on a block whose rescue fails': { playbook: fatalBlock('', fatal, givesUp) },
  'any_errors_fatal: on a block with always': { playbook: fatalBlock('', fatal, cleans) },
  'any_errors_fatal: a template': {
    playbook: fatalBlock('any_errors_fatal: "{{ 1 == 1 }}"', '', cleans),
  },
  'any_errors_fatal: turned off by a block': {
    playbook: fatalBlock(fatal, 'any_errors_fatal: false', cleans),
  },
  'any_errors_fatal: in a handler': {
    playbook: `- hosts: all
  any_errors_fatal: true
  tasks:
    - {name: one, command: "true", notify: [first, second]}
  handlers:
    - {name: first, fail: {msg: x}, when: inventory_hostname == 'b'}
    - ${show('second', '1')}
`,
  },
  'max_fail_percentage: a rescue that fails': { playbook: fatalBlock('max_fail_percentage: 0', '', givesUp) },
  'max_fail_percentage: a rescue that succeeds': {
    playbook: fatalBlock('max_fail_percentage: 0', '', rescues),
  },
  'variables: the hosts of the play after a failure': {
    playbook: `- hosts: all
  vars: {left: "{{ ansible_play_hosts }}"}
  tasks:
    - {name: one, command: "{{ 'false' if inventory_hostname == 'a' else 'true' }}"}
    - ${show('through a variable', 'left')}
    - ${show('hosts', '[ansible_play_hosts, ansible_play_batch, ansible_play_hosts_all]')}
    - {name: first, debug: {msg: x}, when: "inventory_hostname == ansible_play_hosts[0]"}
`,
  },
  'variables: the task that failed': {
    playbook: `- hosts: a
  vars: {word: x}
  tasks:
    - block:
        - {name: "fails {{ word }}", ansible.builtin.fail: {msg: "no {{ word }}"}, tags: [t], register: r}
      rescue:
        - ${show('task', '[ansible_failed_task.name, ansible_failed_task.action, ansible_failed_task.tags, ansible_failed_task.register]')}
        - ${show('arguments', 'ansible_failed_task.args')}
        - ${show('result', '[ansible_failed_result.msg, ansible_failed_result.failed, ansible_failed_result.changed]')}
    - block:
        - command: "false"
      rescue:
        - ${show('no name', '[ansible_failed_task.name, ansible_failed_task.action, ansible_failed_result.rc]')}
`,
  },
  'variables: a failure that nothing rescues': {
    playbook: `- hosts: a
  tasks:
    - block:
        - {name: fails, fail: {msg: x}}
      always:
        - ${show('always', '[ansible_failed_task is defined, ansible_failed_result is defined]')}
`,
  },
  'variables: the loop of an include': {
    playbook: `- hosts: a
  tasks:
    - include_tasks: inner.yml
      loop: [x, y]
      loop_control: {index_var: i, loop_var: one, extended: true}
    - include_role: {name: inner}
      loop: [x]
      loop_control: {index_var: i, loop_var: one, extended: true}
    - {set_fact: {one: fact, i: fact}, name: facts}
    - include_tasks: inner.yml
      loop: [z]
      loop_control: {index_var: i, loop_var: one, extended: true}
`,
    files: Object.fromEntries(
      ['inner.yml', 'roles/inner/tasks/main.yml'].map((path) => [
        path,
        `- ${show('inner', '[one, i, ansible_loop_var, ansible_index_var, ansible_loop.last]')}\n`,
      ]),
    ),
  },
  'includes: the conditions of all items are tested first': {
    playbook: `- hosts: a
  tasks:
    - {include_tasks: inner.yml, loop: [1, 2], when: done is not defined}
    - {include_tasks: inner.yml, loop: "{{ missing }}", when: missing is defined}
`,
    files: { 'inner.yml': '- {name: "inner", set_fact: {done: true}}\n' },
  },
  'keywords: a flag from text': {
    extra: ['yes_word=yes', 'no_word=no'],
    playbook: `- hosts: a
  tasks:
    - {name: made, copy: {dest: "{{ out }}/made", content: x}, check_mode: "{{ no_word }}"}
    - {name: shown, copy: {dest: "{{ out }}/shown", content: x}, check_mode: "{{ yes_word }}"}
    - {name: fails, command: "false", ignore_errors: "{{ no_word }}"}
`,
  },
  'keywords: omit': {
    playbook: `- hosts: a
  tasks:
    - name: omitted
      command: "true"
      become: "{{ omit }}"
      become_user: "{{ omit }}"
      check_mode: "{{ omit }}"
      retries: "{{ omit }}"
      delegate_to: "{{ omit }}"
`,
  },
  'handlers: a list of names from a template': {
    playbook: `- hosts: a
  vars: {names: [first, second]}
  tasks:
    - {name: one, command: "true", notify: "{{ names }}"}
  handlers:
    - ${show('first', '1')}
    - ${show('second', '2')}
`,
  },
};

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
  'results: a skipped task': {
    playbook: `- hosts: a
  tasks:
    - {name: text, command: "true", when: [true, 1 == 2], register: text}
    - {name: constant, command: "true", when: false, register: constant}
    - {name: items, command: "true", when: 1 == 2, loop: [1], register: items}
    - {name: undefined, command: "true", when: no_list is defined, loop: "{{ no_list }}", register: nothing}
    - {name: empty, command: "true", loop: [], register: empty}
    - {name: both, command: "true", loop: [], when: false, register: both}
    - ${show('results', '[text, constant, items, nothing, empty, both]')}
`,
  },
  'results: a loop': {
    playbook: `- hosts: a
  tasks:
    - {name: some, debug: {msg: x}, when: item == 1, loop: [1, 2], register: some}
    - {name: extended, debug: {msg: x}, loop: [1], loop_control: {extended: true}, register: extended}
    - {name: fails, fail: {msg: x}, loop: [1], register: fails, ignore_errors: true}
    - ${show('results', '[some, extended, fails]')}
`,
  },
  'results: an item sees the result of the one before': {
    playbook: `- hosts: a
  tasks:
    - {name: until found, command: "echo {{ item }}", loop: [1, 2, 3], register: r, when: "r.stdout | default('') != '2'"}
    - {name: facts, set_fact: {done: true}, loop: [1, 2], when: done is not defined}
`,
  },
  'results: until': {
    playbook: `- hosts: a
  tasks:
    - {name: at once, debug: {msg: x}, register: once, until: true}
    - {name: no retries, debug: {msg: x}, register: none_left, until: false, retries: 0}
    - {name: accepted, command: "false", register: accepted, until: accepted.rc == 1, delay: 0, ignore_errors: true}
    - {name: judged, shell: "echo x >>{{ out }}/judged; false", register: judged, retries: 2, delay: 0, failed_when: false}
    - {name: counted, shell: "echo x >>{{ out }}/counted; false", register: counted, until: counted.attempts == 2, delay: 0, ignore_errors: true}
    - {name: refused, fail: {msg: x}, register: refused, retries: 2, delay: 0, ignore_errors: true}
    - ${show('results', '[once, none_left, accepted.attempts, judged.attempts, counted.attempts, refused]')}
`,
  },
  'results: failed_when and changed_when judge every failure': {
    playbook: `- hosts: a
  tasks:
    - {name: refused, fail: {msg: x}, failed_when: false, register: refused}
    - {name: missing, slurp: {src: "{{ out }}/missing"}, failed_when: false, register: missing}
    - {name: fails, command: "false", changed_when: false, ignore_errors: true, register: fails}
    - {name: undefined, debug: {msg: "{{ nothing }}"}, failed_when: false, ignore_errors: true}
    - ${show('results', '[refused.msg, refused.failed, missing.failed, missing.failed_when_result, fails.changed]')}
`,
  },
  'keywords: templates that read the item': {
    playbook: `- hosts: a
  tasks:
    - {name: check_mode, copy: {dest: "{{ out }}/{{ item }}", content: x}, check_mode: "{{ item == 'shown' }}", loop: [shown, made]}
    - {name: environment, shell: "echo $WORD >>{{ out }}/words", environment: "{{ item }}", loop: [{WORD: a}, {WORD: b}]}
    - {name: retries, shell: "echo {{ item }} >>{{ out }}/tries; false", retries: "{{ item }}", delay: "{{ item * 0 }}", loop: [1, 2], ignore_errors: true}
    - {name: ignore_errors, command: "false", ignore_errors: "{{ item }}", loop: [true]}
    - {name: timeout, command: "true", timeout: "{{ item }}", loop: [60]}
    - {name: become, command: "true", become: "{{ item }}", loop: [false]}
`,
  },
  'keywords: templates of a skipped task are not read': {
    playbook: `- hosts: a
  tasks:
    - {name: skipped, command: "true", when: false, become: true, become_user: "{{ nothing }}", environment: "{{ nothing }}", retries: "{{ nothing }}", ignore_errors: "{{ nothing }}"}
    - block:
        - {name: undefined, command: "true", environment: "{{ nothing.here }}", retries: "{{ nothing }}"}
      rescue:
        - ${show('rescued', '1')}
`,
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
  'keywords: loop_control with templates, and break_when': {
    playbook: `- hosts: a
  vars: {wait: 0, more: true, called: one}
  tasks:
    - name: templates
      debug: {msg: "{{ one }} {{ ansible_loop.index }}"}
      loop: [x, y]
      loop_control: {pause: "{{ wait }}", extended: "{{ more }}", loop_var: "{{ called }}"}
    - {name: stops, command: "echo {{ item }}", loop: [1, 2, 3], register: r, loop_control: {break_when: r.stdout == '2'}}
    - ${show('items', 'r.results | length')}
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

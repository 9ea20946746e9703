import type { PlaybookCases } from './playbook-case.ts';
import { notify, role, say } from './written-tasks.ts';

const on = (host: string): string => `, when: "inventory_hostname == '${host}'"`;
const breaks = (host: string): string => `{name: breaks, fail: {msg: broken}${on(host)}}`;
const hostLists = say(
  'hosts',
  '{{ ansible_play_hosts | join }} {{ ansible_play_batch | join }} {{ ansible_play_hosts_all | join }}',
);
const breaksAndEnds = `{block: [${breaks('a')}], always: [{meta: end_host${on('a')}}]}`;
const nextPlay = `- hosts: all\n  tasks: [${say('next play')}]\n`;
const fourHosts = '[web]\nb\na\nc\n[db]\nd\n';

/** What follows from the one position of all hosts in a play, and who is in a play or batch. */
export const ORDER: PlaybookCases = {
  'order: clients come after their server': {
    playbook: `- hosts: all
  tasks:
    - {name: listens, raw: "sleep 0.2; touch {{ out }}/listening"${on('c')}}
    - {name: connects, raw: "test -e {{ out }}/listening", when: "'web' in group_names"}
`,
  },
  'order: throttle takes the hosts in the order of the play, whichever was quick before': {
    playbook: `- hosts: all
  order: reverse_inventory
  tasks:
    - {name: slow, raw: sleep 0.2${on('c')}}
    - {name: notes, raw: "echo {{ inventory_hostname }} >> {{ out }}/log", throttle: 1}
`,
  },
  'order: the throttle of a play holds across its tasks': {
    playbook: `- hosts: web
  throttle: 1
  tasks:
    - {name: one, raw: "echo in >> {{ out }}/log; sleep 0.1; echo out >> {{ out }}/log"}
    - {name: two, raw: "echo in >> {{ out }}/log; echo out >> {{ out }}/log"}
`,
  },
  'order: hostvars has nothing of a later task': {
    playbook: `- hosts: web
  tasks:
    - {name: old, set_fact: {state: old}}
    - name: reads
      raw: "[ {{ inventory_hostname }} = a ] || sleep 0.1; printf {{ hostvars.a.state }}"
      loop: [1, 2]
      register: read
    - {name: new, set_fact: {state: new}}
    - ${say('tell', "{{ read.results | map(attribute='stdout') | join }}")}
`,
  },
  'order: the next task sees a fact that the last host has delegated': {
    playbook: `- hosts: all
  tasks:
    - {name: elects, set_fact: {leader: c}, delegate_to: "{{ item }}", delegate_facts: true, loop: [a, b]${on('c')}}
    - ${say('tell', "{{ leader | default('none') }}")}
`,
  },
  'order: run_once on an include of tasks or of a role': {
    files: { 'once.yml': `- ${say('of the file')}\n`, 'roles/r/tasks/main.yml': `- ${say('of the role')}\n` },
    playbook: `- hosts: all
  tasks:
    - {include_tasks: once.yml, run_once: true}
    - {include_role: {name: r}, run_once: "{{ true }}", loop: [1, 2]}
    - {include_tasks: once.yml, run_once: true${on('b')}}
`,
  },
  'order: the result of run_once reaches hosts outside its include': {
    files: {
      'pick.yml': `- {name: picks, set_fact: {picked: "{{ inventory_hostname }}{{ item }}"}, loop: [1, 2], run_once: true, register: r}\n`,
    },
    playbook: `- hosts: all
  tasks:
    - {include_tasks: pick.yml, when: "inventory_hostname != 'a'"}
    - ${say('tell', '{{ picked }} {{ r.results | length }}')}
`,
  },
  'order: run_once runs for each group of an include': {
    files: { 'once.yml': `- ${say('once', '{{ item }}', ', run_once: true')}\n` },
    playbook: `- hosts: all
  tasks:
    - include_tasks: once.yml
      loop: "{{ ['y', 'x', 'x'] if inventory_hostname == 'b' else ['x', 'y'] }}"
`,
  },
  ...Object.fromEntries(
    ['end_play', 'end_batch'].map((action) => [
      `order: ${action} in the include of one host ends all`,
      {
        files: { 'stop.yml': `- meta: ${action}\n` },
        playbook: `- hosts: all
  serial: 2
  tasks: [{include_tasks: stop.yml${on('b')}}, ${say('deploys')}]
- hosts: all
  tasks: [${say('next play')}]
`,
      },
    ]),
  ),
  'order: clear_facts in the include of one host clears those of all': {
    files: { 'clear.yml': '- meta: clear_facts\n' },
    playbook: `- hosts: web
  tasks:
    - {name: reads, getent: {database: passwd, key: root}}
    - {include_tasks: clear.yml${on('b')}}
    - ${say('tell', '{{ getent_passwd is defined }}')}
`,
  },
  'order: a host leaves the lists at end_host, until the next batch': {
    playbook: `- hosts: all\n  serial: 2\n  tasks: [{meta: end_host${on('a')}}, ${hostLists}]\n`,
  },
  'order: a host leaves the lists before its always, but not before a rescue': {
    playbook: `- hosts: all
  tasks:
    - {block: [${breaks('a')}, ${hostLists}], rescue: [${hostLists}]}
    - {block: [${breaks('b')}, ${hostLists}], always: [${hostLists}]}
`,
  },
  'order: end_host in an always also ends the host for an outer rescue': {
    playbook: `- hosts: all
  tasks: [{block: [${breaksAndEnds}], rescue: [${say('rescue')}]}, ${say('next')}]
${nextPlay}`,
  },
  'order: end_host in an always also ends the host for forced handlers': {
    playbook: `- hosts: all
  force_handlers: true
  tasks: [${notify('h')}, ${breaksAndEnds}]
  handlers: [${say('h')}]
`,
  },
  'order: end_host in the always of an inner block': {
    differs: 'Ansible forgets the failure',
    playbook: `- hosts: all\n  tasks: [{block: [${breaksAndEnds}]}]\n${nextPlay}`,
  },
  'order: end_batch before forced handlers': {
    differs: 'Ansible forgets the failure',
    playbook: `- hosts: all
  force_handlers: true
  tasks: [{block: [${breaks('a')}, {meta: end_batch}], always: [${say('always')}]}]
${nextPlay}`,
  },
  'order: end_host in a block inside a rescue': {
    differs: 'Ansible forgets the rescue',
    playbook: `- hosts: all
  tasks: [{block: [${breaks('a')}], rescue: [{block: [{meta: end_host}]}]}]
${nextPlay}`,
  },
  'order: only the batch is sorted': {
    inventory: fourHosts,
    limit: 'all:!c',
    playbook: `- hosts: db:web\n  order: sorted\n  tasks: [${hostLists}]\n`,
  },
  'order: a host that has failed keeps its place in the batches': {
    inventory: fourHosts,
    playbook: `- hosts: all
  tasks: [${breaks('b')}]
- hosts: all
  serial: 2
  tasks: [${hostLists}]
- hosts: all
  serial: [1, 50%]
  tasks: [${hostLists}]
`,
  },
  'order: a host that has failed counts in the size of its batch': {
    inventory: fourHosts,
    playbook: `- hosts: all
  tasks: [${breaks('b')}]
- hosts: all
  serial: 2
  max_fail_percentage: 50
  tasks: [${breaks('a')}, ${say('goes on')}]
`,
  },
  'order: a play whose hosts are all unreachable ends the run': {
    inventory: '[web]\na\n[db]\nc ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=1\n',
    playbook: `- hosts: db\n  tasks: [{name: connects, raw: "true"}]\n- hosts: web\n  tasks: [${say('deploys')}]\n`,
  },
  'order: a failure for all leads into no later block': {
    playbook: `- hosts: all
  any_errors_fatal: true
  tasks: [${breaks('b')}, {block: [${say('later')}], rescue: [${say('rescue')}], always: [${say('always')}]}]
`,
  },
  'order: the hosts that a failure takes into a rescue leave the lists': {
    playbook: `- hosts: all\n  any_errors_fatal: true\n  tasks: [{block: [${breaks('b')}], rescue: [${hostLists}]}]\n`,
  },
  'order: a forced handler is that of a role which others include later': {
    files: role('r', { handlers: [say('h', 'of the role')] }),
    playbook: `- hosts: web
  force_handlers: true
  tasks: [${notify('h')}, ${breaks('b')}, {include_role: {name: r}}]
  handlers: [${say('h', 'of the play')}]
`,
  },
  'order: too many failures lead into no later block': {
    playbook: `- hosts: all
  max_fail_percentage: 0
  tasks: [${breaks('b')}, {block: [${say('later')}], always: [${say('always')}]}]
`,
  },
  'order: the result of run_once reaches a host that has failed': {
    playbook: `- hosts: all
  tasks: [${breaks('b')}]
- hosts: all
  tasks: [{name: once, set_fact: {known: 1}, run_once: true}, ${say('tell', '{{ hostvars.b.known }}')}]
`,
  },
  'order: reverse_inventory reverses the pattern': {
    playbook: `- hosts: db:web\n  order: reverse_inventory\n  tasks: [${hostLists}]\n`,
  },
  'order: the condition of import_playbook holds for the facts': {
    gathers: true,
    files: { 'other.yml': `- hosts: web\n  tasks: [${say('imported')}]\n` },
    playbook: `- {import_playbook: other.yml, when: "inventory_hostname == 'nobody'"}\n`,
  },
  'order: with free, each host has its own includes, rescue and handlers': {
    files: {
      'inner.yml': `- ${say('inner', '{{ item }}', ', changed_when: true, notify: h')}\n- ${breaks('b')}\n`,
    },
    playbook: `- hosts: all
  strategy: free
  tasks:
    - block: [{include_tasks: inner.yml, loop: ["{{ inventory_hostname }}"], when: "'web' in group_names"}]
      rescue: [${say('rescue')}]
  handlers: [${say('h')}]
`,
  },
  'order: check mode runs no handler of a command': {
    check: true,
    differs: 'a plan shows the command and its handler; neither runs',
    playbook: `- hosts: a
  tasks: [{name: command, command: "true", notify: h}]
  handlers: [{name: h, raw: "touch {{ out }}/reloaded", check_mode: false}]
`,
  },
  'order: --start-at with serial': {
    startAt: 'two',
    differs: 'it holds for all batches',
    playbook: `- hosts: web\n  serial: 1\n  tasks: [${say('one')}, ${say('two')}]\n`,
  },
  'order: max_fail_percentage and always': {
    differs: 'a failure counts also in a block with always',
    playbook: `- hosts: all
  max_fail_percentage: 0
  tasks: [{block: [${breaks('b')}], always: [${say('always')}]}, ${say('end')}]
`,
  },
};

import type { PlaybookCases } from './playbook-case.ts';
import { say, show } from './written-tasks.ts';

const files = {
  'group_vars/all.yml': '{stage: all, zone: all, ansible_connection: ssh}\n',
  'group_vars/ungrouped.yml': 'stage: ungrouped\n',
  'host_vars/localhost.yml': 'zone: own\n',
};
const connection = 'ansible_host ansible_port ansible_connection';

/** The localhost that is not in the inventory, and the variables of a delegated task. */
export const LOCALHOST: PlaybookCases = {
  'localhost: has the variables of all and its own': {
    files,
    inventory: 'a\n[all:vars]\nlisted=inline\n',
    playbook: `- hosts: localhost
  tasks:
    - ${show('stage zone listed group_names inventory_hostname inventory_hostname_short inventory_dir')}
    - ${show('ansible_host ansible_connection groups.all ansible_play_hosts')}
`,
  },
  'localhost: in hostvars, with the facts that were delegated to it': {
    files: { ...files, 'group_vars/all.yml': 'stage: all\n' },
    playbook: `- hosts: a
  tasks:
    - ${show('hostvars.localhost.stage hostvars.localhost.zone hostvars.localhost.group_names')}
    - ${say('keys', "{{ 'localhost' in hostvars }}")}
    - {name: set, set_fact: {kept: 1}, delegate_to: localhost, delegate_facts: true}
    - ${show("kept hostvars.localhost.kept hostvars['127.0.0.1'].kept hostvars.localhost.zone")}
- hosts: localhost
  tasks: [${show('kept')}]
`,
  },
  'localhost: keeps the name of its first use': {
    playbook: `- hosts: 127.0.0.1
  tasks: [{name: set, set_fact: {kept: 1}}]
- hosts: localhost
  tasks: [${show('kept inventory_hostname hostvars.localhost.kept')}]
`,
  },
  'localhost: an alias in the inventory takes its place': {
    inventory: '[web]\n127.0.0.1 own=yes\n',
    playbook: `- hosts: localhost\n  tasks: [${show('own inventory_hostname group_names hostvars.localhost.own')}]\n`,
  },
  'localhost: in patterns': {
    playbook: [
      'web:localhost',
      'localhost,db',
      'all',
      'all:!localhost',
      'localhost:&web',
      'local*',
      '[c, localhost]',
    ]
      .map((pattern) => `- hosts: ${pattern}\n  tasks: [${say(pattern, '{{ ansible_play_hosts }}')}]\n`)
      .join(''),
  },
  ...Object.fromEntries(
    ['a', 'a,localhost', '!db'].map((limit) => [
      `localhost: with the limit ${limit}`,
      {
        limit,
        playbook: `- hosts: localhost\n  tasks: [${say('alone')}]\n- hosts: web:localhost\n  tasks: [${say('together')}]\n`,
      },
    ]),
  ),
  'delegation: a host that is chosen at random gets the facts': {
    playbook: `- hosts: a
  tasks:
    - name: set
      set_fact: {"on_{{ item }}": "{{ ansible_host }}"}
      delegate_to: "{{ groups.all | random }}"
      delegate_facts: true
      loop: "{{ range(12) | list }}"
    - ${say('strays', "{% for h in groups.all %}{{ hostvars[h] | dict2items | selectattr('key', 'match', 'on_') | rejectattr('value', 'eq', h) | list | length }},{% endfor %}")}
`,
  },
  'delegation: variables about the connection that the host does not set': {
    inventory:
      'a\nb ansible_host=127.0.0.2 ansible_port=22\nc word=delegate\nd ansible_host=127.0.0.4 ansible_port=24\n',
    playbook: `- hosts: a,b
  tasks:
    - ${show(`${connection} word`, ', delegate_to: "{{ item }}", loop: [c, d, localhost]')}
    - ${show('ansible_host', ', connection: local')}
    - ${show('ansible_delegated_vars.c.word', ', delegate_to: c')}
    - ${say('keys', '{{ ansible_delegated_vars | list }}', ', delegate_to: c')}
    - ${say('condition', '', `, delegate_to: c, when: "ansible_host == 'c'"`)}
`,
  },
};

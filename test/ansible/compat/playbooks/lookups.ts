import type { PlaybookCases } from './playbook-case.ts';

/** A task for each expression. A failure does not end the play. */
function shown(expressions: readonly string[]): string {
  const tasks = expressions.map((one, index) => ({
    name: `t${index}`,
    debug: { msg: `{{ ${one} }}` },
    ignore_errors: true,
  }));
  // Ansible knows the directory of a task only from a YAML file.
  return tasks.map((task) => `\n  - ${JSON.stringify(task)}`).join('');
}

const play = (expressions: readonly string[]): string => `- hosts: a\n  tasks: ${shown(expressions)}\n`;
const random = (options: string): string => `lookup('community.general.random_string', ${options})`;
const role = 'collections/ansible_collections/ns/c/roles/r';
const place = (name: string): string => `- {name: ${name}, debug: {msg: x}}\n`;

/** Lookups, and the directories in which they, includes and templates find files. */
export const LOOKUPS: PlaybookCases = {
  'with_first_found: names with an undefined variable are left out': {
    files: { 'vars/else.yml': 'word: found\n', 'a.yml': place('of a') },
    playbook: `- hosts: a
  tasks:
    - {name: list, include_vars: "{{ item }}", with_first_found: ["{{ nope.id }}.yml", else.yml]}
    - {name: word, debug: {msg: "{{ word }}"}}
    - include_tasks: "{{ item }}"
      with_first_found: [{files: ["{{ nope }}.yml", "{{ inventory_hostname }}.yml"], skip: true}]
    - {name: none, debug: {msg: x}, with_first_found: [{files: ["{{ nope }}.yml"], skip: true}]}
`,
  },
  'lookups: ini': {
    files: {
      'ansible.ini': '[global]\nplain = 1\n',
      'files/a.ini':
        '[DEFAULT]\nroot = /srv\n[db]\nUser = me ; kept\nuser_id: 7\npath = %(root)s/100%%\nlines = a\n\n  # no\n  b\n[my web]\nodd = 5%\n',
      'bare.ini': '[global]\nalone\nKey = 1\nkey = 2\n',
      'a.properties': '# c\nuser.name=robert\n',
    },
    playbook: play([
      "[lookup('ini', 'plain'), lookup('ansible.builtin.ini', 'none'), lookup('ini', 'none', default='d')]",
      "query('ini', 'USER', 'path', 'lines', 'root', section='db', file='a.ini')",
      "lookup('ini', 'user_id section=db file=a.ini')",
      "lookup('ini', 'root section=my web file=a.ini')",
      "lookup('ini', 'odd', section='my web', file='a.ini', interpolation=false)",
      "lookup('ini', 'odd', section='my web', file='a.ini')",
      "query('ini', 'user|r', section='db', file='a.ini', re=true)",
      "lookup('ini', 'root', section='DEFAULT', file='a.ini')",
      "lookup('ini', 'root', section='none', file='a.ini')",
      "lookup('ini', 'user.name type=properties file=a.properties')",
      "query('ini', 'alone', 'Key', file='bare.ini', allow_no_value=true, case_sensitive=true)",
      "lookup('ini', 'key', file='bare.ini', allow_no_value=true)",
      "lookup('ini', 'key', file='none.ini')",
      "lookup('ini', 'plain colour=red')",
    ]),
  },
  'lookups: random_string': {
    files: { 'random.j2': `{{ ${random('length=20')} }}\n` },
    playbook: `${play([
      "lookup('community.general.random_string') | length",
      `${random("length='40', special=false, upper=false")} is match('[a-z0-9]{40}$')`,
      random("override_all='é', length=3, min_upper=2"),
      random("override_all='a', base64=true"),
      `${random("length=1, min_special=2, override_special='-'")}`,
      `${random('length=5, min_numeric=2, numbers=false, upper=false, special=false')} | regex_findall('[0-9]') | length`,
      `${random('length=999, ignore_similar_chars=true')} is search('[il1LoO0]')`,
      `${random('length=30')} == ${random('length=30')}`,
      random('upper=false, lower=false, numbers=false, special=false'),
      random("length='many'"),
    ])}  post_tasks:
    - {name: copy, copy: {dest: "{{ playbook_dir }}/a", content: "{{ ${random('special=false')} }}"}}
    - {name: template, template: {src: random.j2, dest: "{{ playbook_dir }}/b"}}
`,
  },
  'lookups: password without a file': {
    playbook: play([
      "lookup('password', '/dev/null') is match('[A-Za-z0-9.,:_-]{20}$')",
      "lookup('password', '/dev/null length=' ~ 3 ~ ' chars=x')",
      "lookup('ansible.builtin.password', '/dev/null', seed=inventory_hostname)",
      "lookup('password', '/dev/null', chars=['ascii_letters', 'punctuation'], length=30, seed='s')",
      "lookup('password', '/dev/null chars=hexdigits,,ab seed=7')",
      "lookup('password', '/dev/null colour=red')",
    ]),
  },
  'lookups: varnames': {
    inventory: 'a my_host=1\n',
    files: { 'roles/r/defaults/main.yml': 'my_default: 1\n' },
    playbook: `${play(["query('varnames', '^my_') | sort", "lookup('varnames', '^my_fact$', 'my_hos')", "lookup('varnames', '^none$')", "lookup('varnames', '(')"])}  roles: [r]
  pre_tasks: [{name: set, set_fact: {my_fact: 1}}]
`,
  },
  'lookups: merge_variables': {
    inventory: `[web]\na peers__b='["a"]'\nb peers__z='["{{ inventory_hostname }}"]'\n[db]\nc peers__c='["c"]'\n`,
    playbook: `${play(
      [
        "'^peers__.+$', initial_value=[0]",
        "'^peers__', groups=['web']",
        "'__c', pattern_type='suffix', groups=['all']",
        "'none__'",
        "'conf__', pattern_type='prefix'",
        "'conf__', pattern_type='prefix', override='ignore'",
        "'^conf__a|^peers__'",
        "'^ansible_connection$'",
      ].map((args) => `[lookup('community.general.merge_variables', ${args})]`),
    )}  vars:
    peers__a: ["{{ 1 + 1 }}"]
    conf__a: {deep: {list: [1], same: 1}, other: 1}
    conf__b: {deep: {list: [2], same: 1, more: 2}, other: 2}
`,
  },
  'lookups: search the roles, the directory of the task file and the playbook': {
    files: {
      'roles/outer/meta/main.yml': 'dependencies: [r]\n',
      'roles/outer/files/of-outer': 'outer',
      'roles/outer/templates/base.j2': '{% macro base() %}base{% endmacro %}',
      'roles/r/files/conf/a': 'a',
      'roles/r/vars/Debian.yml': '',
      'roles/r/templates/part.j2': 'top',
      'roles/r/templates/sub/part.j2': 'sub',
      'roles/r/templates/sub/t.j2': "{% from 'base.j2' import base as b %}{{ b() }} {% include 'part.j2' %}",
      'roles/r/tasks/main.yml': `- import_tasks: sub/lookups.yml
- {name: step, template: {src: sub/t.j2, dest: "{{ out }}/t"}}
- {name: copy, copy: {src: of-outer, dest: "{{ out }}/outer"}}
`,
      'roles/r/tasks/sub/beside': 'beside',
      'roles/r/tasks/sub/lookups.yml': shown([
        'ansible_search_path',
        "[lookup('file', 'beside'), lookup('file', 'of-outer'), lookup('file', '../files/conf/a')]",
        "lookup('first_found', {'files': ['none,Debian.yml'], 'paths': ['none:../vars']})",
        "lookup('first_found', ['none', 'conf'])",
        "query('first_found', [{'files': 'none', 'skip': true}])",
        "lookup('template', 'sub/t.j2')",
        "query('fileglob', 'conf/*')",
      ]),
      'tasks/note': 'note',
      'tasks/a.yml': shown(["lookup('file', 'note')", 'ansible_search_path']),
    },
    playbook: `${play(['ansible_search_path', "'~root/a' | expanduser", "'~no-such-user/a' | expanduser"])}  roles: [outer]
  post_tasks: [{include_tasks: tasks/a.yml}]
`,
  },
  'lookups: templates of a role in a collection include and import': {
    files: {
      'templates/shared.j2':
        '{% set level = word | default("none") %}{% macro _hidden() %}h{% endmacro %}shared\n',
      'outside.j2': 'outside',
      [`${role}/templates/lib/macros.j2`]:
        "{% macro row(a, b='-') %}{{ a }}{{ b }}{{ caller() if caller is defined }}{% endmacro %}{% macro nested() %}{% include 'shared.j2' %}{% endmacro %}",
      [`${role}/templates/t0.j2`]:
        "{% from 'lib/macros.j2' import row, nested as n %}{% call row(1, b=2) %}c{% endcall %} {{ n() }}",
      [`${role}/templates/t1.j2`]:
        "{% import 'shared.j2' as a %}{% import 'shared.j2' as b with context %}{{ a.level }} {{ b.level }}",
      [`${role}/templates/t2.j2`]:
        "{% set name = 'shared' %}{% filter upper %}{% include name ~ '.j2' %}{% endfilter %}{% include ['a', 'b'] ignore missing with context %}{{ level is defined }}",
      [`${role}/templates/t3.j2`]: "{% from 'shared.j2' import none_such %}{{ none_such }}",
      [`${role}/templates/t4.j2`]: "{% include playbook_dir ~ '/outside.j2' %}",
      [`${role}/templates/t5.j2`]: "{% include 'lib/../t0.j2' %}",
      [`${role}/templates/t6.j2`]: "{% include './templates/lib//macros.j2' %}{% include '/outside.j2' %}",
      [`${role}/tasks/main.yml`]: shown(
        [0, 1, 2, 3, 4, 5, 6].map((index) => `lookup('template', 't${index}.j2')`),
      ),
    },
    playbook: '- hosts: a\n  vars: {word: w}\n  roles: [ns.c.r]\n',
  },
  'lookups: the order in which includes and imports find a file': {
    files: {
      'roles/r/tasks/main.yml': '- include_tasks: sub/first.yml\n',
      'roles/r/tasks/sub/first.yml': '- include_tasks: both.yml\n- import_tasks: both.yml\n',
      'roles/r/tasks/both.yml': place('in tasks'),
      'roles/r/tasks/sub/both.yml': place('in sub'),
      'lib/first.yml': '- include_tasks: both.yml\n- import_tasks: both.yml\n',
      'lib/both.yml': place('in lib'),
      'both.yml': place('at the top'),
    },
    playbook: '- hosts: a\n  roles: [r]\n  tasks: [{include_tasks: lib/first.yml}]\n',
  },
};

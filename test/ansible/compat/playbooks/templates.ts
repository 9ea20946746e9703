import type { PlaybookCases } from './playbook-case.ts';

/** A play on one host. */
function play(tasks: readonly string[], keywords = ''): string {
  return `- hosts: a\n  ${keywords}\n  tasks:\n${tasks.map((task) => `    - ${task}\n`).join('')}`;
}

const show = (name: string, value: string): string => `{name: ${name}, debug: {msg: "{{ ${value} }}"}}`;
const write = (path: string, text: string, more = ''): string =>
  `{name: write, copy: {dest: "{{ playbook_dir }}/${path}", content: ${JSON.stringify(text)}}${more}}`;
const render = (name: string, more = ''): string =>
  `{name: ${name}, template: {src: ${name}.j2, dest: "{{ out }}/${name}"${more}}}`;

/** Facts, template files, and files of the control node that change during a run. */
export const TEMPLATES: PlaybookCases = {
  'set_fact: words for booleans, None, and names with templates': {
    playbook: play(
      [
        '{name: short, set_fact: wipe=false}',
        `{name: long, set_fact: {quoted: "no", upper: "TRUE", other: "off", computed: "{% if 1 > 2 %}true{% else %}false{% endif %}", found: "{{ 'abc' | regex_search('[0-9]+') }}", copied: "{{ nothing }}", "{{ 'made' }}_name": x}}`,
        '{name: guarded, debug: {msg: ran}, when: wipe or quoted or computed or found != ""}',
        show('facts', '[wipe, quoted, upper, other, computed, found, copied, made_name, searched | length]'),
      ],
      `vars: {nothing: null, searched: "{{ 'abc' | regex_search('[0-9]+') }}"}`,
    ),
  },
  'templates: text that looks like JSON': {
    files: { 'templates/hand.j2': '{\n  "debug": {{ options.debug | lower }},\n  "ratio": 1.0\n}\n' },
    playbook: play(
      [
        '{name: newline, copy: {dest: "{{ out }}/newline", content: "{{ options | to_nice_json }}\\n"}}',
        '{name: variable, copy: {dest: "{{ out }}/variable", content: "{{ nice }}"}}',
        '{name: set, set_fact: {fact: "{{ options | to_nice_json }}"}}',
        '{name: fact, copy: {dest: "{{ out }}/fact", content: "{{ fact }}"}}',
        '{name: dict, copy: {dest: "{{ out }}/dict", content: "{{ options }}"}}',
        '{name: boolean, copy: {dest: "{{ out }}/boolean", content: "{{ options.debug }}"}}',
        render('hand'),
      ],
      'vars: {options: {debug: true, list: [1, 2]}, nice: "{{ options | to_nice_json }}"}',
    ),
  },
  'templates: destinations, encodings, escapes and variables': {
    files: {
      'templates/part.j2': 'part\n',
      'templates/umlaut.j2': 'ä\n',
      'templates/escapes.j2':
        "{{ ['a', 'b'] | join('\\n') }} {{ 'a.b' | regex_replace('(a)\\\\.', '\\\\1') }}\n",
      'templates/names.j2':
        '{{ template_path }} {{ template_fullpath }} {{ template_destpath }} {{ template_mtime.year > 2000 }} {{ template_run_date.year > 2000 }} {{ template_host is string }} {{ template_uid is defined }} {{ ansible_managed }}\n',
    },
    playbook: play([
      '{name: slash, template: {src: part.j2, dest: "{{ out }}/"}}',
      '{name: latin, template: {src: umlaut.j2, dest: "{{ playbook_dir }}/latin", output_encoding: latin-1}}',
      '{name: bytes, shell: "od -An -tx1 {{ playbook_dir }}/latin >{{ out }}/bytes"}',
      render('escapes'),
      render('names'),
    ]),
  },
  'templates: include, import and the lookup': {
    files: {
      'templates/whole.j2':
        "{% import 'macros.j2' as m %}{% from 'macros.j2' import sees as seen with context %}\n{% for x in [1, 2] %}{% include 'sub/part.j2' %};{% endfor %}\n\n{% include ['none.j2', 'sub/part.j2'] without context %}\n{% include 'none.j2' ignore missing %}{{ m.twice('a') }} {{ m.sees() }} {{ seen() }} {{ m.constant }}\n",
      'templates/macros.j2':
        "{% set constant = 7 %}{% macro twice(a) %}{{ a }}{{ a }}{% endmacro %}{% macro sees() %}{{ word | default('-') }}{% endmacro %}\n",
      'templates/sub/part.j2': "{{ x | default('-') }}{{ word | default('-') }}\n",
      'templates/outside.j2': "{% include '../site.yml' %}",
      'templates/data.j2': '{"word": "{{ word }}"}\n',
      'roles/r/templates/own.j2': "role {% include 'sub/part.j2' %}\n",
      'roles/r/tasks/main.yml': `- ${render('own')}\n- ${show('lookup', "lookup('template', 'own.j2')")}\n`,
    },
    playbook: play(
      [
        render('whole'),
        show('lookup', "lookup('template', 'sub/part.j2', template_vars={'x': 5})"),
        show('data', "[lookup('template', 'data.j2'), lookup('template', 'data.j2', convert_data=false)]"),
        '{name: outside, template: {src: outside.j2, dest: "{{ out }}/outside"}, ignore_errors: true}',
        '{include_role: {name: r}}',
      ],
      'vars: {word: w}',
    ),
  },
  'templates: a file reads the result of a command': {
    files: { 'templates/result.j2': '{{ r.stdout }}\n' },
    playbook: play(['{name: runs, command: echo x, register: r}', render('result')]),
  },
  'variables: of the connection, and the version': {
    playbook: play(
      [
        show(
          'connection',
          '[ansible_connection, ansible_ssh_port, ansible_timeout, ansible_shell_executable]',
        ),
        show('version', "ansible_version.full is version('2.18', '>=')"),
      ],
      'vars: {ansible_port: 2222}',
    ),
  },
  'control node: lookups and tests see what a task wrote': {
    inventory: `a text="{{ lookup('file', 'note') }}" there="{{ (playbook_dir ~ '/new') is exists }}"\n`,
    files: { note: 'old' },
    playbook: play([
      show('before', '[text, there, hostvars.a.text]'),
      write('note', 'new'),
      write('new', 'x'),
      show('after', "[text, there, hostvars.a.text, query('fileglob', 'ne*') | length]"),
    ]),
  },
  'control node: includes and files of variables that a task wrote': {
    files: { 'again.yml': '- {name: old, debug: {msg: x}}\n', 'outer.yml': '- include_tasks: again.yml\n' },
    playbook: `${play([
      write('made.yml', '- {name: made, debug: {msg: x}}\n'),
      '{include_tasks: made.yml}',
      write('vars.yml', 'one: 1\n'),
      '{name: read, include_vars: vars.yml}',
      write('again.yml', '- {name: new, debug: {msg: x}}\n'),
      '{include_tasks: outer.yml}',
      write('later.yml', 'two: 2\n'),
    ])}${play([show('variables', '[one, two]'), write('later.yml', 'two: 3\n'), show('again', 'two')], 'vars_files: [later.yml]')}`,
  },
  'yaml: quotes and brackets that continue in any column': {
    files: {
      'loose.yml':
        'sum: "{{\n  1 + 1\n}}"\nouter:\n  list: [\n1, two\nwords,\n{a: \'b\nc\'}\n]\n  next: &name x\n  *name: [-f, -]\n',
    },
    playbook: play([show('values', '[sum | int, outer]')], 'vars_files: [loose.yml]'),
  },
};

import type { PlaybookCases } from './playbook-case.ts';
import { notify, role, say, show } from './written-tasks.ts';

const base = role('base', { tasks: [show('p')] });
const needing = (name: string, dependency = 'base'): Readonly<Record<string, string>> =>
  role(name, { meta: `dependencies: [${dependency}]`, tasks: [say(name)] });
const shared = { ...base, ...needing('x'), ...needing('y') };
const onA = "inventory_hostname == 'a'";
const roleNames = say(
  'names',
  '{{ ansible_play_role_names }} {{ ansible_dependent_role_names | sort }} {{ ansible_role_names | sort }}',
);

/** When a role that is used twice runs twice, and which variables of roles a task sees. */
export const ROLES: PlaybookCases = {
  'role uses: a dependency runs once, whatever keywords its parents have': {
    files: shared,
    playbook: `- hosts: a
  roles: [{role: x, tags: one, become: false}, {role: y, tags: two, when: true}, base]
- hosts: a
  tasks: [{include_role: {name: x}}, {import_role: {name: y}}, {include_role: {name: x}}]
- hosts: a
  pre_tasks: [{include_role: {name: y}}]
  roles: [x, base]
  tasks: [{import_role: {name: base}}]
`,
  },
  'role uses: a dependency that a host has skipped runs with the next role': {
    files: shared,
    playbook: `- hosts: web\n  roles: [{role: x, when: "${onA}"}, y, base]\n`,
  },
  'role uses: a handler that has run counts as a task of its role': {
    files: {
      ...role('base', { tasks: ['{meta: flush_handlers}'], handlers: [say('of base')] }),
      ...role('x', { meta: 'dependencies: [base]', tasks: [notify('of x')], handlers: [say('of x')] }),
      ...needing('y'),
    },
    playbook: `- hosts: a
  tasks: [{import_role: {name: y}, when: false}, ${notify('of base')}, {import_role: {name: x}}, {import_role: {name: y}}]
`,
  },
  'role uses: a dependency that tags have left out runs with the next role': {
    files: shared,
    tags: ['two'],
    playbook: '- hosts: a\n  roles: [{role: x, tags: one}, {role: y, tags: two}]\n',
  },
  'role uses: parameters, vars, when and tags beside the name make another use': {
    files: base,
    playbook: `- hosts: a
  roles:
    - base
    - {role: base, ignore_errors: true}
    - {role: base, p: 1, r: 2}
    - {role: base, r: 2, p: 1}
    - {role: base, vars: {p: 1, r: 2}}
    - {role: base, when: true}
    - {role: base, when: [true]}
    - {role: base, tags: t}
    - {role: base, tags: [t]}
    - {role: base, p: "{{ 1 }}", r: 2}
`,
  },
  'role uses: a role with two names runs once for each': {
    files: base,
    playbook: '- hosts: a\n  roles: [base, roles/base, base]\n',
  },
  'role uses: templates in the parameters of a dependency are compared as written': {
    files: { ...base, ...needing('x', '{role: base, p: "{{ r }}"}') },
    playbook: '- hosts: a\n  roles: [{role: x, r: 1}, {role: x, r: 2}]\n',
  },
  'role uses: allow_duplicates in meta, and as an argument': {
    files: {
      ...base,
      ...role('again', { meta: '{allow_duplicates: yes, dependencies: [base]}', tasks: [say('again')] }),
    },
    playbook: `- hosts: a
  roles: [again, again]
  tasks:
    - include_role: {name: base, allow_duplicates: false}
    - include_role: {name: base, allow_duplicates: false}
    - import_role: {name: base, allow_duplicates: false}
    - include_role: {name: base}
    - {include_role: {name: base, allow_duplicates: false}, vars: {p: 1}}
    - {include_role: {name: base, allow_duplicates: false}, loop: [1, 2, 1], loop_control: {loop_var: p}}
    - import_role: {name: again, allow_duplicates: false}
    - import_role: {name: again, allow_duplicates: false}
`,
  },
  'role uses: what counts as having run': {
    files: {
      ...base,
      ...role('skips', {
        tasks: ['{meta: noop}', say('skipped', '', ', when: false'), say('empty', '', ', loop: []')],
      }),
      ...role('ignores', { tasks: ['{name: ignored, fail: {}, ignore_errors: true}'] }),
      ...role('includes', { tasks: ['{include_role: {name: skips}}'] }),
      ...role('imports', { tasks: [say('own'), '{import_role: {name: base}}'] }),
      ...role('once', { tasks: [say('once', '', ', run_once: true')] }),
    },
    playbook:
      '- hosts: web\n  roles: [skips, skips, ignores, ignores, includes, includes, imports, imports, once, once, once]\n',
  },
  'role uses: a role that has failed has not run': {
    files: {
      ...role('base', { tasks: [say('first'), '{name: breaks, fail: {}, when: fixed is undefined}'] }),
      ...needing('x'),
    },
    playbook: `- hosts: a
  tasks:
    - block: [{import_role: {name: x}}]
      rescue: [{name: fix, set_fact: {fixed: true}}]
    - import_role: {name: x}
    - import_role: {name: x}
`,
  },
  'role uses: each batch and each play begins anew': {
    files: shared,
    playbook: '- hosts: web\n  serial: 1\n  roles: [x, y]\n- hosts: web\n  strategy: free\n  roles: [y, x]\n',
  },
  'role uses: end_role ends one use on one host': {
    files: {
      ...role('base', {
        tasks: [
          say('first'),
          `{block: [{meta: end_role, when: "${onA}"}], always: [${say('always')}]}`,
          '{include_tasks: more.yml}',
          say('last'),
        ],
        'tasks/more': ['{meta: end_role, when: item is defined}', say('more')],
      }),
      ...needing('x'),
    },
    playbook: '- hosts: web\n  roles: [x, base]\n  tasks: [{include_role: {name: base}, loop: [1, 2]}]\n',
  },
  'role uses: end_role outside of a role is refused': {
    playbook: '- hosts: a\n  tasks: [{meta: end_role}]\n',
  },
  'role variables: a repeated role exports again': {
    files: {
      ...role('base', { defaults: 'd: base', vars: 'v: base' }),
      ...role('x', { meta: 'dependencies: [base]', defaults: 'd: x', vars: 'v: x' }),
    },
    playbook: `- hosts: a\n  roles: [x, base]\n  tasks: [${show('d v')}]\n- hosts: a\n  roles: [base, x]\n  tasks: [${show('d v')}]\n`,
  },
  'role variables: along a chain of dependencies': {
    files: {
      ...role('low', {
        defaults: '{d1: low, d2: low, d3: low}',
        vars: '{v1: low, v2: low, v3: low}',
        tasks: [show('d1 d2 d3 d4 v1 v2 v3 v4 p r')],
      }),
      ...role('mid', {
        meta: 'dependencies: [{role: low, r: mid}]',
        defaults: '{d1: mid, d4: mid}',
        vars: '{v1: mid, v4: mid}',
        tasks: [show('d1 d2 d3 d4 v1 v2 v3 v4 p r')],
      }),
      ...role('top', {
        meta: 'dependencies: [{role: mid, vars: {v3: entry}}]',
        defaults: '{d1: top, d2: top, d4: top}',
        vars: '{v1: top, v2: top, v4: top}',
        tasks: [show('d1 d2 d3 d4 v1 v2 v3 v4 p r')],
      }),
      ...role('later', {
        defaults: '{d3: later, d4: later}',
        vars: '{v3: later, v4: later}',
        tasks: [show('d1 v1 p r')],
      }),
    },
    playbook: `- hosts: a
  roles: [{role: top, p: play, r: play, vars: {v2: entry}}, later]
  tasks: [${show('d1 d2 d3 d4 v1 v2 v3 v4 p r')}]
- hosts: a
  tasks: [{include_role: {name: top}, vars: {r: include}}, ${show('d1 v1')}]
- hosts: a
  tasks: [{import_role: {name: top}, vars: {r: import, v1: import}}, ${show('d1 v1 r')}]
`,
  },
  'role variables: of a role inside another': {
    files: {
      ...role('low', { defaults: 'd: low', vars: 'v: low' }),
      ...role('inner', { defaults: 'e: inner', tasks: [show('d e v w p ansible_parent_role_names')] }),
      ...role('later', { defaults: 'd: later', vars: '{v: later, w: later}' }),
      ...role('outer', {
        meta: 'dependencies: [low]',
        defaults: 'e: outer',
        vars: 'w: outer',
        tasks: [
          '{include_role: {name: inner}, vars: {p: passed}}',
          '{import_role: {name: inner}, vars: {p: passed}}',
        ],
      }),
    },
    playbook: '- hosts: a\n  roles: [{role: outer, p: parameter}, outer, later]\n',
  },
  'role variables: imports in all sections, and in an included file': {
    files: {
      ...Object.assign(
        {},
        ...['pre', 'listed', 'main', 'post', 'late', 'hidden'].map((name) =>
          role(name, { defaults: `d: ${name}`, vars: `v: ${name}` }),
        ),
      ),
      'late.yml': '- import_role: {name: late}\n',
    },
    playbook: `- hosts: a
  pre_tasks: [${show('d v')}, {import_role: {name: pre}}]
  roles: [listed]
- hosts: a
  tasks: [{import_role: {name: main}}, ${show('d v')}, {include_tasks: late.yml}, ${show('d v')}]
  post_tasks: [{import_role: {name: post}}, {import_role: {name: hidden, public: false}}, ${roleNames}]
`,
  },
  'role variables: a public role shows on hosts that skip its include': {
    files: {
      ...role('low', { defaults: 'e: low' }),
      ...role('x', { meta: 'dependencies: [low]', defaults: 'd: x', vars: 'v: x' }),
      ...role('y', { defaults: 'd: y' }),
    },
    playbook: `- hosts: web
  vars: {v: play, open: true}
  tasks:
    - ${show('d e v')}
    - {include_role: {name: x, public: "{{ open }}"}, when: "${onA}"}
    - {include_role: {name: y, public: true}, when: false}
    - ${show('d e v')}
- hosts: web
  tasks: [${show('d e v')}]
`,
  },
  'role variables: the names of the roles of a play': {
    files: shared,
    playbook: `- hosts: web
  roles: [base, base]
  tasks: [${roleNames}, {include_role: {name: x}, loop: [1, 2]}, {import_role: {name: y}}, ${roleNames}]
`,
  },
  'role variables: a file that vars_from names in vain is refused': {
    files: role('x', { vars: 'v: x', tasks: [show('v')] }),
    playbook: '- hosts: a\n  tasks: [{import_role: {name: x, vars_from: other}}]\n',
  },
  'role variables: a listed role names the file of an import': {
    files: { ...role('x', { defaults: 'file: chosen' }), 'chosen.yml': `- ${say('chosen')}\n` },
    playbook: '- hosts: a\n  roles: [x]\n  tasks: [{import_tasks: "{{ file }}.yml"}]\n',
  },
};

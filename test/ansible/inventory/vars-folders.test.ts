import { describe, expect, test } from 'vitest';
import { playsAlong } from '../ask-ansible.ts';
import type { NastyInventory } from './nasty-inventories.ts';
import { type Reading, readByAnsible, readByFleet } from './nasty-reading.ts';

interface VarsCase extends NastyInventory {
  /** The variables of each host as ansible-core 2.18 has them; hosts without any are left out. */
  readonly hostvars: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

/** a in web; b in web and db; c in no group. */
const hosts = 'web: {hosts: {a: , b: }}\ndb: {hosts: {b: }}\nall: {hosts: {c: }}\n';

const CASES: Readonly<Record<string, VarsCase>> = {
  'the first counts that exists of NAME, NAME.yml, NAME.yaml and NAME.json': {
    files: {
      'inv/h.yml': hosts,
      'inv/group_vars/web': 'x: bare\n',
      'inv/group_vars/web.yml': 'x: yml\ny: yml\n',
      'inv/group_vars/db.yaml': 'z: yaml\n',
      'inv/group_vars/db.json': '{"z": "json", "q": 1}',
      'inv/host_vars/c.json': '{"h": "json"}',
    },
    hostvars: { a: { x: 'bare' }, b: { x: 'bare', z: 'yaml' }, c: { h: 'json' } },
  },
  'all files of a folder are read by name, without hidden ones, backups and other extensions': {
    files: {
      'inv/h.yml': hosts,
      'inv/group_vars/db/10-first.yml': 'x: first\nlist: [1]\nmap: {a: 1}\n',
      'inv/group_vars/db/20-second.yaml': 'x: second\nlist: [2]\nmap: {b: 1}\n',
      'inv/group_vars/db/30-bare': 'bare: 1\n',
      'inv/group_vars/db/40.json': '{"json": 1}',
      'inv/group_vars/db/.hidden.yml': 'x: hidden\n',
      'inv/group_vars/db/99.yml~': 'x: backup\n',
      'inv/group_vars/db/99.yml.bak': 'x: bak\n',
      'inv/group_vars/db/99.txt': 'x: txt\n',
    },
    hostvars: { b: { x: 'second', list: [2], map: { b: 1 }, bare: 1, json: 1 } },
  },
  'subfolders are read at every depth, except for hidden ones, backups and names with an extension': {
    files: {
      'inv/h.yml': hosts,
      'inv/group_vars/db/sub/x.yml': 'one: 1\n',
      'inv/group_vars/db/sub/deeper/x.yml': 'two: 1\n',
      'inv/group_vars/db/sub/deeper.d/x.yml': 'no1: 1\n',
      'inv/group_vars/db/sub.d/x.yml': 'no2: 1\n',
      'inv/group_vars/db/.git/x.yml': 'no3: 1\n',
      'inv/group_vars/db/old~/x.yml': 'no4: 1\n',
    },
    hostvars: { b: { one: 1, two: 1 } },
  },
  'a folder hides the file of the same name, even if it is empty': {
    files: {
      'inv/h.yml': hosts,
      'inv/group_vars/web/.gitkeep': '',
      'inv/group_vars/web.yml': 'x: file\n',
      'inv/group_vars/db/a.yml': 'x: folder\n',
      'inv/group_vars/db.yml': 'x: file\ny: file\n',
    },
    hostvars: { b: { x: 'folder' } },
  },
  'a folder may have an extension itself': {
    files: { 'inv/h.yml': hosts, 'inv/group_vars/db.yml/a.yml': 'x: 1\n' },
    hostvars: { b: { x: 1 } },
  },
  'ungrouped is a group, and stronger than all': {
    files: {
      'inv/h.yml': hosts,
      'inv/group_vars/ungrouped.yml': 'x: ungrouped\n',
      'inv/group_vars/all/x.yml': 'x: all\n',
    },
    hostvars: { a: { x: 'all' }, b: { x: 'all' }, c: { x: 'ungrouped' } },
  },
  'ansible_group_priority counts in the inventory, and not in group_vars': {
    files: {
      'inv/h.yml':
        'low: {hosts: {b: }}\nhigh: {hosts: {b: }, vars: {ansible_group_priority: 10}}\nm1: {hosts: {a: }}\nm2: {hosts: {a: }}\n',
      'inv/group_vars/low.yml': 'x: low\n',
      'inv/group_vars/high.yml': 'x: high\n',
      'inv/group_vars/m1.yml': 'x: m1\nansible_group_priority: 50\n',
      'inv/group_vars/m2.yml': 'x: m2\n',
    },
    hostvars: { a: { x: 'm2', ansible_group_priority: 50 }, b: { x: 'high' } },
  },
  'every level, from the inventory file to the host_vars beside the playbook': {
    files: {
      'inv/h.yml':
        'all: {vars: {a1: 1, a2: 1, a3: 1, a4: 1, a5: 1, a6: 1, a7: 1, a8: 1}}\ndb: {hosts: {b: {a6: 6, a7: 6, a8: 6}}}\n',
      'inv/group_vars/all.yml': 'a2: 2\na3: 2\na4: 2\na5: 2\na6: 2\na7: 2\na8: 2\n',
      'group_vars/all.yml': 'a3: 3\na4: 3\na5: 3\na6: 3\na7: 3\na8: 3\n',
      'inv/group_vars/db.yml': 'a4: 4\na5: 4\na6: 4\na7: 4\na8: 4\n',
      'group_vars/db.yml': 'a5: 5\na6: 5\na7: 5\na8: 5\n',
      'inv/host_vars/b.yml': 'a7: 7\na8: 7\n',
      'host_vars/b/x.yml': 'a8: 8\n',
    },
    playbook: '.',
    hostvars: { b: { a1: 1, a2: 2, a3: 3, a4: 4, a5: 5, a6: 6, a7: 7, a8: 8 } },
  },
  'the playbook beside the first inventory overrides the second inventory': {
    files: {
      'h.yml': hosts,
      'other/h.yml': hosts,
      'group_vars/all.yml': 'x: playbook\n',
      'other/group_vars/all.yml': 'x: other\ny: other\n',
      'host_vars/b.yml': 'h: playbook\n',
      'other/host_vars/b.yml': 'h: other\n',
    },
    sources: ['h.yml', 'other/h.yml'],
    playbook: '.',
    hostvars: {
      a: { x: 'playbook', y: 'other' },
      b: { x: 'playbook', y: 'other', h: 'playbook' },
      c: { x: 'playbook', y: 'other' },
    },
  },
  'the folder of a later inventory is stronger, also if it was read before': {
    files: {
      'a/1.yml': hosts,
      'a/2.yml': hosts,
      'b/h.yml': hosts,
      'a/group_vars/db.yml': 'x: a\n',
      'b/group_vars/db.yml': 'x: b\n',
    },
    sources: ['a/1.yml', 'b/h.yml', 'a/2.yml'],
    hostvars: { b: { x: 'a' } },
  },
  'in a folder of inventories only the variables at its top count': {
    files: {
      'inv/10.yml': hosts,
      'inv/sub/20.yml': 'more: {hosts: {m: }}\n',
      'inv/group_vars/more.yml': 'x: top\n',
      'inv/sub/group_vars/more.yml': 'x: sub\ny: sub\n',
    },
    sources: ['inv'],
    hostvars: { m: { x: 'top' } },
  },
  'a list of hosts has the variables beside the playbook': {
    files: { 'group_vars/ungrouped.yml': 'x: 1\n', 'host_vars/a.yml': 'y: 1\n' },
    sources: ['a,b,'],
    playbook: '.',
    hostvars: { a: { x: 1, y: 1 }, b: { x: 1 } },
  },
  'names with dots and dashes, and names that differ in case': {
    files: {
      'inv/h.ini': '[k3s.prod]\na.example.org\n[my-group]\n10.0.0.1\n',
      'inv/group_vars/k3s.prod.yml': 'x: dot\n',
      'inv/group_vars/k3s.yml': 'x: no\n',
      'inv/group_vars/my-group.yml': 'x: dash\n',
      'inv/group_vars/My-Group.yml': 'y: no\n',
      'inv/host_vars/a.example.org': 'h: 1\n',
      'inv/host_vars/10.0.0.1.yml': 'h: 2\n',
      'inv/host_vars/a.yml': 'h: no\n',
    },
    hostvars: { 'a.example.org': { x: 'dot', h: 1 }, '10.0.0.1': { x: 'dash', h: 2 } },
  },
  'an empty value is stronger than a value of a parent group, and an empty file says nothing': {
    files: {
      'inv/h.yml': hosts,
      'inv/group_vars/all.yml': 'x: all\n',
      'inv/group_vars/db.yml': 'x:\n',
      'inv/group_vars/web.yml': '---\n# nothing yet\n',
    },
    hostvars: { a: { x: 'all' }, b: { x: null }, c: { x: 'all' } },
  },
};

function hostvarsOf({ list }: Reading): unknown {
  return (list as { readonly _meta: { readonly hostvars: unknown } } | null)?._meta.hostvars;
}

describe('group_vars and host_vars are read as by Ansible', () => {
  test.each(Object.entries(CASES))('%s', async (_name, one) => {
    expect(hostvarsOf(await readByFleet(one))).toEqual(one.hostvars);
  });

  test.skipIf(!playsAlong)(
    'the expected variables are those of ansible-core 2.18',
    { timeout: 600_000 },
    async () => {
      const answers = await readByAnsible(Object.values(CASES));
      for (const [index, [name, { hostvars }]] of Object.entries(CASES).entries())
        expect({ name, hostvars: hostvarsOf(answers[index] as Reading) }).toEqual({ name, hostvars });
    },
  );
});

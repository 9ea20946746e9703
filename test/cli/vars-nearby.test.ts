import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fleet } from './run-fleet.ts';

const inventory = `k3s_cluster:
  children:
    server: {hosts: {node1: {ansible_host: 192.0.2.11}}}
    agent: {hosts: {node2: {ansible_host: 192.0.2.12}}}
  vars: {k3s_version: v1.33.4+k3s1}
`;

function project(files: Readonly<Record<string, string>>): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'fleet-project-')));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [path, text] of Object.entries({ 'inventory/hosts.yml': inventory, ...files })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

const hosts = ['-i', 'inventory/hosts.yml'];
const variables = {
  'group_vars/k3s_cluster.yml': 'cluster_cidr: 10.52.0.0/16\nplace: "{{ playbook_dir }}"\n',
};
const playbook = {
  'site.yml': '- hosts: k3s_cluster\n  gather_facts: false\n  tasks: [{debug: {var: place}}]\n',
};

test('the variables beside the playbook for the hosts are those of every command', () => {
  const cwd = project({ ...variables, ...playbook });
  const listed = JSON.parse(fleet(['inventory', '--list', ...hosts], { cwd }).out);
  expect(listed._meta.hostvars.node2).toMatchObject({ cluster_cidr: '10.52.0.0/16' });
  const resolved = fleet(['inventory', '--host', 'node1', '--resolve', ...hosts], { cwd });
  expect(JSON.parse(resolved.out)).toMatchObject({ place: cwd });
  const valid = fleet(['validate', ...hosts], { cwd });
  expect(valid).toMatchObject({ code: 0, err: expect.stringContaining(`beside your playbook in ${cwd} `) });
});

test('an error in such a file stops a command before it connects', () => {
  const cwd = project({ ...playbook, 'group_vars/server.yml': 'cluster_cidr: [10.52.0.0/16\n' });
  const { code, err } = fleet(['up', '--yes', ...hosts], { cwd });
  expect(code).toBe(64);
  expect(err).toContain('group_vars/server.yml:');
});

test('where it is unclear whether they are meant, a warning names the files and two ways out, which both work', () => {
  const cwd = project({ ...variables, 'playbooks/site.yml': playbook['site.yml'] });
  const { err, out } = fleet(['validate', ...hosts], { cwd });
  expect(err).toContain(`warning[VARS_NOT_READ]`);
  expect(err).toContain(`${cwd}/group_vars/k3s_cluster.yml`);
  expect(out).toContain('is valid');
  const [withThem, withoutThem] = [...err.matchAll(/--playbook-dir (\S+)/g)].map(([, folder]) =>
    String(folder),
  );
  const cidrWith = (folder = ''): unknown => {
    const run = fleet(['inventory', '--host', 'node1', '--playbook-dir', folder, ...hosts], { cwd });
    expect(run.err).toBe('');
    return JSON.parse(run.out).cluster_cidr;
  };
  expect(cidrWith(withThem)).toBe('10.52.0.0/16');
  expect(cidrWith(withoutThem)).toBeUndefined();
});

test('ANSIBLE_PLAYBOOK_DIR is heeded like the flag, and a folder that does not exist is an error', () => {
  const cwd = project({ 'play/group_vars/all.yml': 'x: 1\n' });
  const args = ['inventory', '--host', 'node1', ...hosts];
  expect(JSON.parse(fleet(args, { cwd, env: { ANSIBLE_PLAYBOOK_DIR: 'play' } }).out)).toMatchObject({ x: 1 });
  const { code, err } = fleet(args, { cwd, env: { ANSIBLE_PLAYBOOK_DIR: 'plays' } });
  expect(code).toBe(64);
  expect(err).toContain('there is no directory plays, which ANSIBLE_PLAYBOOK_DIR names');
});

test('fleet play reads the variables beside its playbook, and takes no other folder', () => {
  const cwd = project({
    ...variables,
    'plays/site.yml':
      '- hosts: localhost\n  gather_facts: false\n  tasks: [{debug: {msg: "{{ hostvars.node1.x }}"}}]\n',
    'plays/group_vars/agent.yml': 'x: agent\n',
    'plays/group_vars/server/vars.json': '{"x": "of the server"}',
  });
  const played = fleet(['play', 'plays/site.yml', ...hosts], { cwd });
  expect(played.out + played.err).toContain('of the server');
  expect(played.err).not.toContain('VARS_NOT_READ');
  const refused = fleet(['play', 'plays/site.yml', '--playbook-dir', '.', ...hosts], { cwd });
  expect(refused).toMatchObject({ code: 64, err: expect.stringContaining('FLAG_MEANINGLESS') });
});

test('a file with a name of sops counts beside the playbook too', () => {
  const cwd = project({ 'group_vars/all.sops.yaml': 'cluster_cidr: 10.52.0.0/16\n', ...playbook });
  const shown = JSON.parse(fleet(['inventory', '--host', 'node1', ...hosts], { cwd }).out);
  expect(shown).toHaveProperty('cluster_cidr');
});

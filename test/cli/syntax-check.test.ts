import { expect, test } from 'vitest';
import { Secret } from '../../src/core/secrets/secret.ts';
import type { PlaybookReport } from '../../src/validate/check-playbook.ts';
import { encryptVault } from '../ansible/inventory/encrypt-vault.ts';
import { writeProject } from '../ansible/playbook/project.ts';
import { fleet } from './run-fleet.ts';

const encrypted = encryptVault('token: abc\n', new Secret('password'));

/** A project that would need an inventory, a vault password and a terminal to run. */
const project = {
  'group_vars/all/vault.yml': encrypted,
  'secrets.yml': encrypted,
  'fine.yml': `- hosts: web
  vars_files: [secrets.yml]
  vars_prompt: [{name: answer}]
  tasks: [{ping: }]
`,
  'site.yml': `- hosts: web
  roles: [web]
  tasks:
    - docker_image: {name: a}
    - docker_image: {name: b}
`,
  'roles/web/defaults/main.yml': `version: "{{ lookup('pipe', 'git describe') }}"\n`,
  'roles/web/tasks/main.yml': '- debug: {var: version}\n',
};

test('--syntax-check lists all errors by cause, without an inventory, a password or a terminal', () => {
  const { code, out, err } = fleet(['play', '--syntax-check', 'fine.yml', 'site.yml'], {
    cwd: writeProject(project),
  });
  expect(out).toBe('fine.yml: no errors, 2 warnings\nsite.yml: 3 errors in 2 files, 1 warning\n');
  expect(err).toContain(`error[PLAYBOOK_TEMPLATE] lookup('pipe') is not supported, in the variable version
  at: roles/web/defaults/main.yml:1:10
  fix: Run the program in a 'command' task`);
  expect(err).toContain(`error[PLAYBOOK_STEP_UNKNOWN] no step is called 'docker_image'
  at: site.yml:4:7
  at: site.yml:5:7
  fix: fleet has no steps for Docker`);
  expect(code).toBe(64);
});

test('a default inventory that cannot be read is a warning, and one that -i names hides no error', () => {
  const cwd = writeProject({ ...project, 'inventory.yml': 'plugin: community.general.proxmox\n' });
  const check = (...args: readonly string[]): readonly [number | null, number | undefined] => {
    const { code, out } = fleet(['play', '--syntax-check', '--output', 'json', ...args], { cwd });
    return [
      code,
      (JSON.parse(out) as { readonly playbooks: readonly PlaybookReport[] }).playbooks[0]?.errors.length,
    ];
  };
  expect(check('fine.yml')).toEqual([0, 0]);
  expect(check('-i', 'inventory.yml', 'site.yml')).toEqual([64, 4]);
});

test('a run takes one playbook', () => {
  const { code, err } = fleet(['play', 'a.yml', 'b.yml']);
  expect([code, err]).toEqual([64, expect.stringContaining('EXCESS_ARGUMENT')]);
});

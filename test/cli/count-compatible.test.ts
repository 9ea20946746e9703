import { execFileSync } from 'node:child_process';
import { expect, inject, test } from 'vitest';
import { writeProject } from '../ansible/playbook/project.ts';

test('scripts/count-compatible.ts counts playbooks and roles, without tests and incomplete ones', () => {
  const repository = writeProject({
    'ansible.cfg': '[defaults]\nroles_path = roles\n',
    'playbooks/fine.yml': '---\n# A comment\n- name: Fine\n  hosts: web\n  roles: [fine]\n',
    'playbooks/docker.yml': '- hosts: web\n  roles: [docker, galaxy.absent]\n',
    'playbooks/incomplete.yml': '- hosts: web\n  roles: [galaxy.absent]\n',
    'roles/fine/tasks/main.yml': '- ping:\n',
    'roles/fine/tests/test.yml': '- hosts: all\n',
    'roles/docker/tasks/main.yml': '- community.docker.docker_image: {}\n',
    'ingress.yml': 'tls:\n  - hosts: [a]\n',
  });
  const args = [
    '--import',
    'tsx',
    'scripts/count-compatible.ts',
    '--program',
    inject('fleetCommand'),
    repository,
  ];
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe(`repositories  units  cause
           1      2  no step is called 'docker_image'

playbooks: 1 of 2 (50 %), 1 left out
roles: 1 of 2 (50 %), 0 left out
all: 2 of 4 (50 %), 1 left out
`);
});

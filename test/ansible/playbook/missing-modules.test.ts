import { expect, test } from 'vitest';
import { missingModuleNames } from '../../../src/ansible/playbook/missing-modules.ts';
import { allSteps, stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { problemsOf } from './project.ts';

const steps = { allSteps, stepNamed };

test('no module with an alternative is a step', () => {
  expect(missingModuleNames.filter((name) => stepNamed(name) !== undefined)).toEqual([]);
});

test.each([
  ['community.general.make: {chdir: /x}', 'command: make'],
  ['local_action: wakeonlan mac=x', 'command: wakeonlan'],
  ['community.docker.docker_compose_v2: {}', 'command: docker'],
  ['docker_network: {}', 'command: docker'],
  ['community.hashi_vault.vault_write: {}', 'steps for Vault'],
  ['community.crypto.x509_certificate: {}', 'command: openssl'],
  ['postgresql_user: {}', 'steps for databases'],
  ['community.general.proxmox_kvm: {}', 'cloud resources'],
  ['ansible.windows.win_copy: {}', 'Windows'],
  ['acme.tools.cop: {}', 'custom step'],
  ['frobnicate: [1]', 'custom step'],
  ['community.general.swop2: {}', "'swap'.*custom step"],
])('%s is refused with an alternative', async (task, alternative) => {
  expect(await problemsOf(`- hosts: all\n  tasks:\n    - ${task}\n`, { steps })).toEqual([
    expect.stringMatching(new RegExp(`^PLAYBOOK_STEP_UNKNOWN .* \\| .*${alternative}`)),
  ]);
});

test.each([
  ['lineinfile: {path: /x, line: x, setype: etc_t}', 'restorecon'],
  ['kubernetes.core.k8s: {src: a, merge_type: merge}', 'k8s: has no argument merge_type | Not supported'],
  ['{ping: , with_file: [a]}', "query('file', …)"],
  ['{ping: , with_community.general.filetree: [a]}', "List the files with 'find'"],
])('%s has an alternative too', async (task, alternative) => {
  expect(await problemsOf(`- hosts: all\n  tasks:\n    - ${task}\n`, { steps })).toEqual([
    expect.stringContaining(alternative),
  ]);
});

test('a key that is written twice hides no other error of its file', async () => {
  const site = '- hosts: all\n  become: true\n  become: true\n  tasks: [{import_tasks: t.yml}]\n';
  const problems = await problemsOf(
    { 'site.yml': site, 't.yml': '- {ping: , when: a, when: b}\n- make:\n' },
    { steps },
  );
  expect(problems.map((problem) => problem.split(' ', 2).join(' '))).toEqual([
    'PLAYBOOK_DUPLICATE_KEY 3:3',
    'PLAYBOOK_DUPLICATE_KEY 1:21',
    'PLAYBOOK_STEP_UNKNOWN 2:3',
  ]);
});

test('a missing module hides no other error of its task, and its handler can be notified', async () => {
  const site = `- hosts: all
  tasks:
    - wehn: x
      docker_login: {password: "{{ lookup('pipe', 'pass') }}"}
      failed_when: x is nope
      notify: [restart, other]
  handlers:
    - {name: restart, docker_container: {name: x}}
`;
  expect((await problemsOf(site, { steps })).map((problem) => problem.split(' | ')[0])).toEqual([
    "PLAYBOOK_KEY_UNKNOWN 3:7 a task has no key 'wehn'",
    "PLAYBOOK_STEP_UNKNOWN 4:7 no step is called 'docker_login'",
    expect.stringContaining("lookup('pipe') is not supported"),
    expect.stringContaining("there is no test 'nope'"),
    "PLAYBOOK_STEP_UNKNOWN 8:23 no step is called 'docker_container'",
    expect.stringContaining("no handler is called 'other'"),
  ]);
});

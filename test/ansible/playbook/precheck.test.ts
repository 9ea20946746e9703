import { basename, join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { type CompileOptions, compilePlaybook } from '../../../src/ansible/playbook/compile.ts';
import { asFleetErrors, type Problem } from '../../../src/core/errors.ts';
import { allSteps, stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { type ProjectFiles, writeProject } from './project.ts';

const broken = '- docker_image: {}\n';
const pipe = "{{ lookup('pipe', 'id') }}";
const inventory = '[web]\nw1 cni=calico\nw2\n';

/** The places of the errors and warnings of a play with these tasks. */
async function placesOf(
  tasks: string,
  files: ProjectFiles,
  isSyntaxCheck: boolean,
  gatherFacts?: CompileOptions['gatherFacts'],
): Promise<{ readonly errors: readonly string[]; readonly warnings: readonly string[] }> {
  const site = `- hosts: web\n  tasks:\n${tasks.replace(/^/gm, '    ')}\n`;
  const folder = writeProject({ 'site.yml': site, 'hosts.ini': inventory, ...files });
  const warnings: Problem[] = [];
  const errors = await compilePlaybook(join(folder, 'site.yml'), {
    fleet: await loadFleet({ sources: [join(folder, 'hosts.ini')], playbookFolder: folder }),
    steps: { allSteps, stepNamed },
    isSyntaxCheck,
    gatherFacts,
    onWarning: (warning) => warnings.push(warning),
  }).then((): readonly Problem[] => [], asFleetErrors);
  const places = (problems: readonly Problem[]): readonly string[] =>
    problems.map(({ where }) => `${basename(where?.file ?? '')}:${where?.line}`).sort();
  return { errors: places(errors), warnings: places(warnings) };
}

const each = (text: string, ...names: readonly string[]): ProjectFiles =>
  Object.fromEntries(names.map((name) => [name, text]));

describe('behind a name with a template, the files that a host can select are checked', () => {
  // The task, the files, and the errors and warnings of a syntax check.
  test.each<[string, string, ProjectFiles, readonly string[], readonly string[]]>([
    [
      'by a fact',
      '- include_tasks: "setup-{{ ansible_facts.os_family | lower }}.yml"',
      each(
        broken,
        'setup-debian.yml',
        'tasks/setup-redhat.yml',
        'setup-freebsd.yml',
        'setup-docker.yml',
        'x.yml',
      ),
      ['setup-debian.yml:1', 'setup-redhat.yml:1'],
      ['setup-docker.yml:1', 'setup-freebsd.yml:1'],
    ],
    [
      'by a result, without playbooks and data',
      '- {ping: , register: r}\n- include_tasks: "{{ r.ping }}.yml"',
      {
        'pong.yml': broken,
        'other.yml': '- hosts: all\n  nope: 1',
        'requirements.yml': '- src: a',
        'v.yml': 'a: 1',
      },
      ['pong.yml:1'],
      [],
    ],
    [
      'by the inventory or else a default',
      '- import_role: {name: r}',
      {
        'roles/r/defaults/main.yml': 'cni: flannel',
        'roles/r/tasks/main.yml': '- include_tasks: "{{ role_path }}/tasks/{{ cni }}.yml"',
        ...each(broken, 'roles/r/tasks/flannel.yml', 'roles/r/tasks/calico.yml', 'roles/r/tasks/cilium.yml'),
      },
      ['calico.yml:1', 'flannel.yml:1'],
      ['cilium.yml:1'],
    ],
    [
      'by set_fact, which overrides the inventory',
      '- set_fact: {cni: cilium}\n- include_tasks: "cni-{{ cni | default(1) }}.yml"',
      each(broken, 'cni-cilium.yml'),
      ['cni-cilium.yml:1'],
      [],
    ],
    [
      'by with_first_found',
      '- include_tasks: "{{ item }}"\n  with_first_found: ["{{ ansible_distribution }}-{{ ansible_distribution_major_version }}.yml", else.yml]',
      each(broken, 'Debian-12.yml', 'else.yml', 'unrelated.yml'),
      ['Debian-12.yml:1', 'else.yml:1'],
      [],
    ],
    [
      'by the lookup first_found',
      `- include_tasks: "{{ lookup('first_found', p) }}"\n  vars: {p: {files: ["{{ ansible_os_family }}.yml"], paths: [os]}}`,
      each(broken, 'os/Suse.yml', 'Suse.yml'),
      ['Suse.yml:1'],
      [],
    ],
    [
      'in files that match each other',
      '- include_tasks: "tasks/{{ x }}.yml"',
      each('- include_tasks: "{{ y }}.yml"\n', ...[...'abcdefghijkl'].map((name) => `tasks/${name}.yml`)),
      [],
      [],
    ],
    [
      'of a role',
      '- include_role: {name: "os_{{ ansible_os_family }}"}\n- include_role: {name: "{{ item }}"}\n  loop: [absent]',
      { 'roles/os_Debian/tasks/main.yml': broken },
      ['main.yml:1'],
      ['site.yml:4'],
    ],
    [
      'in tasks_from',
      '- include_role: {name: r, tasks_from: "{{ ansible_pkg_mgr }}"}',
      each(broken, 'roles/r/tasks/apt.yml', 'roles/r/tasks/main.yml'),
      ['apt.yml:1'],
      ['main.yml:1'],
    ],
    ['and by tags', '- {include_tasks: a.yml, tags: never}', each(broken, 'a.yml'), [], ['a.yml:1']],
    [
      'of a template',
      '- template: {src: "{{ ansible_os_family }}.j2", dest: /x}',
      each(pipe, 'templates/Alpine.j2', 'templates/Darwin.j2'),
      ['Alpine.j2:1'],
      ['Darwin.j2:1'],
    ],
    [
      'of variables',
      '- include_vars: "{{ ansible_os_family }}.yml"\n- debug: {var: v}',
      { 'vars/Debian.yml': `unused: "${pipe}"\nv: "${pipe}"`, 'vars/RedHat.yml': 'v: 1' },
      ['Debian.yml:2'],
      [],
    ],
  ])('%s', async (how, tasks, files, errors, warnings) => {
    const isCertain = ['by the inventory or else a default', 'of variables'].includes(how);
    const inRun = isCertain ? { errors, warnings: [] } : { errors: [], warnings: errors };
    expect(await placesOf(tasks, files, false)).toEqual(inRun);
    expect(await placesOf(tasks, files, true)).toEqual({ errors, warnings });
  });
});

describe('facts decide whether a run is refused', () => {
  const files = { 'Debian.yml': '- ping:\n', 'RedHat.yml': broken, 'templates/Suse.j2': pipe };
  const include = '- include_tasks: "{{ ansible_os_family }}.yml"';
  const firstFound =
    '- {include_tasks: "{{ item }}", with_first_found: ["{{ ansible_os_family }}.yml", Debian.yml]}';
  const template = '- template: {src: "{{ ansible_os_family }}.j2", dest: /x}';

  test.each<[string, readonly string[], readonly string[], readonly string[]]>([
    [include, ['Debian', 'Debian'], [], []],
    [include, ['Debian', 'RedHat'], ['RedHat.yml:1'], []],
    // The second host is unreachable.
    [include, ['Debian'], [], ['RedHat.yml:1']],
    [firstFound, ['Suse', 'Debian'], [], []],
    [firstFound, ['Suse', 'RedHat'], ['RedHat.yml:1'], []],
    [template, ['Debian', 'Debian'], [], []],
    [template, ['Suse', 'Debian'], ['Suse.j2:1'], []],
  ])('%s on %j', async (tasks, families, errors, warnings) => {
    const facts = new Map(families.map((family, index) => [`w${index + 1}`, { ansible_os_family: family }]));
    expect(await placesOf(tasks, files, false, async () => facts)).toEqual({ errors, warnings });
  });

  test.each([
    ['no file has an error', { 'Debian.yml': '- ping:\n' }, include],
    ['the playbook has another error', files, `${include}\n${broken}`],
  ])('no host is asked if %s', async (_why, files, tasks) => {
    const gatherFacts = vi.fn(async () => new Map());
    await placesOf(tasks, files, false, gatherFacts);
    expect(gatherFacts).not.toHaveBeenCalled();
  });
});

test('an error in a variable is reported once, where the variable is defined', async () => {
  const files = {
    'roles/r/defaults/main.yml': `a: 1\nb: "${pipe}"`,
    'roles/r/tasks/main.yml': `- debug: {msg: "{{ b }}{{ d }}"}\n  vars:\n    c: 1\n    d: "${pipe}"`,
  };
  const { errors } = await placesOf('- import_role: {name: r}', files, false);
  expect(errors).toEqual(['main.yml:2', 'main.yml:4']);
});

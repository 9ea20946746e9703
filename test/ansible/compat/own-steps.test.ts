import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { stepsUnderTest } from '../../../src/ansible/kit/step-harness.ts';
import { stepKit } from '../../../src/ansible/kit/step-kit.ts';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { compilePlaybook } from '../../../src/ansible/playbook/compile.ts';
import { customSteps } from '../../../src/ansible/playbook/user-steps.ts';
import { asFleetErrors } from '../../../src/core/errors.ts';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import type { Task } from '../../../src/engine/play.ts';
import { allEntries } from '../../../src/engine/tasks/entries.ts';
import { projectSteps } from '../../../src/k3s/all-steps/project-steps.ts';
import { allSteps } from '../../../src/k3s/all-steps/step-library.ts';
import { readInventory } from '../../../src/k3s/load/read-inventory.ts';
import { emptyFolder, fleet } from '../../cli/run-fleet.ts';
// @ts-expect-error: a step file is JavaScript, with types in a comment.
import { steps } from './own-steps/steps/motd.mjs';

const example = join(import.meta.dirname, 'own-steps');
const isRoot = process.getuid?.() === 0;

describe('a step of a user', () => {
  test.skipIf(!isRoot)('runs with its playbook, changes something once, and shows the same in a plan', () => {
    const cwd = emptyFolder();
    cpSync(example, cwd, { recursive: true });
    const where = [
      'play',
      'site.yml',
      '-i',
      'a,',
      '-e',
      'ansible_connection=local',
      '-e',
      'ansible_become=false',
      '-e',
      `motd_file=${cwd}/motd`,
    ];
    const planned = fleet([...where, '--check', '--diff'], { cwd });
    expect(planned.code).toBe(2);
    expect(planned.out).toContain('+ Managed by a.');
    expect(fleet(where, { cwd }).code).toBe(0);
    expect(readFileSync(join(cwd, 'motd'), 'utf8')).toBe('Managed by a.\n');
    expect(fleet([...where, '--check'], { cwd }).code).toBe(0);
  });

  test.each([
    ["'live'", undefined],
    ["['drain', 'reboot']", undefined],
    ["'none'", "'none'"],
    ['[]', '[]'],
    ["['live', false]", "[ 'live', false ]"],
  ])('declares the nodeEffect %s', async (effect, wrong) => {
    const folder = emptyFolder();
    mkdirSync(join(folder, 'steps'));
    const source = readFileSync(join(example, 'steps', 'motd.mjs'), 'utf8');
    writeFileSync(
      join(folder, 'steps', 'motd.mjs'),
      source.replace('freeForm:', `nodeEffect: ${effect}, freeForm:`),
    );
    const errors = await customSteps(folder, stepKit).then(() => [], asFleetErrors);
    expect(errors.map(({ message, where }) => [message, where?.file])).toEqual(
      wrong === undefined
        ? []
        : [[`step motd has the unknown nodeEffect ${wrong}`, join(folder, 'steps', 'motd.mjs')]],
    );
  });

  test.skipIf(!isRoot)('has its arguments checked before the run', () => {
    const cwd = emptyFolder();
    cpSync(example, cwd, { recursive: true });
    writeFileSync(join(cwd, 'site.yml'), '- hosts: all\n  tasks:\n    - motd: {lines: x}\n');
    const { code, err } = fleet(['play', 'site.yml', '-i', 'a,'], { cwd });
    expect(code).toBe(64);
    expect(err).toContain('Write line instead of lines.');
    expect(err).toContain('site.yml:3:14');
  });

  test('warns of an argument whose description begins with "Ignored"', () => {
    const cwd = emptyFolder();
    mkdirSync(join(cwd, 'steps'));
    const source = readFileSync(join(example, 'steps', 'motd.mjs'), 'utf8');
    writeFileSync(join(cwd, 'steps', 'motd.mjs'), source.replace('The line.', 'Ignored for now.'));
    writeFileSync(join(cwd, 'site.yml'), '- hosts: all\n  tasks:\n    - motd: {line: a}\n');
    const { out, err } = fleet(['play', 'site.yml', '-i', 'a,', '--syntax-check'], { cwd });
    expect(out + err).toMatch(/ARGUMENT_IGNORED.*'line'/);
  });

  test('is explained by fleet doc where its file is', () => {
    const cwd = emptyFolder();
    cpSync(example, cwd, { recursive: true });
    const { code, out } = fleet(['doc', 'motd'], { cwd });
    expect(code).toBe(0);
    expect(out).toContain('motd: The message of the day ends with one line.');
    expect(out).toMatch(/line \(text; required\)\n {6}The line\./);
    expect(fleet(['doc'], { cwd }).out).toMatch(/^motd +The message of the day/m);
    expect(fleet(['doc', 'motd']).err).toContain('there is no step "motd"');
  });

  test.skipIf(!isRoot)('is done by fleet run', () => {
    const cwd = emptyFolder();
    cpSync(example, cwd, { recursive: true });
    const local = ['-i', 'a,', '-e', 'ansible_connection=local', '-e', 'ansible_become=false'];
    const run = (text: string) => fleet(['run', ...local, '-m', 'motd', '-a', text], { cwd });
    expect(run(`line=hello file=${cwd}/said`)).toMatchObject({ code: 0 });
    expect(readFileSync(join(cwd, 'said'), 'utf8')).toBe('hello\n');
    expect(run('line=hello fil=x')).toMatchObject({
      code: 64,
      err: expect.stringContaining('Write file instead of fil.'),
    });
  });

  test.skipIf(!isRoot)('gets passwords and long numbers as text, as they stand in the inventory', () => {
    const cwd = emptyFolder();
    mkdirSync(join(cwd, 'steps'));
    writeFileSync(
      join(cwd, 'steps/tell.mjs'),
      `export const steps = ({ defineStep, args, anything, unchanged }) => [defineStep({
  name: 'tell', summary: 's', args: args({ given: anything('Any.') }), examples: ['- tell: {given: 1}'],
  look: () => ({}),
  plan(_seen, { given }, host) {
    const known = host.fleet.hosts.get('a').vars.get('db');
    const isSame = [given.password, host.vars.get('db').password, known.password].every((one) => one === 'correct horse');
    return unchanged(\`same: \${isSame}, \${JSON.stringify([given.serial, host.vars.get('db').serial])}\`);
  },
})];
`,
    );
    writeFileSync(
      join(cwd, 'site.yml'),
      '- hosts: all\n  vars: {db: {password: correct horse, serial: 12345678901234567890}}\n  tasks:\n    - tell: {given: "{{ db }}"}\n',
    );
    writeFileSync(
      join(cwd, 'hosts.yml'),
      'all: {hosts: {a: {ansible_connection: local, db: {password: correct horse}}}}\n',
    );
    const { code, out, err } = fleet(['play', 'site.yml', '-i', 'hosts.yml', '-v'], { cwd });
    expect(out + err).toContain('same: true, ["12345678901234567890","12345678901234567890"]');
    expect(code).toBe(0);
  });

  test('can be tested without a host', () => {
    const motd = stepsUnderTest(steps).motd;
    if (motd === undefined) throw new Error('no step');
    expect(motd.questions({ line: 'x' }).motd?.key).toBe('content:/etc/motd');
    expect(motd.plan('x', { motd: { text: 'hello\nx\n' } })).toMatchObject({ verdict: 'unchanged' });
    expect(motd.plan('x', { motd: { text: 'hello\n' } })).toMatchObject({
      verdict: 'change',
      diff: [{ after: 'hello\nx\n' }],
    });
    motd.settles('x', { motd: { text: 'hello\n' } });
    expect(() => motd.plan({ lin: 'x' }, {})).toThrow('no argument lin');
  });

  test('in the docs is the same as this one', () => {
    const docs = readFileSync(join(import.meta.dirname, '../../../docs/custom-steps.md'), 'utf8');
    expect(docs).toContain(readFileSync(join(example, 'steps/motd.mjs'), 'utf8'));
  });
});

describe('a custom step with the name of a built-in step', () => {
  /** The tasks of a playbook, beside which every built-in step has a custom namesake. */
  async function tasksOf(playbook: string): Promise<readonly Task[]> {
    const folder = emptyFolder();
    mkdirSync(join(folder, 'steps'));
    writeFileSync(
      join(folder, 'steps', 'all.mjs'),
      `export const steps = ({ args, optional, text }) => ${JSON.stringify(namesakes)}.map((name) =>
  ({ name, summary: 'custom', args: args({ own: optional(text('Any.')) }), examples: ['x'], look: () => ({}), plan: () => ({}) }));
`,
    );
    symlinkSync(dirname(bundledPlaybook('site')), join(folder, 'linked'));
    writeFileSync(join(folder, 'site.yml'), playbook);
    writeFileSync(join(folder, 'hosts'), '[server]\ns1 k3s_version=stable\n[agent]\na1\n');
    const fleet = await readInventory({ sources: [join(folder, 'hosts')], redactor: new Redactor() });
    const plays = await compilePlaybook(join(folder, 'site.yml'), {
      fleet,
      steps: await projectSteps(folder),
    });
    return plays.flatMap(({ tasks }) => allEntries(tasks)).filter((entry) => entry.kind === 'task');
  }
  const namesakes = [...allSteps.map(({ name }) => name), 'include_vars'].filter((name) => name !== 'meta');
  const isCustom = ({ step }: Task): boolean => step.summary === 'custom';

  test("wins in the user's playbook, except over ansible.builtin and the gathering of facts", async () => {
    const tasks = await tasksOf(`- hosts: all
  gather_facts: true
  module_defaults: { copy: { own: default } }
  tasks:
    - { name: short, copy: }
    - { name: legacy, ansible.legacy.copy: }
    - { name: builtin, ansible.builtin.copy: { content: a, dest: /a } }
    - { name: vars, ansible.builtin.include_vars: { dir: . } }
    - { name: k3s, k3s_config: }
`);
    expect(
      tasks.filter(({ isImplicit }) => !isImplicit).map((task) => [task.name, isCustom(task), task.args]),
    ).toEqual([
      ['Gather facts', false, {}],
      ['short', true, { own: 'default' }],
      ['legacy', true, { own: 'default' }],
      ['builtin', false, { content: 'a', dest: '/a' }],
      ['vars', false, { dir: '.' }],
      ['k3s', true, {}],
    ]);
  });

  test.each([bundledPlaybook('site'), 'linked/site.yml'])('is not used by the import of %s', async (path) => {
    const tasks = await tasksOf(
      `- import_playbook: ${path}\n- { hosts: all, tasks: [{ name: mine, k3s_config: }] }\n`,
    );
    expect(tasks.length).toBeGreaterThan(50);
    expect(tasks.filter(isCustom).map(({ name }) => name)).toEqual(['mine']);
  });
});

describe('a file of steps that is wrong is refused with its line:', () => {
  const good = "args: args({}), summary: 's', examples: ['- x:'], look: () => ({}), plan: () => ({})";
  const cases: readonly (readonly [string, string, string])[] = [
    ['no steps', 'export const step = 1;\n', "1:1 the file exports no function 'steps'"],
    ['no list', '\nexport const steps = () => 1;\n', "2:14 'steps' must return a list"],
    ['a syntax error', 'export const steps = () => [\n', 'the file cannot be loaded'],
    ['an error while loading', '\n\nnull.x;\n', '3:6 the file cannot be loaded'],
    [
      'no name',
      `export const steps = ({ defineStep, args }) => [\n  defineStep({ ${good} }),\n];\n`,
      'a step has no name',
    ],
    [
      'no plan',
      "export const steps = ({ args }) => [\n  { name: 'x', summary: 's', args: args({}), examples: ['x'], look: () => ({}) },\n];\n",
      '2:5 step x has no function plan',
    ],
    [
      'an argument without a description',
      `export const steps = () => [\n  { ${good.replace('args({})', "{ type: 'object', properties: { a: {} } }")}, name: 'x' },\n];\n`,
      'step x does not describe its argument a',
    ],
  ];
  test.each(cases)('%s', async (_, text, said) => {
    const folder = emptyFolder();
    mkdirSync(join(folder, 'steps'));
    writeFileSync(join(folder, 'steps', 'x.mjs'), text);
    const errors = await customSteps(folder, stepKit).then(
      () => [],
      (error: unknown) => asFleetErrors(error),
    );
    expect(
      errors.map(({ where, message }) => `${where?.line}:${where?.column} ${message}`).join('\n'),
    ).toContain(said);
  });

  test.each([[['include_tasks']], [['x', 'x']]])('the names %j', async (names) => {
    const folder = emptyFolder();
    mkdirSync(join(folder, 'steps'));
    writeFileSync(
      join(folder, 'steps', 'x.mjs'),
      `export const steps = ({ args }) => ${JSON.stringify(names)}.map((name) => ({ name, ${good} }));\n`,
    );
    await expect(projectSteps(folder)).rejects.toThrow(`there is already a step called ${names[0]}`);
  });
});

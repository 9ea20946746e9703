import { describe, expect, test } from 'vitest';
import type { Problem } from '../../../src/core/errors.ts';
import { allSteps, stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { type ProjectFiles, problemsOf } from './project.ts';

const steps = { allSteps, stepNamed };
const play = (task: string, keywords = ''): string =>
  `- hosts: all\n  ${keywords}\n  tasks:\n    - ${task}\n`;
const shows = (expression: string): string => `debug: {msg: "{{ ${expression} }}"}`;
const renders = (src: string): string => `template: {src: "${src}", dest: /x}`;
const pipe = "{{ lookup('pipe', 'id') }}";

describe('what fleet does not have is refused when the playbook is loaded', () => {
  test.each([
    ["lookup('pipe', 'id', errors='ignore')", "lookup('pipe') is not supported"],
    ["q('community.general.dig', 'x')", "lookup('dig') is not supported"],
    ["lookup('file', 'x', encoding='y')", "the lookup 'file' has no argument 'encoding'"],
    ['lipsum()', "there is no function 'lipsum'"],
    ['x.translate(y)', "there is no method 'translate'"],
    ["x | map('nope')", "there is no filter 'nope'"],
    ["x | selectattr('a', 'nope')", "there is no test 'nope'"],
    ["x | map('upper', 1)", "the filter 'upper' takes no positional arguments"],
    ["x | to_yaml(default_style='|')", "the filter 'to_yaml' has no argument 'default_style'"],
    ["x | b64encode('koi8-r')", 'the encoding "koi8-r" is not supported'],
  ])('%s', async (expression, message) => {
    expect(await problemsOf(play(shows(expression)), { steps })).toEqual([expect.stringContaining(message)]);
  });

  const places: Readonly<Record<string, ProjectFiles>> = {
    'a template file': { 'site.yml': play(renders('a.j2')), 'templates/a.j2': pipe },
    'a template file of a loop': {
      'site.yml': play(`{${renders('{{ item }}.j2')}, loop: [a]}`),
      'templates/a.j2': pipe,
    },
    'a file that a template includes': {
      'site.yml': play(renders('a.j2')),
      'templates/a.j2': "{% include 'b.j2' %}",
      'templates/b.j2': pipe,
    },
    'a file of the lookup': { 'site.yml': play(shows("lookup('template', 'a.j2')")), 'templates/a.j2': pipe },
    'a keyword': { 'site.yml': play(`{ping: , become_user: "${pipe}"}`) },
    'an assertion': { 'site.yml': play(`assert: {that: ["lookup('pipe', 'id')"]}`) },
    'a file of variables': {
      'site.yml': play(shows('v'), 'vars_files: [v.yml]'),
      'v.yml': `v: "{{ w }}"\nw: "${pipe}"`,
    },
    include_vars: { 'site.yml': play(`include_vars: v.yml\n    - ${shows('v')}`), 'v.yml': `v: "${pipe}"` },
    'a default of an included role, read by its template': {
      'site.yml': play('include_role: {name: r}'),
      'roles/r/tasks/main.yml': `- ${renders('a.j2')}`,
      'roles/r/templates/a.j2': '{{ v }}',
      'roles/r/defaults/main.yml': `v: "${pipe}"`,
    },
    'an include whose name a loop gives': {
      'site.yml': play('{include_tasks: "{{ item }}.yml", loop: [a, missing]}'),
      'a.yml': `- debug: {msg: "${pipe}"}`,
    },
  };
  test.each(Object.entries(places))('in %s', async (_place, files) => {
    expect(await problemsOf(files, { steps })).toEqual([
      expect.stringContaining("lookup('pipe') is not supported"),
    ]);
  });

  test('a prompt that hashes its answer', async () => {
    const prompt = 'vars_prompt: [{name: pw, default: x, encrypt: sha512_crypt}]';
    expect(await problemsOf(play('ping:', prompt))).toEqual([
      expect.stringContaining("'encrypt' is not supported"),
    ]);
  });

  test('a statement, with its line in the template file', async () => {
    const files = { 'site.yml': play(renders('a.j2')), 'templates/a.j2': "one\n{% extends 'b.j2' %}" };
    expect(await problemsOf(files, { steps })).toEqual([
      expect.stringMatching(/^PLAYBOOK_TEMPLATE 2:1 .*extends/),
    ]);
  });

  test('but not a default that is overridden or never read, nor a macro of another file', async () => {
    const files = {
      'site.yml': play('include_role: {name: r}', 'vars: {v: 1}'),
      'roles/r/tasks/main.yml': `- ${renders('a.j2')}`,
      'roles/r/templates/a.j2':
        "{% import 'b.j2' as b %}{% macro own() %}{% endmacro %}{{ v }}{{ b.other() }}{% include 'c.j2' %}",
      'roles/r/templates/b.j2': '{% macro other() %}{% endmacro %}',
      'roles/r/templates/c.j2': '{{ own() }}{{ b.other() }}',
      'roles/r/defaults/main.yml': `v: "${pipe}"\nunused: "${pipe}"`,
    };
    expect(await problemsOf(files, { steps })).toEqual([]);
  });
});

describe('a warning names', () => {
  test.each([
    ['setup: {gather_timeout: 5}', 'ARGUMENT_IGNORED', 'gather_timeout'],
    ['{ping: , connection: docker}', 'PLAYBOOK_KEY_WITHOUT_EFFECT', 'connection: docker'],
    ['{ping: , module_defaults: {group/k8s: {a: 1}}}', 'PLAYBOOK_KEY_WITHOUT_EFFECT', 'group/k8s'],
    ['{include_tasks: empty.yml, register: r}', 'PLAYBOOK_KEY_WITHOUT_EFFECT', 'register'],
    ['local_action: command x\n    - include_vars: made.yml', 'PLAYBOOK_FILE_MISSING', 'made.yml'],
  ])('%s', async (task, code, words) => {
    const warnings: Problem[] = [];
    const onWarning = (warning: Problem): void => void warnings.push(warning);
    expect(await problemsOf({ 'site.yml': play(task), 'empty.yml': '' }, { steps, onWarning })).toEqual([]);
    expect(warnings).toMatchObject([{ code, message: expect.stringContaining(words) }]);
  });
});

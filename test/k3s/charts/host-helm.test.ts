import { describe, expect, test } from 'vitest';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { raw, sh } from '../../../src/core/shell.ts';
import { dangersOf } from '../../../src/engine/approval/detect-dangers.ts';
import type { Fact } from '../../../src/engine/fact.ts';
import { type ValueType, withSetValues } from '../../../src/k3s/charts/host-helm/set-values.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { answer, outcomeOf, planFor, scriptsOf, step } from '../../ansible/steps/answered.ts';
import { hostView, runIn, shells } from '../../ansible/steps/here.ts';

const task = { name: 'web', namespace: 'shop', chart_ref: 'repo/web' };
const listOf = (status: string): string =>
  JSON.stringify([{ name: 'web', status, chart: 'web-1.0.0', app_version: '' }]);

function installed(values: object | null = null, status = 'deployed', offered = 'version: 1.0.0'): Answer {
  return answer(
    `release ${listOf(status)}\nvalues ${JSON.stringify(values)}\nchart name: web\nchart ${offered}\n`,
  );
}

describe('helm', () => {
  const missing = answer('release []\n');
  const reuse = { reset_values: false, reuse_values: true };

  test.each<[object, Answer, string, string]>([
    [{}, missing, 'change', 'the release web is not installed'],
    [{}, installed(), 'unchanged', 'web is deployed with web-1.0.0'],
    [{}, installed(null, 'failed'), 'change', 'the release web is failed'],
    [{}, installed(null, 'deployed', 'version: 1.1.0'), 'change', 'the chart is web-1.0.0, not web-1.1.0'],
    [{ force: true }, installed(), 'change', 'force is true'],
    [{ values: { a: { c: 1, b: null } } }, installed({ a: { b: null, c: 1 } }), 'unchanged', 'web is'],
    [{ values: { a: new Secret('hunter2') } }, installed({ a: 'hunter2' }), 'unchanged', 'web is'],
    [{ values: { a: '1' } }, installed({ a: 1, b: 2 }), 'change', 'the values differ in a and b'],
    [{ values: { a: 1, c: null }, ...reuse }, installed({ a: 1, b: 2 }), 'unchanged', 'web is'],
    [{ values: { a: 1 }, reuse_values: true }, installed({ a: 1, b: 2 }), 'change', 'differ in b'],
    [{ set_values: [{ value: 'a.b=1' }] }, installed({ a: { b: 1 } }), 'unchanged', 'web is'],
    [
      { set_values: [{ value: 'hunter2' }] },
      installed(),
      'refuse',
      'item 1 of set_values is not a valid raw assignment',
    ],
    [{ values_files: 'https://example.org/v.yaml' }, installed(), 'change', 'cannot be compared'],
    [{ state: 'absent' }, installed(null, 'uninstalled'), 'unchanged', 'is not installed'],
    [{ timeout: 'soon' }, missing, 'refuse', 'the timeout soon is not a duration'],
    [{ chart_ref: null }, missing, 'refuse', 'chart_ref is missing'],
    [{}, answer('', 127), 'refuse', 'Helm is not installed'],
    [{}, answer('', 1, 'WARNING: x\nError: unreachable\n'), 'refuse', 'helm failed: unreachable'],
  ])('%j, case %#', (args, given, verdict, because) => {
    expect(planFor('helm', { ...task, ...args }, given)).toMatchObject({
      verdict,
      because: expect.stringContaining(because),
    });
  });

  test('files and values are merged in depth', () => {
    const args = { ...task, values_files: ['/v.yaml'], values: { a: { c: 2 } } };
    const files = { 'file /v.yaml': { followed: {} }, 'content /v.yaml': { text: 'a: {b: yes, c: 1}\r\n' } };
    expect(planFor('helm', args, installed({ a: { b: true, c: 2 } }), files).verdict).toBe('unchanged');
    expect(outcomeOf(planFor('helm', args, missing, { ...files, 'file /v.yaml': {} }))).toContain(
      'not on the host',
    );
  });

  test('uninstalling is a danger, and updating the repositories no change', () => {
    const plan = planFor('helm', { ...task, state: 'absent' }, installed());
    expect(plan.verdict === 'change' && dangersOf(plan)).toEqual([
      {
        kind: 'removes',
        subject: { type: 'helm-release', values: ['web', task.namespace] },
        what: 'uninstall the release web',
      },
    ]);
    expect(planFor('helm', { ...task, update_repo_cache: true }, installed())).toMatchObject({
      changesNothing: true,
    });
  });

  test.each(Object.keys(shells))('values reach Helm only through its standard input, in %s', (shell) => {
    const args = {
      ...task,
      values: { a: "it's" },
      set_values: [{ value: new Secret('b=hunter2') }],
      wait_timeout: 360,
    };
    const helm = 'helm() { case $1 in upgrade) echo "$*"; cat ;; esac; }';
    const { stdout } = runIn(shell, raw(`${helm}\n${scriptsOf(planFor('helm', args, missing))}`));
    expect(stdout).toMatch(
      /^upgrade --install --reset-values --namespace shop --timeout \d+s --values - -- web repo\/web\n\{"a":"it's","b":"hunter2"\}/,
    );
  });

  /** The lines that a Helm which prints `report` to stderr gives for the query of a task. */
  function callsOf(args: object, report: string, environment: Record<string, string> = {}): string {
    const view = { ...hostView(), environment: () => environment };
    const { state } = step('helm').look(readArguments(step('helm'), { ...task, ...args }), view);
    const helm = sh`exec 3>&2; helm() { ${raw(report)} >&3; [ "$1" != list ] || echo ${listOf('deployed')}; }`;
    return runIn('dash', sh`${helm}\n${(state as { fact: Fact<unknown> }).fact.sh}`).stderr;
  }

  test.each<[object, string]>([
    [{ chart_version: 'v1.0.0' }, 'list get '],
    [{ chart_version: '^1.0.0' }, 'list get show '],
    [{ update_repo_cache: true }, 'list get repo show '],
  ])('the query for %j runs: %s', (args, calls) => {
    expect(callsOf(args, 'printf "%s " "$1"')).toBe(calls);
  });

  test.each<[object, Record<string, string>, string]>([
    [{}, { KUBECONFIG: '/dev/null' }, '/dev/null'],
    [{}, { KUBECONFIG: '/x', K8S_AUTH_KUBECONFIG: '/dev/null' }, '/dev/null'],
    [{ kubeconfig: '/nonexistent' }, { KUBECONFIG: '/dev/null' }, 'the kubeconfig /nonexistent is missing'],
    [{ kubeconfig: { kind: 'Config' } }, {}, '{"kind":"Config"}'],
  ])('the kubeconfig for %j and %j', (args, environment, text) => {
    expect(callsOf(args, '{ echo "$KUBECONFIG"; cat "$KUBECONFIG"; }', environment)).toContain(text);
  });
});

// The results are those of `helm template` 3.19 with a template that prints the values.
test.each<[string, ValueType, object | undefined]>([
  ['a=1,b=true,c=null,d=01,e=1.5,f=', 'raw', { a: 1, b: true, c: null, d: '01', e: '1.5', f: '' }],
  ['a={1,x},b[1].c=d=e', 'raw', { a: [1, 'x'], b: [null, { c: 'd=e' }] }],
  [String.raw`'a\.b=c\, d'`, 'raw', { 'a.b': 'c, d' }],
  ['a=1,b={2}', 'string', { a: '1', b: ['2'] }],
  ['a.b={"c":[1]}', 'json', { a: { b: { c: [1] } } }],
  ['a=b,c', 'raw', undefined],
  ['a={', 'json', undefined],
])('set_values: %s as %s', (text, type, values) => {
  expect(withSetValues({}, text, type)).toEqual(values);
});

describe('helm_repository', () => {
  const has = answer('[{"name":"r","url":"https://example.org/"}]');
  const none = answer('', 1, 'Error: no repositories to show');

  test.each<[object, Answer, string]>([
    [{}, none, 'add the Helm repository r'],
    [{}, has, 'unchanged'],
    [{ url: 'https://example.net' }, has, 'refuse: the repository r has another URL'],
    [{ force_update: true }, has, 'add the Helm repository r'],
    [{ state: 'absent' }, has, 'remove the Helm repository r'],
    [{ username: 'ann' }, none, 'refuse: repo_username and repo_password belong together'],
  ])('%j', (args, given, outcome) => {
    expect(
      outcomeOf(planFor('helm_repository', { name: 'r', url: 'https://example.org', ...args }, given)),
    ).toContain(outcome);
  });

  test('the password goes through standard input', () => {
    const plan = planFor(
      'helm_repository',
      { name: 'r', url: 'u', username: 'ann', password: 'hunter2' },
      none,
    );
    expect(runIn('dash', raw(`helm() { echo "$*"; cat; }\n${scriptsOf(plan)}`)).stdout).toBe(
      'repo add --username ann --password-stdin -- r u\nhunter2',
    );
  });
});

test.each<[object, string]>([
  [{ plugin_path: 'https://example.org/helm-diff.git' }, 'unchanged: the plugin diff is installed'],
  [{ plugin_path: '/srv/env/' }, 'install the Helm plugin env'],
  [{ plugin_name: 'diff', state: 'absent' }, 'uninstall the Helm plugin diff'],
  [{ plugin_name: 'NAME', state: 'latest' }, 'unchanged: the plugin NAME is not installed'],
])('helm_plugin: %j', (args, outcome) => {
  expect(outcomeOf(planFor('helm_plugin', args, answer('NAME\tVERSION\ndiff\t3.9\n')))).toBe(outcome);
});

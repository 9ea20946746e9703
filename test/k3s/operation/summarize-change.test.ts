import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { isDict } from '../../../src/core/dict.ts';
import { pastTense } from '../../../src/core/past-tense.ts';
import { sh } from '../../../src/core/shell.ts';
import type { Action } from '../../../src/engine/action.ts';
import type { ChangeSummary } from '../../../src/engine/change-summary.ts';
import type { Task } from '../../../src/engine/play.ts';
import { type AnyChange, change } from '../../../src/engine/step.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { summarizeChange } from '../../../src/k3s/operation/summarize-change.ts';

const site = bundledPlaybook('site');
const run = (what: string): Action => ({ kind: 'run', what, script: sh`true` });

function summaryOf(step: string, args: unknown, made?: AnyChange, file = site): ChangeSummary | undefined {
  const task = { step: stepNamed(step), where: { file } } as Task;
  return summarizeChange({ task, args, change: made });
}

function stepsIn(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap(stepsIn);
  if (!isDict(value)) return [];
  const nested = ['steps', 'block', 'rescue', 'always'].flatMap((key) => stepsIn(value[key]));
  return [...Object.keys(value).filter((key) => stepNamed(key) !== undefined), ...nested];
}

describe('the summary of a change', () => {
  test('exists for every step of the bundled playbooks that can change something', () => {
    const folder = dirname(site);
    const used = readdirSync(folder).flatMap((file) =>
      stepsIn(parse(readFileSync(join(folder, file), 'utf8'))),
    );
    const onlyReport = ['k3s_failed', 'k3s_leftovers'];
    const changing = [...new Set(used)].filter(
      (name) => stepNamed(name)?.readsOnly !== true && !onlyReport.includes(name),
    );
    expect(changing).toContain('k3s_restore_reset');
    expect(changing.filter((name) => summaryOf(name, undefined) === undefined)).toEqual([]);
  });

  const binary = (before: string | undefined, after: string): AnyChange =>
    change('', [run('replace it')], { diff: [{ subject: '/usr/local/bin/k3s', before, after }] });
  const removal = change('', [run('remove it')], { diff: [{ subject: 'x', before: 'a', after: undefined }] });
  const context = {
    subject: '/home/me/.kube/config',
    before: undefined,
    after: 'context shop at https://a:6443\n',
  };

  test.each<[string, object, AnyChange | undefined, string]>([
    ['sysctl', { name: 'net.ipv4.ip_forward' }, undefined, 'enabled IP forwarding'],
    ['k3s_binary', {}, binary(undefined, 'v1.34.1+k3s1'), 'installed k3s v1.34.1+k3s1'],
    [
      'k3s_binary',
      {},
      binary('v1.34.9+k3s1', 'v1.34.10+k3s1'),
      'upgraded k3s from v1.34.9+k3s1 to v1.34.10+k3s1',
    ],
    [
      'k3s_binary',
      {},
      binary('v1.34.10+k3s1', 'v1.34.9+k3s1'),
      'downgraded k3s from v1.34.10+k3s1 to v1.34.9+k3s1',
    ],
    [
      'k3s_stage',
      {},
      change('v1.34.1-rc2+k3s1 is not there', [run('make it')]),
      'downloaded k3s v1.34.1-rc2+k3s1',
    ],
    ['k3s_service', {}, change('', [run('restart k3s-agent')]), 'restarted k3s'],
    ['k3s_service', {}, change('', [run('enable k3s at boot'), run('start k3s')]), 'started k3s'],
    ['k3s_service', {}, change('', [run('enable k3s at boot')]), 'enabled k3s at boot'],
    ['k3s_running', { state: 'stopped' }, undefined, 'stopped k3s'],
    ['k3s_registries', {}, removal, 'removed registries.yaml'],
    ['k3s_time_zone', { name: 'Europe/Oslo' }, undefined, 'set the time zone to Europe/Oslo'],
    [
      'k3s_cgroups',
      {},
      change('', [run('edit'), { kind: 'reboot' } as Action]),
      'enabled memory cgroups and rebooted',
    ],
    [
      'k3s_kubeconfig',
      {},
      change('', [run('save')], { diff: [context] }),
      'wrote the context shop to /home/me/.kube/config',
    ],
    [
      'k3s_helm_charts',
      {},
      change('', [run('x')], { does: ['install a', 'uninstall b'] }),
      'installed a and uninstalled b',
    ],
  ])('of %s with %j', (step, args, made, past) => {
    expect(summaryOf(step, args, made)?.past).toBe(past);
  });

  test("is absent for a user's task, which keeps its name", () => {
    expect(summaryOf('sysctl', { name: 'vm.swappiness' }, undefined, '/home/me/tune.yml')).toBeUndefined();
  });

  test.each([
    ['apply it', 'applied it'],
    ['verify it', 'verified it'],
    ['roll back', 'rolled back'],
    ['begin it', 'began it'],
  ])('has a past tense: %s', (phrase, past) => {
    expect(pastTense(phrase)).toBe(past);
  });
});

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { bundledPlaybook } from '../../../src/ansible/playbook/bundled.ts';
import { isDict } from '../../../src/core/dict.ts';
import { sh } from '../../../src/core/shell.ts';
import type { Action } from '../../../src/engine/action.ts';
import type { ChangeSummary } from '../../../src/engine/change-summary.ts';
import { hostless } from '../../../src/engine/phrase.ts';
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

  test.each<[string, unknown, AnyChange | undefined, string, string]>([
    ['reboot', {}, undefined, 'reboot', 'rebooted'],
    ['file', { path: '/a', state: 'absent' }, undefined, 'remove /a', 'removed /a'],
    [
      'k3s_time_zone',
      { name: 'Europe/Oslo' },
      undefined,
      'set the time zone to Europe/Oslo',
      'set the time zone to Europe/Oslo',
    ],
    ['k3s_time_zone', undefined, undefined, 'set the time zone', 'set the time zone'],
    ['swap', {}, change('', [run('x')]), 'disable swap', 'disabled swap'],
    [
      'swap',
      {},
      change('', [run('x')], { does: ['stop a', 'remove b'] }),
      'stop a and remove b',
      'stopped a and removed b',
    ],
  ])('of %s with %j', (step, args, made, imperative, past) => {
    expect(summaryOf(step, args, made)).toEqual({ imperative, past });
  });

  test('keeps the marks of the step if the change has its own words', () => {
    const task = { step: { name: 'k3s_example', k3s: {}, does: hostless('update the charts') } } as Task;
    expect(
      summarizeChange({ task, args: {}, change: change('', [run('x')], { does: ['install a'] }) }),
    ).toEqual({
      imperative: 'install a',
      past: 'installed a',
      hostless: true,
    });
  });

  test("is absent for a user's task, which keeps its name", () => {
    expect(summaryOf('sysctl', { name: 'vm.swappiness' }, undefined, '/home/me/tune.yml')).toBeUndefined();
  });
});

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { rebootStep } from '../../../src/ansible/steps/reboot.ts';
import { hostView, runIn, shells } from './here.ts';

function runTestCommand(shell: string, written: unknown) {
  const plan = rebootStep.plan({}, readArguments(rebootStep, written), hostView());
  const last = plan.verdict === 'change' ? plan.actions.at(-1) : undefined;
  if (last?.kind !== 'run') throw new Error('the plan has no test');
  return runIn(shell, last.script);
}

test.each(Object.keys(shells))('test_command is repeated until it succeeds, in %s', (shell) => {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-reboot-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const test_command = `cd '${folder}'; [ -e tried ] || { : > tried; exit 1; }`;
  expect(runTestCommand(shell, { test_command }).code).toBe(0);
});

test('after reboot_timeout the task fails with the last output of test_command', () => {
  const answer = runTestCommand('dash', { test_command: 'echo refused; exit 7', reboot_timeout: 1 });
  expect(answer).toMatchObject({ code: 7, stderr: 'refused\n' });
});

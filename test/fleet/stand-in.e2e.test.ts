// @module-tag variant: further cases of test/up/up.e2e.test.ts
import path from 'node:path';
import { expect, test } from 'vitest';
import { fleetTestDirectory, runCommand } from './docker.ts';
import { provideProgram } from './machine.ts';

test('the stand-in for k3s passes its own Go tests, and none of them is skipped', async () => {
  await provideProgram('go', 'golang-go', 'the k3s stand-in is written in Go');
  await provideProgram('kubectl', 'kubernetes-client', "the stand-in's tests use the real kubectl");
  const { code, stdout, stderr } = await runCommand(
    'go',
    ['test', '-count=1', '-vet=off', '-trimpath', '-v', './...'],
    {
      cwd: path.join(fleetTestDirectory, 'k3s'),
      env: { ...process.env, CGO_ENABLED: '0', GOPROXY: 'off' },
    },
  );
  expect(code, `${stdout}${stderr}`).toBe(0);
  expect(stdout).toContain('--- PASS');
  expect(stdout).not.toContain('--- SKIP');
});

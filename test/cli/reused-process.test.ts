import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { shop } from '../gitops/since/repository.ts';
import { runInReusedProcess } from './reused-process.ts';
import { emptyFolder, fleet } from './run-fleet.ts';

const env = { PATH: process.env.PATH, NO_COLOR: '1' };

test('commands have the output and exit code of a new process, and see edited files', async () => {
  const cwd = emptyFolder();
  const codes = [];
  for (const inventory of [shop('one', 1), shop('two', 1, '    api_port: many\n'), shop('three', 1)]) {
    writeFileSync(join(cwd, 'inventory.yml'), inventory);
    const { code, stdout, stderr } = await runInReusedProcess(['validate'], { cwd, env });
    expect({ code, out: stdout, err: stderr }).toEqual(fleet(['validate'], { cwd }));
    codes.push(code);
  }
  expect(codes).toEqual([0, 64, 0]);
});

/** A project whose inventory is a program that names its only host after the process that started it. */
function project() {
  const cwd = emptyFolder();
  writeFileSync(
    join(cwd, 'hosts.sh'),
    `#!/bin/sh\necho '{"web": ["pid'$PPID'"], "_meta": {"hostvars": {}}}'\n`,
    { mode: 0o755 },
  );
  const pid = async (more = {}) => {
    const { stdout } = await runInReusedProcess(['inventory', '-i', 'hosts.sh'], {
      cwd,
      env: { ...env, ...more },
    });
    expect(stdout).toMatch(/pid\d+/);
    return /pid\d+/.exec(stdout)?.[0];
  };
  return { cwd, pid };
}

test('a process is reused, but not by two commands at once, nor with another environment or directory', async () => {
  const { pid } = project();
  const first = await pid();
  const [second, concurrent] = await Promise.all([pid(), pid()]);
  expect(second).toBe(first);
  expect(new Set([first, concurrent, await pid({ A: 'b' }), await project().pid({ A: 'b' })]).size).toBe(4);
});

test('a command that leaves a timer behind ends its process', async () => {
  const { cwd, pid } = project();
  const before = await pid();
  mkdirSync(join(cwd, 'steps'));
  writeFileSync(join(cwd, 'steps', 'ticks.mjs'), 'setInterval(() => {}, 1000);\n');
  const { code, stderr } = await runInReusedProcess(['doc', 'ticks'], { cwd, env });
  expect({ code, err: stderr }).toEqual({ code: 64, err: fleet(['doc', 'ticks'], { cwd }).err });
  expect(await pid()).not.toBe(before);
});

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ansibleDirectory, installAnsible } from './oracle/install-ansible.ts';
import type { AnsibleVersion } from './oracle/outcome.ts';

/** Whether the tests run Ansible too: `npm run test:ansible` asks for that, because its runs take minutes. */
export const playsAlong = process.env.FLEET_TEST_ANSIBLE === '1';

/** Runs a Python program that imports a version of ansible-core, with JSON on its stdin, and returns its stdout. */
export async function askAnsible(version: AnsibleVersion, program: URL, input: unknown): Promise<string> {
  await installAnsible(version);
  const run = spawnSync('/usr/bin/python3', [fileURLToPath(program)], {
    input: JSON.stringify(input),
    env: { ...process.env, PYTHONPATH: join(ansibleDirectory, version) },
    encoding: 'utf8',
    maxBuffer: 256 * 1024 * 1024,
  });
  if (run.status !== 0) throw new Error(`ansible-core ${version} gave no answer: ${run.stderr}`);
  return run.stdout;
}

import { spawn } from 'node:child_process';
import { kept } from '../../../../src/core/once-per.ts';
import { LineProcess } from '../line-process.ts';
import type { Report, Runner } from '../outcome.ts';
import { mounted, playbookPath } from './paths.ts';

/** One process for all playbooks of a runner: Ansible takes a second to start. */
const processes = new Map<Runner, LineProcess>();

/** What a login by SSH gives root. */
const env: NodeJS.ProcessEnv = {
  HOME: '/root',
  USER: 'root',
  LOGNAME: 'root',
  SHELL: '/bin/bash',
  LANG: 'C.UTF-8',
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
};

export async function runAnsible(runner: Runner): Promise<Report> {
  const python = kept(processes, runner, () => {
    const [version, variant] = runner.split('-');
    const args = [
      `${mounted.harness}/run_ansible.py`,
      `${mounted.ansible}/${version}`,
      ...(variant === undefined ? [] : [`--${variant}`]),
    ];
    // Ansible reads the ansible.cfg of its working directory.
    return new LineProcess(spawn('/usr/bin/python3', args, { env, cwd: mounted.harness }));
  });
  return JSON.parse(await python.request(playbookPath)) as Report;
}

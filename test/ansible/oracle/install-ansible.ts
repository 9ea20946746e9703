import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { fleetTestDirectory, repositoryRoot, runCommand } from '../../fleet/docker.ts';
import { exclusively } from '../../fleet/machine.ts';
import { type AnsibleVersion, ansibleVersions } from './outcome.ts';

/** Has a directory of Python packages for each installed version. */
export const ansibleDirectory = path.join(repositoryRoot, '.cache', 'ansible');

/** Installs a version of ansible-core with pip, for the Python of the nodes, unless it is installed. */
export async function installAnsible(version: AnsibleVersion): Promise<void> {
  const target = path.join(ansibleDirectory, version);
  const marker = path.join(target, 'installed');
  const requirement = `ansible-core==${ansibleVersions[version]}`;
  await exclusively(`${ansibleDirectory}.lock`, async () => {
    if (existsSync(marker) && (await readFile(marker, 'utf8')) === requirement) return;
    await rm(target, { recursive: true, force: true });
    const wheels = ['--python-version', '3.11', '--only-binary', ':all:'];
    await succeed(await providePip(), ['install', '--quiet', ...wheels, '--target', target, requirement]);
    await writeFile(marker, requirement);
  });
}

async function providePip(): Promise<string> {
  const venv = path.join(ansibleDirectory, 'venv');
  const pip = path.join(venv, 'bin', 'pip');
  if (existsSync(pip)) return pip;
  const probe = await runCommand('sh', ['-c', 'python3 -c "import ensurepip"']);
  if (probe.code !== 0)
    await succeed('sh', [
      path.join(fleetTestDirectory, 'install-packages.sh'),
      'fleet is compared with Ansible',
      'python3-venv',
    ]);
  await succeed('python3', ['-m', 'venv', venv]);
  return pip;
}

async function succeed(command: string, args: readonly string[]): Promise<void> {
  const { code, stderr } = await runCommand(command, args);
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} failed:\n${stderr}`);
}

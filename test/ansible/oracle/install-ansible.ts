import { existsSync } from 'node:fs';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { fleetTestDirectory, repositoryRoot, runCommand } from '../../fleet/docker.ts';
import { exclusively } from '../../fleet/machine.ts';
import { type AnsibleVersion, ansibleVersions } from './outcome.ts';

/** Has a directory of Python packages for each installed version. */
export const ansibleDirectory = path.join(repositoryRoot, '.cache', 'ansible');

/** The release of the package `ansible` that belongs to ansible-core 2.18, and those of its collections that have modules of fleet. */
const communityPackage = 'ansible==11.13.0';
const collections = ['ansible/posix', 'ansible/utils', 'community/general', 'kubernetes/core'] as const;

/** Installs a version of ansible-core with pip, for the Python of the nodes, and the collections, unless they are installed. */
export async function installAnsible(version: AnsibleVersion): Promise<void> {
  await installPythonPackage(version, `ansible-core==${ansibleVersions[version]}`);
  await installCollections();
}

export async function installCollections(): Promise<void> {
  await installOnce('collections', `${communityPackage} ${collections.join(' ')}`, unpackCollections);
}

/** Installs a package into a directory of `ansibleDirectory`, unless it is installed. */
export async function installPythonPackage(directory: string, requirement: string): Promise<void> {
  await installOnce(directory, requirement, async (target) => {
    const wheels = ['--python-version', '3.11', '--only-binary', ':all:'];
    await succeed(await providePip(), ['install', '--quiet', ...wheels, '--target', target, requirement]);
  });
}

async function installOnce(
  name: string,
  content: string,
  install: (target: string) => Promise<void>,
): Promise<void> {
  const target = path.join(ansibleDirectory, name);
  const marker = path.join(target, 'installed');
  await exclusively(`${ansibleDirectory}.lock`, async () => {
    if (existsSync(marker) && (await readFile(marker, 'utf8')) === content) return;
    await rm(target, { recursive: true, force: true });
    await install(target);
    await writeFile(marker, content);
  });
}

const unpackProgram = `import sys, zipfile
wheel = zipfile.ZipFile(sys.argv[1])
wheel.extractall(sys.argv[2], [name for name in wheel.namelist() if name.startswith(tuple(sys.argv[3:]))])`;

/** pip would install all ninety collections of the package, which takes minutes. */
async function unpackCollections(target: string): Promise<void> {
  await succeed(await providePip(), ['download', '--quiet', '--no-deps', '--dest', target, communityPackage]);
  const [name = ''] = await readdir(target);
  const wheel = path.join(target, name);
  const folders = collections.map((collection) => `ansible_collections/${collection}/`);
  await succeed('python3', ['-c', unpackProgram, wheel, target, ...folders]);
  await rm(wheel);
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

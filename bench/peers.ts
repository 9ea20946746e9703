/** The tools that fleet is compared with: the newest ansible-core, mitogen and pyinfra from PyPI that run on the chosen Python. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { ansibleDirectory, installCollections } from '../test/ansible/oracle/install-ansible.ts';
import { fleetTestDirectory, repositoryRoot, runCommand } from '../test/fleet/docker.ts';

export interface Peers {
  /** The directory with their programs. */
  readonly bin: string;
  readonly mitogenPlugins: string;
  readonly collections: string;
  /** `ansible-core 2.22.0, mitogen 0.3.54, pyinfra 3.10.0` */
  readonly versions: string;
}

const compared = ['ansible-core', 'mitogen', 'pyinfra'];

const describeProgram = `import importlib.metadata as m, sys, sysconfig
print(sysconfig.get_path("purelib"))
print(", ".join(f"{name} {m.version(name)}" for name in sys.argv[1:]))`;

/** Installs or updates them, and ssh from Debian if it is missing. */
export async function providePeers(python: string): Promise<Peers> {
  if (!existsSync('/usr/bin/ssh')) {
    const script = path.join(fleetTestDirectory, 'install-packages.sh');
    await output('sh', [script, 'Ansible connects with ssh', 'openssh-client']);
  }
  await installCollections();
  const version = await output(python, ['-c', 'import platform; print(platform.python_version())']);
  const venv = path.join(repositoryRoot, '.cache', 'peers', version);
  const bin = path.join(venv, 'bin');
  if (!existsSync(path.join(bin, 'pip'))) await output(python, ['-m', 'venv', venv]);
  // The filters of ansible.utils need netaddr.
  await output(path.join(bin, 'pip'), ['install', '--quiet', '--upgrade', ...compared, 'netaddr']);
  const described = await output(path.join(bin, 'python'), ['-c', describeProgram, ...compared]);
  const [packages = '', versions = ''] = described.split('\n');
  return {
    bin,
    mitogenPlugins: path.join(packages, 'ansible_mitogen', 'plugins', 'strategy'),
    collections: path.join(ansibleDirectory, 'collections'),
    versions: `${versions} on Python ${version}`,
  };
}

async function output(command: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runCommand(command, args);
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} failed:\n${stdout}${stderr}`);
  return stdout.trim();
}

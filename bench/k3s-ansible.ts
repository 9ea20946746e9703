/** The playbooks in a checkout of k3s-ansible, run unchanged by ansible-core 2.18. */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import {
  ansibleDirectory,
  installAnsible,
  installPythonPackage,
} from '../test/ansible/oracle/install-ansible.ts';
import type { FakeFleet } from '../test/fleet/nodes.ts';
import type { Command } from './measure.ts';

/** @throws Error if the flag names no checkout */
export function checkoutOf(flag: string | undefined): string {
  if (flag !== undefined && existsSync(path.join(flag, 'playbooks', 'site.yml'))) return path.resolve(flag);
  throw new Error('--checkout must name a checkout of k3s-io/k3s-ansible, which has playbooks/site.yml');
}

export async function provideAnsible(): Promise<void> {
  await installAnsible('2.18');
  // For the filters of ansible.utils.
  await installPythonPackage('netaddr', 'netaddr==1.3.0');
}

export async function playbookCommand(
  checkout: string,
  playbook: string,
  nodes: FakeFleet,
): Promise<Command> {
  // Playbooks write to the control machine too, for instance to ~/.kube/config.
  const home = path.join(nodes.directory, 'home');
  await mkdir(home, { recursive: true });
  const packages = path.join(ansibleDirectory, '2.18');
  const program = path.join(packages, 'bin', 'ansible-playbook');
  return {
    argv: ['python3', program, `playbooks/${playbook}`, '-i', nodes.inventoryPath],
    cwd: checkout,
    env: {
      HOME: home,
      PYTHONPATH: `${packages}:${path.join(ansibleDirectory, 'netaddr')}`,
      LC_ALL: 'C.UTF-8',
      ANSIBLE_COLLECTIONS_PATH: path.join(ansibleDirectory, 'collections'),
      ANSIBLE_STDOUT_CALLBACK: 'ansible.posix.json',
      ANSIBLE_PYTHON_INTERPRETER: '/usr/bin/python3',
      ANSIBLE_PIPELINING: 'true',
    },
  };
}

/**
 * Disks for the virtual node on which SELinux enforces the policy of the RHEL 9 family: a Debian 12 that looks like Rocky 9. The policy
 * comes from the directory that FLEET_TEST_SELINUX_DIR names.
 *
 *     await using node = await startVirtualNode({ disk: await selinuxDisk('k3s') });
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { cacheDirectory, fleetTestDirectory, runCommand } from './docker.ts';
import { exclusively, provideProgram } from './machine.ts';
import type { VirtualDisk } from './virtual-disk.ts';

/** What is installed: `base` has selinux-policy and selinux-policy-targeted, `k3s` also container-selinux and k3s-selinux. */
export type InstalledPolicy = 'base' | 'k3s';

const packageNames = ['selinux-policy', 'selinux-policy-targeted', 'container-selinux', 'k3s-selinux'];
const images = path.join(fleetTestDirectory, 'image');
const scripts = [
  'selinux/build.sh',
  'selinux/install.sh',
  'selinux/policy.sh',
  'debian/users.sh',
  'families/become.sh',
  'families/repositories.sh',
  'rocky/os-release',
];

/** The directory with the RPMs of the policy; `undefined` without one, and then a test must skip. */
export function selinuxPackagesDirectory(): string | undefined {
  const named = process.env.FLEET_TEST_SELINUX_DIR;
  return named ? path.resolve(named) : undefined;
}

/** Builds the disks if they are missing, and installs QEMU. */
export async function selinuxDisk(policy: InstalledPolicy): Promise<VirtualDisk> {
  const packages = selinuxPackagesDirectory();
  if (packages === undefined) throw new Error('FLEET_TEST_SELINUX_DIR is not set');
  if (process.arch !== 'x64') throw new Error(`the virtual node is built on x86_64, not on ${process.arch}`);
  await provideProgram('qemu-system-x86_64', 'qemu-system-x86', 'the virtual node runs in QEMU');
  await provideProgram('qemu-img', 'qemu-utils', 'the virtual node writes to an overlay of its disk');
  const hash = createHash('sha256');
  for (const input of [...scripts.map((script) => path.join(images, script)), ...(await rpmsIn(packages))])
    hash.update(await readFile(input));
  const directory = path.join(cacheDirectory, `selinux-disk-${hash.digest('hex').slice(0, 16)}`);
  await exclusively(path.join(cacheDirectory, 'selinux.lock'), async () => {
    if (!existsSync(directory)) await build(directory, packages);
  });
  return {
    kernel: path.join(directory, 'vmlinuz'),
    initrd: path.join(directory, 'initrd.img'),
    disk: path.join(directory, `${policy}.img`),
    // The kernel keeps the denials of the boot until auditd runs.
    kernelParameters: ['security=selinux', 'audit=1', 'audit_backlog_limit=8192'],
  };
}

/** @throws unless the directory has one version of each package */
async function rpmsIn(directory: string): Promise<readonly string[]> {
  const files = (await readdir(directory)).filter((file) => file.endsWith('.rpm')).sort();
  for (const name of packageNames) {
    const { length } = files.filter((file) => new RegExp(`^${name}-\\d`).test(file));
    if (length !== 1)
      throw new Error(`FLEET_TEST_SELINUX_DIR needs one RPM of ${name}, but ${directory} has ${length}`);
  }
  return files.map((file) => path.join(directory, file));
}

async function build(directory: string, packages: string): Promise<void> {
  await provideProgram('mkfs.ext4', 'e2fsprogs', 'the disk of the virtual node is ext4');
  const script = path.join(images, 'selinux', 'build.sh');
  const { code, stderr } = await runCommand('sh', [script, directory, cacheDirectory, packages], {
    show: true,
  });
  if (code !== 0) throw new Error(`the disks with SELinux could not be built:\n${stderr.trim()}`);
}

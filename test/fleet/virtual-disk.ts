/** The kernel and the disk of the virtual node, built once for each state of `image/virtual/`. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { cacheDirectory, fleetTestDirectory, runCommand } from './docker.ts';
import { exclusively, provideProgram } from './machine.ts';

export interface VirtualDisk {
  readonly kernel: string;
  readonly initrd: string;
  /** A raw ext4 file system without a partition table. Nodes write to overlays of it. */
  readonly disk: string;
  /** What this system needs on the kernel's command line. */
  readonly kernelParameters?: readonly string[];
}

const images = path.join(fleetTestDirectory, 'image');
const inputs = ['virtual/build.sh', 'virtual/install.sh', 'debian/users.sh'];

/** Builds the disk if it is missing, and installs QEMU. */
export async function virtualDisk(): Promise<VirtualDisk> {
  if (process.arch !== 'x64') throw new Error(`the virtual node is built on x86_64, not on ${process.arch}`);
  await provideProgram('qemu-system-x86_64', 'qemu-system-x86', 'the virtual node runs in QEMU');
  await provideProgram('qemu-img', 'qemu-utils', 'the virtual node writes to an overlay of its disk');
  const hash = createHash('sha256');
  for (const input of inputs) hash.update(await readFile(path.join(images, input)));
  const directory = path.join(cacheDirectory, `virtual-disk-${hash.digest('hex').slice(0, 16)}`);
  await exclusively(path.join(cacheDirectory, 'virtual.lock'), async () => {
    if (!existsSync(directory)) await build(directory);
  });
  return {
    kernel: path.join(directory, 'vmlinuz'),
    initrd: path.join(directory, 'initrd.img'),
    disk: path.join(directory, 'disk.img'),
  };
}

async function build(directory: string): Promise<void> {
  await provideProgram('mkfs.ext4', 'e2fsprogs', 'the disk of the virtual node is ext4');
  const script = path.join(images, 'virtual', 'build.sh');
  const { code, stderr } = await runCommand('sh', [script, directory, cacheDirectory], { show: true });
  if (code !== 0) throw new Error(`the disk of the virtual node could not be built:\n${stderr.trim()}`);
}

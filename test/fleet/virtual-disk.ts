/** What virtual nodes boot from, built once for each state of `image/virtual/`. */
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

export type ArmArchitecture = 'arm64' | 'armhf';

/** A Raspberry Pi's SD card, from which firmware loads the kernel and its command line. */
export interface PiDisk {
  readonly firmware: string;
  /** That of the kernel. */
  readonly architecture: ArmArchitecture;
  /** Raw, with a FAT and an ext4 partition. Nodes write to overlays of it. */
  readonly disk: string;
}

const images = path.join(fleetTestDirectory, 'image');

/** Builds the disk if it is missing, and installs QEMU. */
export async function virtualDisk(): Promise<VirtualDisk> {
  await provideProgram('qemu-system-x86_64', 'qemu-system-x86', 'the virtual node runs in QEMU');
  const directory = await built('virtual', ['build.sh', 'install.sh']);
  return {
    kernel: path.join(directory, 'vmlinuz'),
    initrd: path.join(directory, 'initrd.img'),
    disk: path.join(directory, 'disk.img'),
  };
}

/** Debian 13 as Raspberry Pi OS. Builds the disk if it is missing, and installs QEMU. */
export async function piDisk(userland: ArmArchitecture, kernel: ArmArchitecture): Promise<PiDisk> {
  await provideProgram('qemu-system-aarch64', 'qemu-system-arm', 'the virtual Raspberry Pi runs in QEMU');
  const tools = {
    sfdisk: 'fdisk',
    'mkfs.vfat': 'dosfstools',
    mcopy: 'mtools',
    mkimage: 'u-boot-tools',
    depmod: 'kmod',
    cpio: 'cpio',
    xz: 'xz-utils',
  };
  for (const [program, debianPackage] of Object.entries(tools))
    await provideProgram(program, debianPackage, 'the virtual Raspberry Pi needs a boot partition');
  const directory = await built('virtual/pi', ['build.sh', 'install.sh', 'firmware.txt'], [userland, kernel]);
  return {
    firmware: path.join(directory, 'u-boot.bin'),
    architecture: kernel,
    disk: path.join(directory, 'disk.img'),
  };
}

/** The directory that the `build.sh` in a directory of `image/` has made of these inputs and arguments. */
async function built(
  source: string,
  inputs: readonly string[],
  args: readonly string[] = [],
): Promise<string> {
  if (process.arch !== 'x64') throw new Error(`the virtual node is built on x86_64, not on ${process.arch}`);
  await provideProgram('qemu-img', 'qemu-utils', 'the virtual node writes to an overlay of its disk');
  const hash = createHash('sha256');
  for (const input of [...inputs.map((name) => `${source}/${name}`), 'debian/users.sh'])
    hash.update(await readFile(path.join(images, input)));
  const name = ['virtual-disk', ...args, hash.digest('hex').slice(0, 16)].join('-');
  const directory = path.join(cacheDirectory, name);
  await exclusively(path.join(cacheDirectory, 'virtual.lock'), async () => {
    if (existsSync(directory)) return;
    await provideProgram('mkfs.ext4', 'e2fsprogs', 'the disk of the virtual node is ext4');
    const script = path.join(images, source, 'build.sh');
    const { code, stderr } = await runCommand('sh', [script, directory, cacheDirectory, ...args], {
      show: true,
    });
    if (code !== 0) throw new Error(`the disk of the virtual node could not be built:\n${stderr.trim()}`);
  });
  return directory;
}

/** QEMU: how the virtual node is started, and with which accelerator. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { untilSaid } from './awaited.ts';
import { runCommand } from './docker.ts';
import type { VirtualDisk } from './virtual-disk.ts';

export interface MachineSettings {
  readonly disk: VirtualDisk;
  /** For its overlay, its swap disk and the log of its console. */
  readonly directory: string;
  readonly processors: number;
  /** systemd's credentials by name: how the machine gets files before its first boot. */
  readonly credentials: Readonly<Record<string, string>>;
  /** Directories of this machine that the guest can mount read-only with 9p, by tag. */
  readonly shares: Readonly<Record<string, string>>;
}

export interface VirtualMachine {
  readonly qemu: ChildProcess;
  /** On 127.0.0.1; leads to the guest's sshd. */
  readonly port: number;
  readonly consoleLog: string;
}

/** The address that QEMU's DHCP server leases to the guest. */
export const guestAddress = '10.0.2.15';

const qemuProgram = 'qemu-system-x86_64';
const kernelParameters = [
  'root=/dev/vda rw console=ttyS0 quiet',
  // At random addresses QEMU translates each program anew, which makes shell scripts four times as slow.
  'norandmaps',
  // These only cost an emulated processor time.
  'mitigations=off nowatchdog cryptomgr.notests init_on_alloc=0 transparent_hugepage=never',
];
const withoutDevices = ['-nodefaults', '-display', 'none'];

/** Starts QEMU, which ends with this process at the latest. The guest reaches nothing: not this machine, and nothing behind it. */
export async function startMachine(settings: MachineSettings): Promise<VirtualMachine> {
  const { disk } = settings;
  const inDirectory = (name: string): string => path.join(settings.directory, name);
  const [overlay, swap, consoleLog] = [inDirectory('disk'), inDirectory('swap'), inDirectory('console.log')];
  await createDisk(['-b', disk.disk, '-F', 'raw', overlay]);
  await createDisk([swap, '512M']);
  const qemu = spawn(
    'setpriv',
    [
      ...['--pdeathsig', 'KILL', qemuProgram, ...withoutDevices, ...(await accelerator(disk))],
      ...['-smp', String(settings.processors), '-m', '3G', '-kernel', disk.kernel, '-initrd', disk.initrd],
      ...['-append', [...kernelParameters, ...(disk.kernelParameters ?? [])].join(' ')],
      ...[overlay, swap].flatMap((file) => [
        '-drive',
        `file=${option(file)},if=virtio,format=qcow2,cache=unsafe`,
      ]),
      ...[
        '-netdev',
        'user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:0-:22',
        '-device',
        'virtio-net-pci,netdev=net,romfile=',
      ],
      ...['-device', 'virtio-rng-pci', '-serial', `file:${consoleLog}`, '-monitor', 'stdio'],
      ...Object.entries(settings.credentials).flatMap(([name, text]) => [
        '-smbios',
        `type=11,value=io.systemd.credential.binary:${name}=${Buffer.from(text).toString('base64')}`,
      ]),
      ...Object.entries(settings.shares).flatMap(([tag, source]) => [
        '-virtfs',
        `local,path=${option(source)},mount_tag=${tag},security_model=none,readonly=on`,
      ]),
    ],
    { stdio: ['pipe', 'pipe', 'inherit'] },
  );
  const forward = untilSaid(qemu, qemu.stdout, /HOST_FORWARD\]\s+\d+\s+127\.0\.0\.1\s+(\d+)\s/);
  qemu.stdin.on('error', () => undefined).write('info usernet\n');
  return { qemu, port: Number((await forward)[1]), consoleLog };
}

/** QEMU separates the parts of an option by commas. */
function option(value: string): string {
  return value.replaceAll(',', ',,');
}

async function createDisk(args: readonly string[]): Promise<void> {
  const { code, stderr } = await runCommand('qemu-img', ['create', '-q', '-f', 'qcow2', ...args]);
  if (code !== 0) throw new Error(`qemu-img created no disk: ${stderr}`);
}

/**
 * KVM if a kernel boots with it, else software emulation. Inside another virtual machine /dev/kvm may open while every guest stops at
 * once, and QEMU then does not fall back by itself.
 */
async function accelerator({ kernel }: VirtualDisk): Promise<readonly string[]> {
  const kvm = ['-accel', 'kvm', '-cpu', 'host'];
  const emulation = ['-accel', 'tcg,tb-size=1024'];
  if (!existsSync('/dev/kvm')) return emulation;
  // Without a root file system the kernel panics, which ends QEMU.
  const { stdout } = await runCommand('timeout', [
    ...['5', qemuProgram, ...withoutDevices, ...kvm, '-m', '512M', '-no-reboot', '-serial', 'stdio'],
    ...['-kernel', kernel, '-append', 'console=ttyS0 quiet panic=-1'],
  ]);
  return stdout.includes('Unable to mount root fs') ? kvm : emulation;
}

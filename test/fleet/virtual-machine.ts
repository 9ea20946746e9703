/** QEMU: how the virtual node is started, and with which accelerator. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { untilSaid } from './awaited.ts';
import { runCommand } from './docker.ts';
import { tarOfAll } from './image-archives.ts';
import type { PiDisk, VirtualDisk } from './virtual-disk.ts';

export interface MachineSettings {
  readonly disk: VirtualDisk | PiDisk;
  /** A bridge of this machine to connect the guest to, and the address that the guest takes there. */
  readonly bridge?: { readonly name: string; readonly address: string } | undefined;
  /** For its overlay, its second disk (swap, or a Pi's credentials) and the log of its console. */
  readonly directory: string;
  readonly processors: number;
  /** systemd's credentials by name: how the machine gets files before its first boot. */
  readonly credentials: Readonly<Record<string, string>>;
  /** Directories of this machine that the guest can mount read-only with 9p, by tag. */
  readonly shares: Readonly<Record<string, string>>;
}

export interface VirtualMachine {
  readonly qemu: ChildProcess;
  /** Where this machine reaches the guest's sshd. */
  readonly host: string;
  readonly port: number;
  /** The guest's own address. */
  readonly address: string;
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
const emulation = ['-accel', 'tcg,tb-size=1024'];
const withoutDevices = ['-nodefaults', '-display', 'none'];

/**
 * Starts QEMU, which ends with this process at the latest. Without a bridge the guest reaches nothing: not this machine, and nothing
 * behind it.
 */
export async function startMachine(settings: MachineSettings): Promise<VirtualMachine> {
  const { disk, bridge } = settings;
  const inDirectory = (name: string): string => path.join(settings.directory, name);
  const [overlay, second, consoleLog] = [
    inDirectory('disk'),
    inDirectory('second'),
    inDirectory('console.log'),
  ];
  await createDisk(['-b', disk.disk, '-F', 'raw', overlay]);
  if ('firmware' in disk) {
    // Like a Pi, the machine has no SMBIOS, and Debian's armhf kernel cannot read QEMU's fw_cfg. So its initrd unpacks the credentials.
    await writeFile(inDirectory('credentials.tar'), tarOfAll(settings.credentials));
    await createDisk(['-b', inDirectory('credentials.tar'), '-F', 'raw', second]);
  } else await createDisk([second, '512M']);
  const tap = `fleet-v${randomBytes(4).toString('hex')}`;
  const network =
    bridge === undefined
      ? 'user,restrict=on,hostfwd=tcp:127.0.0.1:0-:22'
      : `tap,ifname=${tap},script=no,downscript=no`;
  const qemu = spawn(
    'setpriv',
    [
      ...['--pdeathsig', 'KILL'],
      ...('firmware' in disk ? piCommand(disk) : await pcCommand(disk, settings)),
      ...[...withoutDevices, '-smp', String(settings.processors), '-m', '3G'],
      ...[overlay, second].flatMap((file) => [
        '-drive',
        `file=${option(file)},if=virtio,format=qcow2,cache=unsafe`,
      ]),
      ...['-netdev', `${network},id=net`, '-device', 'virtio-net-pci,netdev=net,romfile='],
      ...['-device', 'virtio-rng-pci', '-serial', `file:${consoleLog}`, '-monitor', 'stdio'],
      ...Object.entries(settings.shares).flatMap(([tag, source]) => [
        '-virtfs',
        `local,path=${option(source)},mount_tag=${tag},security_model=none,readonly=on`,
      ]),
    ],
    { stdio: ['pipe', 'pipe', 'inherit'] },
  );
  const ask = (command: string, answer: RegExp): Promise<RegExpExecArray> => {
    const answered = untilSaid(qemu, qemu.stdout, answer);
    qemu.stdin.on('error', () => undefined).write(`${command}\n`);
    return answered;
  };
  if (bridge === undefined) {
    const [, port] = await ask('info usernet', /HOST_FORWARD\]\s+\d+\s+127\.0\.0\.1\s+(\d+)\s/);
    return { qemu, host: '127.0.0.1', port: Number(port), address: guestAddress, consoleLog };
  }
  await ask('info network', /type=tap/);
  const { code, stderr } = await runCommand('ip', ['link', 'set', tap, 'master', bridge.name, 'up']);
  if (code !== 0) {
    qemu.kill('SIGKILL');
    throw new Error(`the virtual node could not be connected to ${bridge.name}: ${stderr}`);
  }
  return { qemu, host: bridge.address, port: 22, address: bridge.address, consoleLog };
}

async function pcCommand(disk: VirtualDisk, { credentials }: MachineSettings): Promise<readonly string[]> {
  return [
    ...[qemuProgram, ...(await accelerator(disk)), '-kernel', disk.kernel, '-initrd', disk.initrd],
    ...['-append', [...kernelParameters, ...(disk.kernelParameters ?? [])].join(' ')],
    ...Object.entries(credentials).flatMap(([name, text]) => [
      '-smbios',
      `type=11,value=io.systemd.credential.binary:${name}=${Buffer.from(text).toString('base64')}`,
    ]),
  ];
}

/** The processors are those of a Pi 4 and a Pi 2. */
function piCommand({ architecture, firmware }: PiDisk): readonly string[] {
  return [
    ...(architecture === 'arm64'
      ? ['qemu-system-aarch64', '-cpu', 'cortex-a72', '-machine', 'virt']
      : ['qemu-system-arm', '-cpu', 'cortex-a7', '-machine', 'virt,highmem=off']),
    ...[...emulation, '-bios', firmware],
  ];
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
  if (!existsSync('/dev/kvm')) return emulation;
  // Without a root file system the kernel panics, which ends QEMU.
  const { stdout } = await runCommand('timeout', [
    ...['5', qemuProgram, ...withoutDevices, ...kvm, '-m', '512M', '-no-reboot', '-serial', 'stdio'],
    ...['-kernel', kernel, '-append', 'console=ttyS0 quiet panic=-1'],
  ]);
  return stdout.includes('Unable to mount root fs') ? kvm : emulation;
}

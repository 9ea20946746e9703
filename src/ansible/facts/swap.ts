import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Answer } from '../../ssh/connection.ts';
import { hasUnit } from './service.ts';

/** Services that enable swap on Raspberry Pi OS, Debian, Ubuntu and Armbian. */
const swapServices = [
  'dphys-swapfile.service',
  'zramswap.service',
  'zram-config.service',
  'armbian-zram-config.service',
];

/** A line of /proc/swaps. */
export interface SwapArea {
  readonly path: string;
  readonly sizeKiB: number;
  /** Negative if assigned by the kernel. */
  readonly priority: number;
}

export interface SwapState {
  /** The devices and files that are in use now. Source: /proc/swaps. */
  readonly inUse: readonly SwapArea[];
  /** Lines of /etc/fstab that enable swap at boot. */
  readonly inFstab: readonly string[];
  /** systemd units that enable swap at boot without fstab: from generators for zram or GPT partitions, zram-tools, dphys-swapfile. */
  readonly units: readonly string[];
  /** Units that fleet masked. */
  readonly masked: readonly string[];
  /** The swap areas that fleet has disabled since the last boot. */
  readonly stopped: readonly SwapArea[];
}

/** fleet's list of units that it masked, so that it can unmask them. */
export const maskedUnitsFile = '/var/lib/fleet/swap-masked';

/** A copy of /proc/swaps from before fleet's `swapoff`. It is in /run because manually enabled swap also ends at reboot. */
export const stoppedSwapsFile = '/run/swaps-before-fleet';

/** Disables a unit that cannot be masked, because its unit file is at the path of the mask symlink. */
export const swapOffDropIn = 'fleet-swap-off.conf';

/** Source: /proc/swaps, /etc/fstab, systemctl show, fleet's state files. */
export const swapState: Fact<SwapState> = {
  key: 'swap:all',
  sh: sh`if [ -r /proc/swaps ]; then while read -r line; do printf '%s\\n' "$line"; done </proc/swaps; fi
echo =
[ -r /etc/fstab ] && cat /etc/fstab
echo =
if [ -d /run/systemd/system ]; then
  ${hasUnit}
  makes_swap() {
    { read -r _ && read -r _; } < /proc/swaps && return
    for at in /etc/systemd/system/*.swap /run/systemd/system/*.swap /run/systemd/generator*/*.swap /usr/lib/systemd/system/*.swap; do
      if [ -e "$at" ] || [ -L "$at" ]; then return 0; fi
    done
    for unit in ${swapServices}; do if has_unit "$unit"; then return 0; fi; done
    return 1
  }
  if makes_swap; then systemctl show --no-pager -p Id,SourcePath,FragmentPath,DropInPaths,UnitFileState '*.swap' ${swapServices} 2>/dev/null; fi
fi
echo =
if [ -e ${maskedUnitsFile} ]; then cat ${maskedUnitsFile}; fi
echo =
if [ -e ${stoppedSwapsFile} ]; then cat ${stoppedSwapsFile}; fi
true`,
  parse: parseSwap,
};

export function parseSwap(answer: Answer): SwapState {
  const [active = '', fstab = '', units = '', masked = '', stopped = ''] = answer.stdout.split(/^=$/m);
  return {
    inUse: swapAreas(active),
    inFstab: fstab.split('\n').filter((line) => isSwapLine(line)),
    units: units.split(/\n\n+/).flatMap(persistentUnit),
    masked: masked.split('\n').filter((line) => line !== ''),
    stopped: swapAreas(stopped),
  };
}

// /swapfile                               file		2097148		0		-2
function swapAreas(procSwaps: string): readonly SwapArea[] {
  return procSwaps
    .split('\n')
    .filter((line) => line.startsWith('/'))
    .map((line) => line.split(/\s+/))
    .map(([path = '', , size = '0', , priority = '-1']) => ({
      path: path.replaceAll('\\040', ' '),
      sizeKiB: Number(size),
      priority: Number(priority),
    }));
}

/** Whether a line of /etc/fstab mounts swap: `UUID=… none swap sw 0 0`. */
export function isSwapLine(line: string): boolean {
  return !/^\s*#/.test(line) && line.trim().split(/\s+/)[2] === 'swap';
}

// Id=dev-zram0.swap
// FragmentPath=/run/systemd/generator/dev-zram0.swap
// UnitFileState=generated
/** A unit that enables swap at boot. Units without a file come from a manual `swapon`; fstab entries are in `inFstab`. */
function persistentUnit(block: string): readonly string[] {
  const read = (key: string) => new RegExp(`^${key}=(.*)$`, 'm').exec(block)?.[1]?.trim() ?? '';
  const id = read('Id');
  const state = read('UnitFileState');
  if (id === '' || read('FragmentPath') === '' || read('SourcePath') === '/etc/fstab') return [];
  if (state.startsWith('masked') || (id.endsWith('.service') && !state.startsWith('enabled'))) return [];
  return read('DropInPaths').includes(`/${swapOffDropIn}`) ? [] : [id];
}

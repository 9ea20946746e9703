import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { assignmentsOf } from './answer-lines.ts';
import { inEnglish } from './english.ts';
import { withSbin } from './sbin.ts';

export type DeviceContent =
  | { readonly kind: 'missing' | 'empty' }
  /** `type` is blkid's name: `ext4`, `LVM2_member`, `crypto_LUKS`; for a partition table `gpt` or `dos`. */
  | { readonly kind: 'filesystem' | 'partition table'; readonly type: string }
  | { readonly kind: 'unknown'; readonly reason: string };

/** What a block device or an image file holds. Source: `blkid -p`, which reads the device and not a cache. */
export function deviceContent(device: string): Fact<DeviceContent> {
  return {
    key: `device:${device}`,
    sh: sh`${inEnglish}
${withSbin}
if [ -e ${device} ]; then blkid -p -o export -- ${device}; else echo missing; fi`,
    parse({ code, stdout, stderr }) {
      if (stdout === 'missing\n') return { kind: 'missing' };
      // blkid also exits with 2 if it cannot open the device, but then it says so.
      if (code === 2 && stderr === '') return { kind: 'empty' };
      const { DEVNAME, TYPE, PTTYPE } = Object.fromEntries(assignmentsOf(stdout));
      // BusyBox's blkid ignores the options, and prints nothing for a filesystem that it does not know.
      if (code !== 0 || DEVNAME === undefined)
        return { kind: 'unknown', reason: stderr.trim() || "blkid is BusyBox's" };
      if (TYPE !== undefined) return { kind: 'filesystem', type: TYPE };
      // An empty partition has only the fields of its entry in the disk's table.
      return PTTYPE === undefined ? { kind: 'empty' } : { kind: 'partition table', type: PTTYPE };
    },
  };
}

import { sh } from '../../core/shell.ts';
import { changedMeanwhile, type Run } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type DeviceContent, deviceContent } from '../facts/block-device.ts';
import { withSbin } from '../facts/sbin.ts';
import { argumentsOf, choice, flag, path, text } from './arguments.ts';
import { run } from './run-action.ts';

/** The commands that make each type without asking. */
const COMMANDS = {
  ext2: ['mkfs.ext2', '-F'],
  ext3: ['mkfs.ext3', '-F'],
  ext4: ['mkfs.ext4', '-F'],
  xfs: ['mkfs.xfs', '-f'],
  btrfs: ['mkfs.btrfs', '-f'],
  f2fs: ['mkfs.f2fs', '-f'],
  vfat: ['mkfs.vfat'],
  swap: ['mkswap', '-f'],
  lvm: ['pvcreate', '-f'],
} as const;

const args = argumentsOf(
  ['dev'],
  {
    dev: path('The block device, or an image file.', { aliases: ['device'] }),
    fstype: choice(Object.keys(COMMANDS) as (keyof typeof COMMANDS)[], 'The type of the filesystem.', {
      aliases: ['type'],
    }),
    state: choice(['present', 'absent'], 'Default present. `absent` wipes the signatures of the filesystem.'),
    opts: text('Options for mkfs, separated by spaces.'),
    force: flag('Makes a new filesystem in every run, and destroys the data on the device.'),
  },
  'A disk with a partition table is refused without `force`.',
  {
    names: ['resizefs', 'uuid'],
    text: 'Not supported: `resizefs`, `uuid`; use `command` with resize2fs, xfs_growfs or tune2fs.',
  },
);

interface Observed {
  readonly content: DeviceContent;
}

export const filesystemStep = defineStep<typeof args, Observed>({
  name: 'filesystem',
  summary: 'Makes a filesystem on an empty device.',
  args,
  examples: [`- filesystem: dev=/dev/disk/by-id/scsi-0HC_Volume_1 fstype=ext4 opts="-L longhorn"`],
  look: ({ dev }) => ({ content: ask(deviceContent(dev)) }),
  plan({ content }, { dev, fstype, state, opts = '', force = false }): Plan<Observed> {
    if (content.kind === 'unknown')
      return refuse(
        `cannot find out what ${dev} holds: ${content.reason}`,
        'Use become: true. On Alpine install the package blkid.',
      );
    const because = `${dev} ${'type' in content ? `has a ${content.kind} of type ${content.type}` : `is ${content.kind}`}`;
    if (state === 'absent') {
      if (content.kind !== 'filesystem') return unchanged(because);
      const wipe = destructive(
        run(
          `wipe the filesystem of ${dev}`,
          sh`wipefs --all -- ${dev}`,
          dangerSubject('filesystem-wipe', dev),
        ),
        dev,
        content,
      );
      return change(because, [wipe], { after: { content: { kind: 'empty' } } });
    }
    if (fstype === undefined) return refuse('fstype is missing', 'Add the type, such as fstype: ext4.');
    if (content.kind === 'missing') return refuse(because, 'Check the name with `lsblk`.');
    const type = fstype === 'lvm' ? 'LVM2_member' : fstype;
    if ('type' in content && !force) {
      return content.type === type
        ? unchanged(because)
        : refuse(because, 'Check the device. To destroy its data, add force: true for one run.');
    }
    const words = [...COMMANDS[fstype], ...opts.split(/\s+/).filter((word) => word !== ''), dev];
    const make = run(
      `make a filesystem of type ${fstype} on ${dev}`,
      sh`${words}`,
      dangerSubject('new-filesystem', dev, fstype),
    );
    return change(because, [destructive(make, dev, content)], {
      imperative: force || undefined,
      after: { content: { kind: 'filesystem', type } },
      result: ([answer]) => ({ changed: answer?.code === 0 }),
    });
  },
});

/** Runs a command only if the device still holds what the step has seen. */
function destructive(command: Run, device: string, content: DeviceContent): Run {
  const tag = content.kind === 'partition table' ? ['-s', 'PTTYPE'] : ['-s', 'TYPE'];
  const script = sh`${withSbin}
[ "$(blkid -p -o value ${tag} -- ${device})" = ${'type' in content ? content.type : ''} ] || exit ${changedMeanwhile}
${command.script}`;
  return { ...command, script, checksFirst: true, danger: 'removes' };
}

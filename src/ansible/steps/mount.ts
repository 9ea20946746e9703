import { posix } from 'node:path';
import { lines, sh } from '../../core/shell.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { fileAt } from '../facts/file.ts';
import { fstabWord, mountsInUse, parseMounts } from '../facts/mount.ts';
import { anything, argumentsOf, choice, flag, path, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { joinLines, splitLines, unreadable } from './edited-file.ts';
import { fileTargetQueries, planFileWrite } from './file-write.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['path', 'state'], {
  path: path('The mount point.', { aliases: ['name'] }),
  state: choice(
    ['mounted', 'present', 'unmounted', 'absent', 'absent_from_fstab', 'remounted', 'ephemeral'],
    '`mounted`: mounted now and at boot. `present`: at boot. `ephemeral`: now. `unmounted`: not now. `absent`: neither now nor at boot, and an empty mount point is removed. `absent_from_fstab`: not at boot. `remounted`: mounted again in every run.',
  ),
  src: text('The filesystem: a device, UUID=…, server:/export.'),
  fstype: text('The type of the filesystem.'),
  opts: text('Mount options. Default: defaults.'),
  dump: text('The fifth field in fstab. Default 0.'),
  passno: text('The sixth field in fstab. Default 0.'),
  boot: flag('If false, adds the option noauto.'),
  fstab: path('The file to edit instead of /etc/fstab.'),
  backup: flag('Keeps a backup of the old fstab.'),
  opts_no_log: anything('Ignored: use no_log on the task to hide the options.'),
});

export const mountStep = defineStep({
  name: 'mount',
  summary: 'Mounts or unmounts a filesystem, and manages its fstab entry.',
  args,
  examples: [
    `- mount:\n    path: /var/lib/longhorn\n    src: /dev/disk/by-label/longhorn\n    fstype: ext4\n    opts: noatime\n    state: mounted`,
  ],
  look: (args) => ({
    ...fileTargetQueries(args.fstab ?? '/etc/fstab'),
    mounts: ask(mountsInUse),
    point: ask(fileAt(args.path)),
  }),
  plan(observed, args) {
    const { state, src, fstype, opts, fstab = '/etc/fstab' } = args;
    const target = args.path.replace(/(.)\/+$/, '$1');
    const isMounted = observed.mounts.some((mount) => mount.target === target);
    if (state === 'remounted') {
      if (!isMounted) return refuse(`${target} is not mounted`, 'Use state: mounted.');
      const options = `remount${opts === undefined ? '' : `,${opts}`}`;
      return change(
        'a remount is requested',
        [run(`remount ${target}`, sh`mount -o ${options} -- ${target}`)],
        { imperative: true, touches: ['mount:*', `file:${target}*`] },
      );
    }
    const wantsEntry = state === 'mounted' || state === 'present';
    if ((wantsEntry || state === 'ephemeral') && (src === undefined || fstype === undefined)) {
      return refuse('src or fstype is missing', 'Add the filesystem and its type.');
    }
    const refusal = state === 'unmounted' || state === 'ephemeral' ? undefined : unreadable(observed, fstab);
    if (refusal !== undefined) return refusal;
    const parts = new ChangeParts<typeof observed>();
    const before = observed.content.text ?? '';
    const options = `${opts ?? 'defaults'}${args.boot === false && !opts?.includes('noauto') ? ',noauto' : ''}`;
    const entry = [src ?? '', target, fstype ?? '', options, args.dump ?? '0', args.passno ?? '0']
      .map(fstabWord)
      .join(' ');
    const next =
      state === 'unmounted' || state === 'ephemeral'
        ? before
        : withMount(before, target, wantsEntry ? entry : undefined);
    if (next !== before) {
      parts.join(
        planFileWrite(observed, { path: fstab, content: next, follow: true, backup: args.backup }),
        wantsEntry ? `${fstab} has no matching entry` : `${fstab} has an entry for ${target}`,
      );
    }
    if ((state === 'mounted' || state === 'ephemeral') && !isMounted) {
      const mount =
        state === 'mounted' && fstab === '/etc/fstab'
          ? sh`mount -- ${target}`
          : sh`mount -t ${fstype ?? 'auto'} -o ${options} -- ${src ?? ''} ${target}`;
      const script = lines(sh`set -e`, sh`mkdir -p -- ${target}`, mount);
      parts.add(`${target} is not mounted`, run(`mount ${target}`, script));
    } else if (state === 'mounted' && next !== before) {
      const script = sh`mount -o remount -- ${target} 2>/dev/null || { umount -- ${target} && mount -- ${target}; }`;
      parts.add('the mount options differ', { ...run(`remount ${target}`, script), danger: 'none' });
    } else if ((state === 'unmounted' || state === 'absent') && isMounted) {
      parts.add(`${target} is mounted`, {
        ...run(`unmount ${target}`, sh`umount -- ${target}`),
        danger: 'interrupts',
      });
    }
    if (state === 'absent' && observed.point.self?.type === 'directory') {
      // Not with `rm -r`: files under a mount point do not belong to the filesystem that was mounted there.
      const remove = run(`remove the empty folder ${target}`, sh`rmdir -- ${target}`);
      parts.add(`the directory ${target} exists`, remove);
    }
    return parts.plan(unchanged(`${target} is ${state}`), {
      touches: [
        'mount:*',
        'swap:*',
        'tree:*',
        'find:*',
        `file:${target}*`,
        `content:${target}/*`,
        `digest:${target}/*`,
        `file:${posix.dirname(target)}`,
      ],
    });
  },
});

/** Sets the fstab entry of a mount point, or removes it if `entry` is undefined. */
export function withMount(text: string, target: string, entry: string | undefined): string {
  const { lines, ending } = splitLines(text);
  const at = lines.findIndex((line) => parseMounts(line)[0]?.target === target);
  if (entry === undefined) return at < 0 ? text : joinLines(lines.toSpliced(at, 1), ending);
  if (at >= 0 && fields(lines[at] ?? '') === fields(entry)) return text;
  return joinLines(at < 0 ? [...lines, entry] : lines.with(at, entry), ending);
}

function fields(line: string): string {
  const words = line.trim().split(/\s+/);
  return [...words.slice(0, 4), words[4] ?? '0', words[5] ?? '0'].join(' ');
}

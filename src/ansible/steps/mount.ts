import { posix } from 'node:path';
import { lines, sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { fileAt } from '../facts/file.ts';
import { fstabWord, mountsInUse, parseMounts } from '../facts/mount.ts';
import { anything, argumentsOf, choice, flag, ignored, path, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { joinLines, splitLines, unreadable } from './edited-file.ts';
import { withResult } from './file-result.ts';
import { fileTargetQueries, planFileWrite } from './file-write.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['path', 'state'], {
  path: text(
    'The mount point on the host, or `none` or `swap` for swap, of which only the fstab entry is managed.',
    { aliases: ['name'] },
  ),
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
  opts_no_log: ignored(anything('Ignored: use no_log on the task to hide the options.')),
});

/** What fstab has in place of the mount point for swap. */
const NO_MOUNT_POINT: readonly string[] = ['none', 'swap'];

export const mountStep = defineStep({
  name: 'mount',
  summary: 'Mounts or unmounts a filesystem, and manages its fstab entry.',
  args,
  examples: [
    `- mount:\n    path: /var/lib/longhorn\n    src: /dev/disk/by-label/longhorn\n    fstype: ext4\n    opts: noatime\n    state: mounted`,
    `- mount: path=none fstype=swap state=absent`,
  ],
  moreHostPaths: ({ path }) => (NO_MOUNT_POINT.includes(path) ? [] : ['path']),
  look: (args) => ({
    ...fileTargetQueries(args.fstab ?? '/etc/fstab'),
    mounts: ask(mountsInUse),
    point: ask(fileAt(args.path)),
  }),
  plan(observed, args) {
    const { state, src, fstype, opts, fstab = '/etc/fstab' } = args;
    const target = args.path.replace(/(.)\/+$/, '$1');
    const isSwap = NO_MOUNT_POINT.includes(target);
    if (target === '') return refuse('path is empty', 'Give the mount point.');
    if (isSwap && ['mounted', 'ephemeral', 'remounted'].includes(state))
      return refuse(`swap cannot be ${state}`, 'Use state: present, and then command: swapon -a.');
    const isMounted = observed.mounts.some((mount) => mount.target === target);
    if (state === 'remounted') {
      if (!isMounted) return refuse(`${target} is not mounted`, 'Use state: mounted.');
      const options = `remount${opts === undefined ? '' : `,${opts}`}`;
      return change(
        'a remount is requested',
        [run(`remount ${target}`, sh`mount -o ${options} -- ${target}`, dangerSubject('remount', target))],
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
        : withMount(before, target, wantsEntry ? entry : undefined, src);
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
      parts.add(`${target} is not mounted`, run(`mount ${target}`, script, dangerSubject('mount', target)));
    } else if (state === 'mounted' && next !== before) {
      const script = sh`mount -o remount -- ${target} 2>/dev/null || { umount -- ${target} && mount -- ${target}; }`;
      parts.add('the mount options differ', { ...run(`remount ${target}`, script), danger: 'none' });
    } else if ((state === 'unmounted' || state === 'absent') && isMounted) {
      parts.add(`${target} is mounted`, {
        ...run(`unmount ${target}`, sh`umount -- ${target}`, dangerSubject('unmount', target)),
        danger: 'interrupts',
      });
    }
    if (state === 'absent' && !isSwap && observed.point.self?.type === 'directory') {
      // Not with `rm -r`: files under a mount point do not belong to the filesystem that was mounted there.
      const remove = run(
        `remove the empty folder ${target}`,
        sh`rmdir -- ${target}`,
        dangerSubject('mount-point-removal', target),
      );
      parts.add(`the directory ${target} exists`, remove);
    }
    const plan = parts.plan(unchanged(`${target} is ${state}`), {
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
    return withResult(plan, undefined, ({ backupFile = '' }) => ({
      ...{ name: args.path, src, fstype, opts: options, dump: args.dump ?? '0', passno: args.passno ?? '0' },
      ...{ fstab, boot: args.boot === false ? 'no' : 'yes', backup_file: backupFile },
    }));
  },
});

/**
 * Sets the fstab entries of a mount point, or removes them if `entry` is undefined.
 * @param source distinguishes the entries for swap, which all have the mount point `none`
 */
export function withMount(text: string, target: string, entry: string | undefined, source?: string): string {
  const { lines, ending } = splitLines(text);
  const matches = (line: string): boolean => {
    const [mount] = parseMounts(line);
    const isOtherSwap =
      target === 'none' && mount?.type === 'swap' && mount.source !== (source ?? mount.source);
    return mount?.target === target && !isOtherSwap;
  };
  if (!lines.some(matches)) return entry === undefined ? text : joinLines([...lines, entry], ending);
  const isOutdated = (line: string): boolean => matches(line) && fields(line) !== fields(entry ?? '');
  if (!lines.some(isOutdated)) return text;
  return joinLines(
    lines.flatMap((line) => (isOutdated(line) ? (entry ?? []) : line)),
    ending,
  );
}

function fields(line: string): string {
  const words = line.trim().split(/\s+/);
  return [...words.slice(0, 4), words[4] ?? '0', words[5] ?? '0'].join(' ');
}

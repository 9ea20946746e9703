import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

export type SelinuxMode = 'disabled' | 'permissive' | 'enforcing';

export type SelinuxState = NonNullable<ReturnType<typeof parseSelinux>>;

/** Source: /sys/fs/selinux/enforce, /etc/selinux/config. */
export const selinuxState: Fact<SelinuxState> = {
  key: 'selinux:mode',
  sh: sh`if [ -r /sys/fs/selinux/enforce ]; then cat /sys/fs/selinux/enforce; echo; else echo off; fi
if [ -r /etc/selinux/config ]; then cat /etc/selinux/config; fi`,
  parse: (answer) => parseSelinux(answer.stdout),
};

/** Maps the content of /sys/fs/selinux/enforce to a mode. */
export function modeOf(enforce: string | undefined): SelinuxMode {
  return enforce === '1' ? 'enforcing' : enforce === '0' ? 'permissive' : 'disabled';
}

export function parseSelinux(stdout: string) {
  const enforce = stdout.split('\n')[0];
  const written = /^SELINUX=(\w+)/m.exec(stdout)?.[1]?.toLowerCase();
  return {
    inUse: modeOf(enforce),
    /** The mode in /etc/selinux/config, for the next boot; `undefined` if none is set. */
    onDisk:
      written === 'enforcing' || written === 'permissive' || written === 'disabled' ? written : undefined,
    policy: /^SELINUXTYPE=(\w+)/m.exec(stdout)?.[1] ?? '',
  };
}

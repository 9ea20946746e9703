import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { cgroupV1OrNone } from '../../../ansible/facts/host.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import type { Answer } from '../../../ssh/connection.ts';
import { type FileAccess, fileAccessScript, parseFileAccess } from '../../facts/file-access.ts';
import { binaryPath } from '../../rules/paths.ts';

/** Which cgroup controllers the kernel lacks, and where its command line can be changed. */
export interface CgroupBoot {
  /** Also true if that cannot be known because no cgroups are mounted. */
  readonly memory: boolean;
  /** The other controllers without which k3s exits: pids, and with cgroup v2 also cpu and cpuset. */
  readonly otherMissing?: readonly string[];
  /** Set if no cgroups are mounted: the version that OpenRC's service `cgroups` would mount, if the host has that service. */
  readonly unmounted?: { readonly serviceMounts: 1 | 2 | undefined };
  readonly hasK3s?: boolean;
  /** The file with the kernel's command line. */
  readonly file: string | undefined;
  /** The content of `file`. */
  readonly line: string;
  readonly access?: FileAccess;
  /** Ubuntu's staged boot files, which replace the current ones at the next boot. */
  readonly pending?: { readonly file: string; readonly line: string; readonly access?: FileAccess };
  /** With Arch on a Raspberry Pi, the command line is in a script for U-Boot that must be compiled (`mkscr`). */
  readonly ubootScript: string | undefined;
  /** The command line with which the kernel was started. */
  readonly startedWith: string;
}

const pendingFile = '/boot/firmware/new/cmdline.txt';

/** The file that a config.txt names for all models. Ubuntu 25.10 and newer has `os_prefix=current/`. */
const namedInConfig = `{ sub(/[ \\t\\r]+$/, "") } /^\\[/ { other = $0 != "[all]" }
!other && sub(/^os_prefix=/, "") { prefix = $0; next } !other && sub(/^cmdline=/, "") { name = $0 }
END { if (name == "") name = "cmdline.txt"; print (name ~ /^\\// ? substr(name, 2) : prefix name) }`;

/**
 * Reads the kernel's cgroup controllers and the boot files of a Raspberry Pi. Newer systems have a /boot/cmdline.txt that only refers
 * to the real file; it is skipped. From Linux 6.12 on, /proc/cgroups may omit controllers that only cgroup v2 has.
 * Source: /sys/fs/cgroup, /proc/cgroups, OpenRC's settings, /boot, /proc/cmdline. The controllers: pkg/cgroups and pkg/daemons/agent of k3s.
 */
export const cgroupBoot: Fact<CgroupBoot> = {
  key: 'host:cgroup-boot',
  sh: sh`needed=pids; version=2; on=; off=
if [ -r /sys/fs/cgroup/cgroup.controllers ]; then read -r on < /sys/fs/cgroup/cgroup.controllers; needed='cpu cpuset pids'
else
  version=$(${cgroupV1OrNone})
  while read -r name _ _ enabled; do if [ "$enabled" = 1 ]; then on="$on $name"; else off="$off $name"; fi; done 2> /dev/null < /proc/cgroups
fi
lacks() { case "$version: $off " in none:*" $1 "*) return 0 ;; none:*) return 1 ;; esac; case " $on " in *" $1 "*) return 1 ;; esac; }
if lacks memory; then echo no; else echo yes; fi
for name in $needed; do if lacks "$name"; then echo "=missing $name"; fi; done
if [ "$version" = none ]; then
  mode=
  if [ -f /etc/init.d/cgroups ] && command -v rc-service > /dev/null 2>&1; then
    mode=$(cat /etc/init.d/cgroups /etc/rc.conf /etc/rc.conf.d/*.conf /etc/conf.d/cgroups 2> /dev/null |
      sed -n -e 's/.*{rc_cgroup_mode:-\\([a-z]*\\)}.*/\\1/p' -e 's/^[[:space:]]*rc_cgroup_mode=[^a-z]*\\([a-z]*\\).*/\\1/p' | tail -n 1)
    mode=\${mode:-unified}
  fi
  echo "=unmounted \${mode:-none}"
fi
[ ! -x ${binaryPath} ] || echo '=k3s yes'
named=
for directory in /boot/firmware /boot; do
  if [ -f "$directory/config.txt" ]; then named=$directory/$(awk ${namedInConfig} "$directory/config.txt"); break; fi
done
# These files often end without a newline.
for f in "$named" /boot/firmware/current/cmdline.txt /boot/firmware/cmdline.txt /boot/cmdline.txt; do
  if [ -f "$f" ] && ! grep -qi 'do not edit\\|has moved' "$f"; then printf '=access '; ${fileAccessScript(sh`"$f"`)}; echo "=file $f"; cat "$f"; echo; break; fi
done
if [ "$f" = /boot/firmware/current/cmdline.txt ] && [ -f ${pendingFile} ]; then
  printf '=pending %s\\n=access-pending ' "$(head -n 1 ${pendingFile})"; ${fileAccessScript(sh`${pendingFile}`)}
fi
for f in /boot/boot.txt; do if [ -f "$f" ]; then echo "=uboot $f"; fi; done
if read -r line; then echo "=started $line"; fi < /proc/cmdline; true`,
  parse: parseCgroupBoot,
};

/** The parser of `cgroupBoot`: `yes` or `no` for the memory controller, then lines that begin with `=`. A file follows its line. */
export function parseCgroupBoot(answer: Answer): CgroupBoot {
  const [memory = '', ...rest] = answer.stdout.split('\n');
  if (memory !== 'yes' && memory !== 'no')
    throw new Error(`unexpected output ${JSON.stringify(answer.stdout + answer.stderr)}`);
  const at = rest.findIndex((line) => line.startsWith('=file '));
  const end = rest.findIndex((line, index) => index > at && line.startsWith('='));
  const text = at < 0 ? [] : rest.slice(at + 1, end < 0 ? undefined : end);
  const after = (mark: string): string | undefined => linesOf(answer.stdout, mark)[0];
  const mode = after('=unmounted');
  const pending = after('=pending')?.trim();
  return {
    memory: memory === 'yes',
    otherMissing: linesOf(answer.stdout, '=missing'),
    unmounted:
      mode === undefined
        ? undefined
        : { serviceMounts: mode === 'none' ? undefined : mode === 'unified' ? 2 : 1 },
    hasK3s: after('=k3s') !== undefined,
    file: after('=file'),
    line: text.find((line) => line.trim() !== '')?.trim() ?? '',
    access: parseFileAccess(after('=access') ?? ''),
    pending: pending
      ? { file: pendingFile, line: pending, access: parseFileAccess(after('=access-pending') ?? '') }
      : undefined,
    ubootScript: after('=uboot'),
    startedWith: after('=started') ?? '',
  };
}

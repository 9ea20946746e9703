import { raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';

/** The package manager lock and the process that holds it. */
export interface PackageLock {
  /** `unattended-upgr (process 812)`; `undefined` for a stale lock left by a crash. */
  readonly holder: string | undefined;
  readonly file: string;
}

/**
 * Prints `lock FILE PID NAME` for the first lock that is held. apt, rpm, dnf5 and apk use kernel locks; dnf, yum and zypper
 * use PID files; for pacman the file itself is the lock. Versions: docs/reference/other-programs.md.
 */
export const heldPackageLock: ShellScript = raw(`( set --
for f in /var/lib/apt/lists/lock /var/cache/apt/archives/lock /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock \\
  /run/yum.pid /var/cache/dnf/metadata_lock.pid /var/cache/dnf/download_lock.pid /var/lib/dnf/rpmdb_lock.pid /var/lib/dnf/system-repo.lock \\
  /run/zypp.pid /var/lib/rpm/.rpm.lock /usr/lib/sysimage/rpm/.rpm.lock /var/lib/pacman/db.lck /lib/apk/db/lock /usr/lib/apk/db/lock
do [ ! -e "$f" ] || set -- "$@" "$f"; done
uses() { for fd in /proc/$1/fd/*; do if [ "$fd" -ef "$file" ]; then pid=\${fd#/proc/}; pid=\${pid%%/*}; return 0; fi; done; return 1; }
[ $# = 0 ] || stat -c '%i %n' "$@" 2>/dev/null | while read -r inode file; do
  pid=
  case $file in
    *.pid) { read -r pid <"$file"; } 2>/dev/null; [ -n "$pid" ] && [ -d "/proc/$pid" ] || continue ;;
    *.lck) uses '[0-9]*' || [ -e "$file" ] || continue ;;
    *)
      # 1: POSIX  ADVISORY  WRITE 812 fe:01:1378446 0 EOF. Files of other file systems can have the same number.
      while read -r _ _ _ mode owner place _; do case $mode$place in WRITE*:"$inode") if uses "$owner"; then break; fi ;; esac; done </proc/locks
      [ -n "$pid" ] || continue ;;
  esac
  name=; { read -r name <"/proc/$pid/comm"; } 2>/dev/null
  echo "lock $file $pid $name"; break
done )`);

export function parsePackageLock(stdout: string): PackageLock | undefined {
  const [line] = linesOf(stdout, 'lock');
  if (line === undefined) return undefined;
  const [, file = '', pid = '', name = ''] = /^(\S+) (-?\d*) ?(.*)$/.exec(line) ?? [];
  return { file, holder: pid === '' ? undefined : `${name || 'another program'} (process ${pid})` };
}

/** Source: /proc/locks and the lock files of package managers. */
export const packageLock: Fact<PackageLock | undefined> = {
  key: 'package-lock',
  sh: sh`${heldPackageLock}; true`,
  parse: ({ stdout }) => parsePackageLock(stdout),
  volatile: true,
};

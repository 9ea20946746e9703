/**
 * FAT and exFAT, which hold the boot files of Raspberry Pis, store neither owners nor modes: the mount options give them to all files.
 * A chown to another owner fails, and a chmod succeeds without effect. Source: fs/fat/file.c of Linux.
 */
import { type ShellScript, sh } from '../../core/shell.ts';

/** Succeeds if the file is on such a filesystem. */
export function isOnFat(path: string | ShellScript): ShellScript {
  return sh`case $(stat -f -c %t -- ${path} 2>/dev/null) in 4d44|2011bab0) ;; *) false ;; esac`;
}

/** Gives a new file its owner and group. On FAT, a file that would have been the user's own may belong to the owner of the mount. */
export function chownNewFile(
  path: string | ShellScript,
  owner: string,
  group: string | undefined,
): ShellScript {
  return sh`refusal=$(chown ${group === undefined ? owner : `${owner}:${group}`} ${path} 2>&1) ||
  { [ ${owner} = "$(id -un)" ] && ${isOnFat(path)}; } || { printf '%s\\n' "$refusal" >&2; exit 1; }`;
}

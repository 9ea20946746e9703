import { type ShellScript, sh } from '../../core/shell.ts';

/** The kernel writes blanks, tabs, line ends and backslashes as octal numbers. */
const decoded = String.raw`function decoded(text,  done, at) {
  while ((at = index(text, "\\")) > 0) {
    done = done substr(text, 1, at - 1) sprintf("%c", substr(text, at + 1, 1) * 64 + substr(text, at + 2, 1) * 8 + substr(text, at + 3, 1))
    text = substr(text, at + 4)
  }
  return done text
}`;

/** A directory that is mounted onto itself shows what the mount below it has at that place. */
const program = `${decoded}
{ order[NR] = $1; parent[$1] = $2; device[$1] = $3; root[$1] = ($4 == "/" ? "" : $4); point[$1] = ($5 == "/" ? "" : $5) }
END {
  for (line = 1; line <= NR; line++) {
    id = order[line]; below = parent[id]; path = decoded(point[id])
    onto_itself = (below in point) && device[id] == device[below] && root[id] == root[below] substr(point[id], length(point[below]) + 1)
    if ((onto_itself && path == ENVIRON["self_bound"]) == (ENVIRON["wanted"] == "self")) print path
  }
}`;

/**
 * Shell functions for mount points. `read_mounts [DIRECTORY]` reads them into `$mounts`, one a line, without the mounts of that directory
 * onto itself. `self_mounts DIRECTORY` prints those. None of them touches a mount, whose server may be away.
 * @see https://man7.org/linux/man-pages/man5/proc_pid_mountinfo.5.html
 */
export const mountFunctions: ShellScript = sh`nl='
'
mount_points() { wanted=$1 self_bound=\${2:-none} LC_ALL=C awk ${program} /proc/self/mountinfo; }
self_mounts() { mount_points self "$1"; }
read_mounts() { mounts=$nl$(mount_points others "$1")$nl || { echo 'cannot read the mounts of the host' >&2; exit 1; }; }
is_mount() { case $mounts in *"$nl$1$nl"*) ;; *) return 1 ;; esac; }
has_mounts() { case $mounts in *"$nl$1"/*) ;; *) return 1 ;; esac; }`;

import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { fileLayout, keptOnOwnDisk, sharedWithOtherKubelets } from '../rules/file-layout.ts';
import { binaryPath, kubeletFolder } from '../rules/paths.ts';
import { writtenRecord } from './written-files.ts';

/** The kernel escapes spaces, tabs, newlines and backslashes in octal. */
const decoded = String.raw`function decoded(text,  done, at) {
  while ((at = index(text, "\\")) > 0) {
    done = done substr(text, 1, at - 1) sprintf("%c", substr(text, at + 1, 1) * 64 + substr(text, at + 2, 1) * 8 + substr(text, at + 3, 1))
    text = substr(text, at + 4)
  }
  return done text
}`;

/** Detects directories that are bind-mounted onto themselves: same device and path as in the parent mount. */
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
 * Shell functions for mount points. `read_mounts [DIRECTORY]` reads them into `$mounts`, one a line, without the mounts of that
 * directory onto itself. `self_mounts DIRECTORY` prints those. None of them accesses a mount, because its file server may be
 * unreachable.
 * @see https://man7.org/linux/man-pages/man5/proc_pid_mountinfo.5.html
 */
const mountFunctions: ShellScript = sh`nl='
'
mount_points() { wanted=$1 self_bound=\${2:-none} LC_ALL=C awk ${program} /proc/self/mountinfo; }
self_mounts() { mount_points self "$1"; }
read_mounts() { mounts=$nl$(mount_points others "$1")$nl || { echo 'cannot read the mounts of the host' >&2; exit 1; }; }
is_mount() { case $mounts in *"$nl$1$nl"*) ;; *) return 1 ;; esac; }
has_mounts() { case $mounts in *"$nl$1"/*) ;; *) return 1 ;; esac; }`;

/**
 * Succeeds if the directories of the kubelet belong to another Kubernetes: one that runs, or one that is installed where k3s is not.
 */
export const hasOtherKubelet: ShellScript = sh`{ [ -L /run/systemd/units/invocation:rke2-server.service ] || [ -L /run/systemd/units/invocation:rke2-agent.service ] ||
  { [ -L /run/systemd/units/invocation:kubelet.service ] && [ -e /etc/kubernetes/kubelet.conf ]; } ||
  { [ ! -e ${binaryPath} ] && { [ -d /var/lib/rancher/rke2/agent ] || [ -e ${kubeletFolder}/kubeadm-flags.env ]; }; }; }`;

/** A config file with one of these keys would join the next k3s installation to the old cluster, or contains a cluster secret. */
const clusterKeys = `^([^#]*[{,[:space:]])?["']?(token|agent-token|server|cluster-init|datastore-endpoint|etcd-s3-secret-key)["']?[[:space:]]*:`;

const kindOf = raw(`kind_of() {
  kind=foreign
  case $2 in lost+found) kind=ignored; return ;; .fleet-*~|.fleet-*.part) kind=inner; return ;; esac
  case $1 in
    inner) kind=inner ;;
${Object.entries(fileLayout)
  .map(
    ([directory, entries]) =>
      `    ${directory}) case $2 in ${entries.map(([patterns, kind]) => `${patterns.replaceAll(' ', '|')}) kind=${kind} ;; `).join('')}esac ;;`,
  )
  .join('\n')}
  esac
}`);

/**
 * The one place that decides which files on a node belong to k3s and fleet: shell functions that compare a directory with
 * `fileLayout`.
 *
 * `walk KIND PATH` follows links and enters mounts only where the layout has a directory, and never treats the link or mount
 * point itself as the cluster's. It calls these hooks, which are no-ops until a script redefines them:
 * - `on_own PATH NAME KIND` for a file or a tree of the cluster. PATH is physical, NAME is the path by which k3s knows it.
 * - `on_directory PATH NAME KIND PINNED` before the entries of a directory. PINNED is not empty for a mount point or the target
 * of a link.
 * - `on_emptied PATH` after them, if the directory can be removed too.
 * - `on_kept WHAT PATH` for every path that is preserved.
 *
 * `read_mounts` comes first. `$recorded` has the paths that fleet has written, one a line. `$unmounted` is set if the mounts in
 * runtime trees are no longer expected to go away. With `$other_kubelet` the directories that it shares with k3s stay.
 * With `$keeps_volumes` the local volumes stay, and with `$keeps_identity` the files of that kind.
 *
 * The functions call each other, so that they keep their state in their arguments: POSIX sh has no other local variables.
 */
export const ownFileFunctions: ShellScript = sh`${mountFunctions}
recorded=$nl unmounted= other_kubelet= keeps_volumes= keeps_identity=
on_own() { :; }; on_directory() { :; }; on_emptied() { :; }; on_kept() { :; }
${kindOf}
exists() { [ -e "$1" ] || [ -L "$1" ]; }
physical() { cd -P "$1/" 2> /dev/null || return 1; real=\${PWD%/}; cd /; }
is_recorded() { case $recorded in *"$nl$1$nl"*) ;; *) return 1 ;; esac; }
walk() { parent_kind=; if physical "\${2%/*}"; then visit "$1" "$real/\${2##*/}" "$2" || :; fi; }
stays() { on_kept "$1" "$2"; return 1; }
visit() {
  is_mount "$2" || exists "$2" || return 0
  case $1 in
    ignored) return 1 ;;
    foreign) stays file "$2" ;;
    file|state|kubeconfig|recorded|config) visit_file "$@" ;;
    identity) [ -z "$keeps_identity" ] && visit_file "$@" ;;
    volume) if [ -n "$keeps_volumes" ]; then stays storage "\${2%/*}"; else visit_tree "$@"; fi ;;
    tree|inner|runtime|pod) visit_tree "$@" ;;
    ${raw(sharedWithOtherKubelets.join('|'))}) if [ -n "$other_kubelet" ]; then stays file "$2"; else visit_directory "$@"; fi ;;
    *) visit_directory "$@" ;;
  esac
}
visit_file() {
  if is_mount "$2"; then stays mount "$2"; return; fi
  if [ -d "$2" ] && [ ! -L "$2" ]; then stays file "$2"; return; fi
  case $1 in
    recorded) is_recorded "$3" || stays file "$2" || return ;;
    config) is_recorded "$3" || { [ -f "$2" ] && grep -Eqs ${clusterKeys} "$2"; } || stays file "$2" || return ;;
  esac
  if [ -L "$2" ]; then
    case $1 in
      state|kubeconfig)
        target=$(readlink -f "$2") && for suffix in '' -wal -shm; do
          if [ -f "$target$suffix" ] && ! is_mount "$target$suffix"; then on_own "$target$suffix" "$3$suffix" linked; fi
        done
        [ "$1" = kubeconfig ] || stays link "$2" || return ;;
      recorded|config) [ ! -e "$2" ] || on_kept file "$(readlink -f "$2")" ;;
    esac
  fi
  on_own "$2" "$3" file
}
visit_tree() {
  if is_mount "$2"; then stays mount "$2"; return; fi
  if [ -L "$2" ] && [ "$1" != inner ]; then stays link "$2"; return; fi
  if [ "$1" = pod ]; then
    case \${2##*/} in
      ????????-????-????-????-????????????|????????????????????????????????) [ -d "$2" ] ;;
      *) [ -d "$2/volumes" ] || [ -e "$2/etc-hosts" ] ;;
    esac || stays file "$2" || return
    set -- runtime "$2" "$3"
  fi
  if [ "$1" = volume ] && [ ! -d "$2" ]; then stays file "$2"; return; fi
  if ! has_mounts "$2" || { [ "$1" = runtime ] && [ -z "$unmounted" ]; }; then on_own "$2" "$3" "$1"; return; fi
  on_directory "$2" "$3" "$1" ''
  visit_entries inner "$2" "$3"
}
visit_directory() {
  if [ -L "$2" ] || is_mount "$2"; then
    case $1 in ${raw(keptOnOwnDisk.join('|'))}) stays "$1" "$2"; return ;; esac
    if [ -L "$2" ]; then on_kept link "$2"; else on_kept mount "$2"; fi
    physical "$2" || return 1
    set -- "$1" "$real" "$3"
    on_directory "$2" "$3" "$1" pinned
    visit_entries "$@"
    return 1
  fi
  [ -d "$2" ] || stays file "$2" || return
  on_directory "$2" "$3" "$1" ''
  visit_entries "$@" && ! is_pinned "$2" && on_emptied "$2"
}
visit_entries() {
  set -- "$1" "$2" "$3" 0
  for entry in "$2"/* "$2"/.[!.]* "$2"/..?*; do
    name=\${entry#"$2"/} parent_kind=$1; kind_of "$1" "$name"
    visit "$kind" "$entry" "$3/$name" || set -- "$1" "$2" "$3" 1
  done
  return "$4"
}
directories=0
remember_directory() { directories=$((directories + 1)); eval "directory_$directories=\\$1 kind_$directories=\\$3 pinned_$directories=\\$4"; }
# Sets $directory, $its_kind and $pinned to the next one that was remembered.
next_directory() { [ "$index" -lt "$directories" ] && index=$((index + 1)) && eval "directory=\\$directory_$index its_kind=\\$kind_$index pinned=\\$pinned_$index"; }
# The source of a bind mount or the target of a link can also be reached as a plain directory.
is_pinned() {
  index=0
  while next_directory; do if [ -n "$pinned" ] && [ "$1" -ef "$directory/" ]; then return 0; fi; done
  return 1
}`;

/** Reads the paths of the config files, manifests and snapshots that fleet has written into `$recorded`. */
export const readRecord: ShellScript = sh`recorded=$nl$([ ! -r ${writtenRecord} ] || while read -r _ path; do printf '%s\\n' "$path"; done < ${writtenRecord})$nl`;

/** Defines `walk` hooks that delete. They set `$failed` on error. */
export const deleteWhileWalking: ShellScript = sh`failed=
on_own() { rm -rf -- "$1" || failed=yes; }
on_emptied() { rmdir -- "$1" || failed=yes; }
on_directory() { :; }`;

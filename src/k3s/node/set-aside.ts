import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { deleteWhileWalking, ownFileFunctions } from '../facts/own-files.ts';
import { nextDatabase } from '../facts/restore-state.ts';

/**
 * Shell functions that move a server's data. Mount points, symlinks and unmanaged files stay in place. Each function exits the
 * script on failure.
 * - `delete_own KIND PATH`
 * - `copy_own KIND FROM TO` makes hard links where both are on one file system.
 * - `set_aside KIND FROM TO` deletes only after TO is complete. If TO exists, an interrupted run has made it, and what is in FROM
 * is either in TO or was made by a k3s that started meanwhile.
 * - `server_kind NAME` sets `$kind` for an entry of the `server` directory.
 */
export const serverDataFunctions: ShellScript = sh`${ownFileFunctions}
read_mounts
server_kind() { kind_of server "$1"; }
delete_own() {
  ${deleteWhileWalking}
  walk "$1" "$2"; [ -z "$failed" ] || exit 1
}
copy_own() {
  copy_from=$2 copy_to=$3 failed=
  on_emptied() { :; }
  on_directory() { mkdir -p "$copy_to\${2#"$copy_from"}" || failed=yes; }
  on_own() {
    copy=$copy_to\${2#"$copy_from"}
    # SQLite keeps its log beside the target of a link.
    case $copy in *-wal|*-shm) suffix=-\${copy##*-} ;; *) suffix= ;; esac
    if [ -L "\${copy%"$suffix"}" ]; then copy=$(readlink -f "\${copy%"$suffix"}")$suffix; fi
    if [ -d "$1" ] && [ ! -L "$1" ]; then set -- "$1/."; fi
    cp -al "$1" "$copy" 2> /dev/null || cp -a "$1" "$copy" || failed=yes
  }
  walk "$1" "$2"; [ -z "$failed" ] || exit 1
}
set_aside() {
  if ! exists "$3"; then
    staged=\${3%/*}/.fleet-aside~; rm -rf "$staged"
    (copy_own "$1" "$2" "$staged") || { rm -rf "$staged"; exit 1; }
    if exists "$staged"; then sync; mv "$staged" "$3" || exit 1; sync; fi
  fi
  delete_own "$1" "$2"
}`;

/** Moves entries of the `server` directory into `$aside`. */
export function setAsideFromServer(dataFolder: string, names: readonly string[]): ShellScript {
  return lines(
    sh`for shared in ${names}; do`,
    sh`  server_kind "$shared"; set_aside "$kind" ${dataFolder}/server/"$shared" "$aside/$shared"`,
    sh`done`,
  );
}

/**
 * Removes the directory that marks an unfinished move, with the copy of a database in it. Older fleet versions also moved the
 * snapshots and the rest of `db` there; those files are moved back.
 */
export function endMove(dataFolder: string): ShellScript {
  return sh`next=${nextDatabase(dataFolder)} db=${dataFolder}/server/db
if [ -d "$next" ]; then
  mkdir -p "$db"; delete_own replaced "$next"
  for left in "$next"/* "$next"/.[!.]* "$next"/..?*; do
    if ! exists "$left"; then continue; elif ! exists "$db/\${left##*/}"; then mv "$left" "$db/"; continue; fi
    find "$left" -mindepth 1 -maxdepth 1 -exec mv {} "$db/\${left##*/}/" ';'; rmdir "$left"
  done
  if [ -L "$next" ]; then rm "$next"; elif [ -d "$next" ]; then rmdir "$next"; fi
fi`;
}

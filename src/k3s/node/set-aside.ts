import { lines, type ShellScript, sh } from '../../core/shell.ts';
import { nextDatabase, sharedBootstrapFiles } from '../facts/aside-folders.ts';
import { keepToken } from '../facts/old-tokens.ts';
import { deleteWhileWalking, ownFileFunctions } from '../facts/own-files.ts';

/**
 * Shell functions that move a server's data. Mount points, symlinks and unmanaged files stay in place. Each function exits the
 * script on failure.
 * - `has_own KIND PATH` tests whether `delete_own` would delete a file.
 * - `delete_own KIND PATH`
 * - `copy_own KIND FROM TO` makes hard links where both are on one file system, unless `$real_copies` is set.
 * - `set_aside KIND FROM TO` deletes only after TO is complete. If TO exists, an interrupted run has made it, and what is in FROM
 * is either in TO or was made by a k3s that started meanwhile.
 * - `server_kind NAME` sets `$kind` for an entry of the `server` directory.
 */
export const serverDataFunctions: ShellScript = sh`${ownFileFunctions}
read_mounts; real_copies=
server_kind() { kind_of server "$1"; }
has_own() {
  found_own=
  on_own() { found_own=yes; }; on_directory() { :; }; on_emptied() { :; }
  walk "$1" "$2"; [ -n "$found_own" ]
}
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
    { [ -z "$real_copies" ] && cp -al "$1" "$copy" 2> /dev/null; } || cp -a "$1" "$copy" || failed=yes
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

/**
 * Leaves the server without a database and credentials. The first time they move to `$aside`. What a failed restore or a k3s has made
 * since moves to a new directory `db-discarded-TIME`. Every file of a database is kept, usable or not: k3s may have written it after the
 * server was classified. Needs `serverDataFunctions` and `set -e`.
 */
export function emptyServer(dataFolder: string): ShellScript {
  const move = sh`set_aside database "$server/db" "$aside"; mkdir -p "$aside"
  ${setAsideFromServer(dataFolder, sharedBootstrapFiles)}`;
  return sh`server=${dataFolder}/server
[ -d "$aside" ] || mkdir -p ${nextDatabase(dataFolder)}
if [ -d ${nextDatabase(dataFolder)} ]; then
  ${keepToken(dataFolder)}
  ${move}
elif [ -e "$aside/state.db" ] && ! exists "$aside/token"; then
  # Earlier releases did not mark the move of SQLite as unfinished.
  ${setAsideFromServer(dataFolder, sharedBootstrapFiles)}
fi
${endMove(dataFolder)}
if has_own database "$server/db"; then
  first=$aside number=$(date +%s)
  while exists "$server/db-discarded-$number"; do number=$((number + 1)); done
  aside=$server/db-discarded-$number
  ${move}
  aside=$first
fi
delete_own database "$server/db"
for shared in ${[...sharedBootstrapFiles]}; do server_kind "$shared"; delete_own "$kind" "$server/$shared"; done`;
}

/** Copies entries of `$aside` into the emptied `server` directory. k3s writes them in place, so hard links would change `$aside` too. */
export function copyCredentialsBack(dataFolder: string, names: readonly string[]): ShellScript {
  const copies = names.map(
    (name) => sh`server_kind ${name}; copy_own "$kind" "$aside"/${name} ${dataFolder}/server/${name}`,
  );
  return lines(sh`real_copies=yes`, ...copies, sh`real_copies=`);
}

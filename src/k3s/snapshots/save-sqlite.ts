import { type ShellScript, sh } from '../../core/shell.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { checkSqliteFunction, damagedCode } from './check-sqlite.ts';
import { sqliteSuffix } from './rules/sqlite-snapshot.ts';
import { snapshotFolderOf } from './snapshot-folder.ts';
import { writeTarFunction } from './tar-functions.ts';

/**
 * How often the copy is retried because SQLite restarted its WAL, which happens about once a minute with k3s idle. After that, k3s is
 * paused for the copy.
 */
const attempts = 20;

/** The file tells of a failure before the pipe. It is removed instead of created, which also works on a full disk. */
const compressedTar: ShellScript = sh`touch incomplete || failed
{ write_tar state.db* SHA256SUMS && rm incomplete; } | gzip > snapshot && [ ! -e incomplete ] || failed`;

/**
 * Saves SQLite as one file while k3s runs. k3s has no command for it, and few hosts have `sqlite3`.
 * SQLite changes `state.db` only by checkpointing pages from its WAL, `state.db-wal`. So copying the database first and the WAL second
 * is consistent unless the WAL was restarted in between: the WAL has every page that changed during the copy, and SQLite replays it
 * when the copy is opened. A restarted WAL has a new salt in its first 32 bytes. `state.db-shm` is rebuilt from the WAL.
 * @see https://www.sqlite.org/fileformat2.html#walformat
 * @param prefix the name without the time, NAME-NODE. The script sets `$saved` to the whole path
 * @param ifDamaged the advice with which the script fails for a damaged database. Without it, such a database is saved too
 */
export function saveSqlite(node: K3sNodeView, prefix: string | ShellScript, ifDamaged?: string): ShellScript {
  const isCompressed = k3sSetting(node, 'etcd-snapshot-compress') === 'true';
  const needsGzip = sh`command -v gzip > /dev/null || { echo 'gzip is not installed, and etcd-snapshot-compress needs it' >&2; exit 1; }`;
  const check = sh`${checkSqliteFunction}
${isCompressed ? sh`gzip -dc < snapshot | check_sqlite` : sh`check_sqlite < snapshot`} || {
  [ $? != ${damagedCode} ] || echo "$db/state.db is damaged, so no snapshot was saved. "${ifDamaged ?? ''} >&2; exit 1
}`;
  return sh`${writeTarFunction}
set -e; umask 077
${isCompressed ? needsGzip : []}
db=${`${node.settings.k3sServerLocation}/server/db`} folder=${snapshotFolderOf(node)}
mkdir -p "$folder"
for old in "$folder"/.fleet-sqlite.*~; do
  pid=\${old##*.}; [ ! -d "$old" ] || kill -0 "\${pid%?}" 2> /dev/null || rm -rf "$old"
done
work=$folder/.fleet-sqlite.$$~
paused=
trap '[ -z "$paused" ] || kill -CONT "$paused"; rm -rf "$work"' EXIT
trap 'exit 1' HUP INT PIPE TERM
# 127 is the exit code for a missing program, which the shell has named.
failed() { [ $? = 127 ] || echo "$(df -Pk "$folder" | awk 'NR == 2 { print $4 }') KiB are free in $folder" >&2; exit 1; }
log() { if [ -s "$db/state.db-wal" ]; then head -c 32 "$db/state.db-wal" | sha256sum; else stat -c '%Y %s' "$db/state.db"; fi; }
mkdir "$work" || failed
left=${attempts}
while :; do
  before=$(log)
  cp "$db/state.db" "$work/state.db" || failed
  [ ! -e "$db/state.db-wal" ] || cp "$db/state.db-wal" "$work/state.db-wal" || failed
  [ "$before" != "$(log)" ] || break
  left=$((left - 1))
  case $left in
    0) paused=$(systemctl show -p MainPID --value k3s 2> /dev/null || pgrep -o -x 'k3s-server|k3s')
      [ "\${paused:-0}" != 0 ] && kill -STOP "$paused" || paused= ;;
    -3) echo 'SQLite changed during each copy' >&2; exit 1 ;;
  esac
done
[ -z "$paused" ] || { kill -CONT "$paused"; paused=; }
cd "$work"
sha256sum state.db* > SHA256SUMS || failed
${isCompressed ? compressedTar : sh`write_tar state.db* SHA256SUMS > snapshot || failed`}
${ifDamaged === undefined ? [] : check}
sync snapshot 2> /dev/null || sync
saved="$folder/"${prefix}"-$(date +%s)"${sqliteSuffix(isCompressed)}
mv snapshot "$saved"`;
}

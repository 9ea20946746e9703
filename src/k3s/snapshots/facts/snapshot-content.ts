import { posix } from 'node:path';
import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { lines, type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { checkSqliteFunction, damagedCode } from '../check-sqlite.ts';
import {
  contentIn,
  fragmentPattern,
  type InspectedSnapshot,
  isEmptied,
  type SnapshotContent,
} from '../rules/snapshot-content.ts';
import { isSqliteSnapshot } from '../rules/sqlite-snapshot.ts';

/**
 * Defines `unpacked FILE` and `fragments FILE`. Few hosts have unzip, so gzip inflates the only entry of a zip file behind a header of its
 * own, and then fails on the missing trailer. grep gets lines that end at NUL bytes, because BusyBox cannot search beyond one.
 */
const readFunctions: ShellScript = sh`export LC_ALL=C
unpacked() {
  case $1:$(od -An -tx1 -N 2 "$1") in
    *.sqlite.tar*:*1f*8b) gzip -dc < "$1" ;;
    *.zip:*) start=$(od -An -tu1 -j 26 -N 4 "$1" | awk '{ print 31 + $1 + $3 + 256 * ($2 + $4) }')
      { printf '\\037\\213\\010\\000\\000\\000\\000\\000\\000\\003'; tail -c "+$start" "$1"; } | gzip -dc ;;
    *) cat "$1" ;;
  esac 2> /dev/null
}
fragments() {
  printf 'fragments '
  unpacked "$1" | tr -s '\\000' | tr '\\n\\000' '\\177\\n' | grep -aoE ${fragmentPattern} | base64 | tr -d '\\n'
  echo =
}`;

/**
 * Defines `inspect_etcd FILE` and `inspect_sqlite FILE`, which print `fragments` and `state`. The state of a compressed snapshot is
 * `unknown` where the host's gzip may be the cause. An etcd snapshot ends with the sha256 of all before it. Source: `copyAndVerifyDB`
 * in etcdutl/snapshot of etcd.
 */
const inspectFunctions: ShellScript = sh`${readFunctions}
${checkSqliteFunction}
has_checksum() {
  case $1 in *.zip) tail -c 22 "$1" | od -An -tx1 -N 4 | grep -q '50 4b 05 06' || return ;; esac
  sum=$(unpacked "$1" | head -c -32 | sha256sum)
  [ "\${sum%% *}" = "$(unpacked "$1" | tail -c 32 | od -An -v -tx1 | tr -d ' \\n')" ]
}
inspect_etcd() {
  fragments "$1"
  if has_checksum "$1"; then echo state intact; else case $1 in *.zip) echo state unknown ;; *) echo state damaged ;; esac; fi
}
inspect_sqlite() {
  fragments "$1"; unpacked "$1" | check_sqlite
  case $?:$(od -An -tx1 -N 2 "$1"):$(command -v gzip) in
    0:*) echo state intact ;;
    *1f*8b:) echo state unknown ;;
    ${damagedCode}:*) echo state damaged ;;
    *) echo state unknown ;;
  esac
}`;

function inspect(path: string): ShellScript {
  return isSqliteSnapshot(path) ? sh`inspect_sqlite ${path}` : sh`inspect_etcd ${path}`;
}

/** A snapshot as its server has read it. */
export interface ReadSnapshot extends SnapshotContent {
  /** `undefined` if the server cannot tell. */
  readonly isDamaged: boolean | undefined;
}

function snapshotsIn(stdout: string, names: readonly string[]): readonly ReadSnapshot[] {
  const states = linesOf(stdout, 'state');
  return linesOf(stdout, 'fragments').map((encoded, index) => {
    const content = contentIn(
      Buffer.from(encoded, 'base64')
        .toString('latin1')
        .split('\n')
        .map((fragment) => fragment.replaceAll('\x7f', '\n')),
    );
    const state = states[index];
    if (state === 'intact') return { ...content, isDamaged: isEmptied(names[index] ?? '', content) };
    return { ...content, isDamaged: state === 'damaged' ? true : undefined };
  });
}

/** No further snapshot is read after this time, so that a list stays quick. */
const listingBudgetS = 15;

/** The contents of the first of these snapshots, as far as there is time. */
export function snapshotContents(
  folder: string,
  names: readonly string[],
): Fact<ReadonlyMap<string, ReadSnapshot>> {
  return {
    key: `k3s:snapshot-contents:${folder}:${names.join('/')}`,
    sh: lines(
      inspectFunctions,
      sh`end=$(($(date +%s) + ${listingBudgetS}))`,
      ...names.map(
        (name) => sh`[ "$(date +%s)" -lt "$end" ] || exit 0; ${inspect(posix.join(folder, name))}`,
      ),
    ),
    parse: ({ stdout }) => new Map(snapshotsIn(stdout, names).map((one, index) => [names[index] ?? '', one])),
  };
}

/** Reads a snapshot on its server. It gives `undefined` for one that the server cannot verify. */
export function inspectedSnapshot(path: string): Fact<InspectedSnapshot | undefined> {
  return {
    key: `k3s:inspected-snapshot:${path}`,
    sh: lines(inspectFunctions, inspect(path)),
    parse: ({ stdout }) => {
      const [read] = snapshotsIn(stdout, [path]);
      return read?.isDamaged === undefined ? undefined : { ...read, isDamaged: read.isDamaged };
    },
  };
}

import { posix } from 'node:path';
import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import {
  contentIn,
  fragmentPattern,
  type InspectedSnapshot,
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

function contentsIn(stdout: string): readonly SnapshotContent[] {
  return linesOf(stdout, 'fragments').map((encoded) =>
    contentIn(
      Buffer.from(encoded, 'base64')
        .toString('latin1')
        .split('\n')
        .map((fragment) => fragment.replaceAll('\x7f', '\n')),
    ),
  );
}

/** No further snapshot is read after this time, so that a list stays quick. */
const listingBudgetS = 15;

/** The contents of the first of these snapshots, as far as there is time. */
export function snapshotContents(
  folder: string,
  names: readonly string[],
): Fact<ReadonlyMap<string, SnapshotContent>> {
  return {
    key: `k3s:snapshot-contents:${folder}:${names.join('/')}`,
    sh: sh`${readFunctions}
end=$(($(date +%s) + ${listingBudgetS}))
for file in ${names.map((name) => posix.join(folder, name))}; do
  [ "$(date +%s)" -lt "$end" ] || break
  fragments "$file"
done`,
    parse: ({ stdout }) => new Map(contentsIn(stdout).map((content, index) => [names[index] ?? '', content])),
  };
}

/**
 * Reads a snapshot on its server. It gives `undefined` for a compressed one that it cannot verify, because the host's gzip may be the
 * cause. An etcd snapshot ends with the sha256 of all before it. Source: `copyAndVerifyDB` in etcdutl/snapshot of etcd.
 */
export function inspectedSnapshot(path: string): Fact<InspectedSnapshot | undefined> {
  const verify = sh`case $file in *.zip) tail -c 22 "$file" | od -An -tx1 -N 4 | grep -q '50 4b 05 06' || exit 0 ;; esac
sum=$(unpacked "$file" | head -c -32 | sha256sum)
[ "\${sum%% *}" = "$(unpacked "$file" | tail -c 32 | od -An -v -tx1 | tr -d ' \\n')" ] || exit 0`;
  return {
    key: `k3s:inspected-snapshot:${path}`,
    sh: sh`${readFunctions}
file=${path}
${isSqliteSnapshot(path) ? [] : verify}
fragments "$file"`,
    parse: ({ stdout, code }) => {
      const [content] = contentsIn(stdout);
      if (content !== undefined) return { ...content, isDamaged: false };
      return code !== 0 || path.endsWith('.zip') ? undefined : { ...contentIn([]), isDamaged: true };
    },
  };
}

import { posix } from 'node:path';
import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';

/** What a node has of a directory. Its times are by the clock of the control node, which also dates the backups. */
export interface MeasuredDirectory {
  readonly path: string;
  /** It has only directories. */
  readonly isEmpty: boolean;
  /** Absent if it could not be measured in time. Then `writtenAtMs` is the earliest that it can be. */
  readonly usedBytes: number | undefined;
  readonly writtenAtMs: number;
  /** 0 if `stat` or the file system does not tell it. */
  readonly bornAtMs: number;
}

interface Search {
  /** Their directories `pvc-*` are measured, unless `owned` has their names. */
  readonly parents: readonly string[];
  readonly owned: readonly string[];
  /** These are measured in any case. */
  readonly paths: readonly string[];
  readonly withinS: number;
}

const measureProgram = `$1 == "end" { printf "%d %.0f %d", (written ? now - written : 0), ($2 < 2 ? used : -1), (files || $2 > 0); next }
{ used += $1 * 512; if ($2 > written) written = $2; if ($3 !~ /^d/) files = 1 }`;

/** The directories beside the volumes of a node that none of them owns. */
export function spareDirectories(search: Search): Fact<readonly MeasuredDirectory[]> {
  const { parents, owned, paths, withinS } = search;
  return {
    key: `k3s:spare-directories:${JSON.stringify(search)}`,
    sh: sh`now=$(date +%s); owned=${`/${owned.map((path) => posix.basename(path)).join('/')}/`}
measure() {
  [ -d "$1" ] || return 0
  left=$((now + ${Math.ceil(scaled(withinS))} - $(date +%s))); born=$(stat -L -c %W "$1")
  case $born in '' | 0 | *[!0-9]*) born=never ;; *) born=$((now - born)) ;; esac
  found=$({ stat -L -c '0 %Y d' "$1"; [ "$left" -gt 0 ] && timeout "$left" find "$1/" -xdev -exec stat -c '%b %Y %A' {} + 2> /dev/null
    echo "end $((left > 0 ? $? : 124))"; } | awk -v now="$now" ${measureProgram})
  printf 'directory %s %s %s\\n' "$born" "$found" "$1"
}
for path in ${paths}; do measure "$path"; done
for parent in ${parents}; do
  for path in "$parent"/pvc-*; do case $owned in *"/\${path##*/}/"*) ;; *) measure "$path" ;; esac; done
done`,
    parse: ({ stdout }) => {
      const found = linesOf(stdout, 'directory').map((line): readonly [string, MeasuredDirectory] => {
        const [bornAgoS, writtenAgoS, bytes, hasFiles, ...words] = line.split(' ');
        const path = words.join(' ');
        const directory = {
          path,
          isEmpty: hasFiles === '0',
          usedBytes: Number(bytes) < 0 ? undefined : Number(bytes),
          writtenAtMs: Date.now() - Number(writtenAgoS) * 1000,
          bornAtMs: Date.now() - Number(bornAgoS) * 1000 || 0,
        };
        return [path, directory];
      });
      return [...new Map(found).values()];
    },
    volatile: true,
  };
}

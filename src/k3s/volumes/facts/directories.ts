import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import { scaled } from '../../../core/timeout-factor.ts';
import type { Fact } from '../../../engine/fact.ts';

/** What a node tells about the directories of volumes. Results are by position, because a path can hold any character. */

function pathsAt(stdout: string, word: string, paths: readonly string[]): readonly string[] {
  return linesOf(stdout, word).flatMap((index) => paths[Number(index)] ?? []);
}

export function forEachPath(paths: readonly string[], each: ShellScript): ShellScript {
  return sh`index=0
for path in ${paths}; do
${each}
index=$((index + 1))
done`;
}

/** Those of the paths that exist. */
export function existingPaths(paths: readonly string[]): Fact<readonly string[]> {
  return {
    key: `k3s:existing-paths:${JSON.stringify(paths)}`,
    sh: forEachPath(paths, sh`[ ! -e "$path" ] || echo "exists $index"`),
    parse: ({ stdout }) => pathsAt(stdout, 'exists', paths),
    volatile: 'cluster',
  };
}

/**
 * Defines `is_used DIRECTORY`: the kubelet or a container has mounted it, or a part of it. A container that has the host's / keeps the
 * kubelet's mounts of the past, so those count only in the host's namespace.
 */
export const isUsedFunction: ShellScript = sh`is_used() {
  { sed 's/^/host /' /proc/self/mountinfo; cat /proc/[0-9]*/mountinfo 2> /dev/null | sed 's/^/other /'; } |
    within="/$({ readlink -f "$1" || echo "$1"; } | sed 's|.*/\\(pvc-[^/]*\\)|\\1|; s|^/.*/\\([^/]*/[^/]*\\)$|\\1|; s/ /\\\\040/g')/" awk '
      index($5 "/", ENVIRON["within"]) && ($1 == "host" || $6 !~ /\\/pods\\//) { found = 1 }
      END { exit !found }'
}`;

/** Those of the directories that pods have mounted. */
export function usedPaths(paths: readonly string[]): Fact<readonly string[]> {
  return {
    key: `k3s:used-paths:${JSON.stringify(paths)}`,
    sh: sh`${isUsedFunction}
${forEachPath(paths, sh`! is_used "$path" || echo "used $index"`)}`,
    parse: ({ stdout }) => pathsAt(stdout, 'used', paths),
    volatile: true,
  };
}

/** Those of the directories that a rename would not take along whole: links, mount points, and those with a mount in them. */
export function fixedPaths(paths: readonly string[]): Fact<readonly string[]> {
  return {
    key: `k3s:fixed-paths:${JSON.stringify(paths)}`,
    sh: forEachPath(
      paths,
      sh`if [ ! -e "$path" ]; then :
elif [ -L "$path" ] || within="$(readlink -f "$path" | sed 's/ /\\\\040/g')/" awk 'index($5 "/", ENVIRON["within"]) == 1 { found = 1 } END { exit !found }' /proc/self/mountinfo
then echo "fixed $index"; fi`,
    ),
    parse: ({ stdout }) => pathsAt(stdout, 'fixed', paths),
    volatile: true,
  };
}

export interface DirectorySize {
  /** On the disk. */
  readonly usedBytes: number;
  /** With the holes of sparse files filled, and without the compression of the file system. */
  readonly filledBytes: number;
  readonly inodes: number;
}

/** By path, of the directories that can be measured in time. The names of a file share its size. */
export function directorySizes(
  paths: readonly string[],
  withinS: number,
): Fact<ReadonlyMap<string, DirectorySize>> {
  return {
    key: `k3s:directory-sizes:${withinS}:${JSON.stringify(paths)}`,
    sh: sh`last_second=$(($(date +%s) + ${Math.ceil(scaled(withinS))}))
${forEachPath(
  paths,
  sh`left=$((last_second - $(date +%s)))
[ "$left" -le 0 ] || [ ! -d "$path" ] || { timeout "$left" find "$path/" -xdev -exec stat -c '%b %s %h %A' {} + 2> /dev/null; echo "end $?"; } | awk -v at="$index" '
  $1 == "end" { if ($2 < 2) printf "size %d %.0f %.0f %d\\n", at, used, filled, NR - 1; next }
  { names = $4 ~ /^d/ || $3 < 1 ? 1 : $3; used += $1 * 512 / names; filled += ($2 > $1 * 512 ? $2 : $1 * 512) / names }'`,
)}`,
    parse: ({ stdout }) =>
      new Map(
        linesOf(stdout, 'size').map((line) => {
          const [index = 0, usedBytes = 0, filledBytes = 0, inodes = 0] = line.split(' ').map(Number);
          return [paths[index] ?? '', { usedBytes, filledBytes, inodes }];
        }),
      ),
    volatile: true,
  };
}

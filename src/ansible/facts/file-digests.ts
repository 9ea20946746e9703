import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

/** The SHA-256 of each regular file in one directory, by name. */
export type FileDigests = ReadonlyMap<string, string>;

/** Source: `sha256sum`. */
export function fileDigests(folder: string): Fact<FileDigests> {
  return {
    key: `folder:${folder}`,
    sh: sh`cd ${folder} 2> /dev/null || exit 0
set --
for file in *; do
  # As an argument, - means stdin.
  case $file in -) [ ! -f ./- ] || sha256sum < ./- ;; *) [ ! -f "$file" ] || set -- "$@" "$file" ;; esac
  if [ $# = 100 ]; then sha256sum -- "$@"; set --; fi
done
[ $# = 0 ] || sha256sum -- "$@"; true`,
    parse: ({ stdout }) => parseSums(stdout),
  };
}

/** Names and hashes in the output of `sha256sum`. */
export function parseSums(stdout: string): FileDigests {
  // e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855  ./etc/hosts
  return new Map(
    [...stdout.matchAll(/^([0-9a-f]{64}) [ *](.+)$/gm)].map(([, sum = '', name = '']) => [name, sum]),
  );
}

import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { startupFilesFolder } from '../../rules/paths.ts';

/** An entry in the directory of `k3s_files`. */
export interface PresentFile {
  /** `private` is a regular file that only root can read, and `exposed` any other regular file. */
  readonly kind: 'private' | 'exposed' | 'directory' | 'other';
  /** Only of a regular file. Its text stays on the node. */
  readonly sha256?: string;
}

/** By path. */
export const presentStartupFiles: Fact<ReadonlyMap<string, PresentFile>> = {
  // In check mode, a change of a file touches the facts about the trees above it.
  key: `tree:${startupFilesFolder}#k3s`,
  sh: sh`for path in ${startupFilesFolder}/*; do
  kind=other sum=
  if [ -d "$path" ]; then kind=directory
  elif [ -f "$path" ] && [ ! -L "$path" ]; then
    kind=exposed sum=$(sha256sum < "$path")
    [ "$(stat -c %a:%u:%g "$path")" != 600:0:0 ] || kind=private
  elif [ ! -e "$path" ]; then continue; fi
  printf '%s %s %s\\n' "$kind" "\${sum%% *}" "$path"
done`,
  parse: ({ stdout }) =>
    new Map(
      Array.from(stdout.matchAll(/^(\w+) (\w+)? (.+)$/gm), ([, kind, sha256, path = '']) => [
        path,
        { kind: kind as PresentFile['kind'], sha256 },
      ]),
    ),
};

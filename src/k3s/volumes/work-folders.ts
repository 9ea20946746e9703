import { posix } from 'node:path';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { storageDirectoryOf } from '../node/k3s-places.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { type PinnedVolume, provisionedAmong } from './facts/pinned-volumes.ts';
import { withPrograms } from './stream.ts';

/** The directory beside a volume in which `fleet backup save` keeps its lists and the second pass, and the processes that use it. */

const prefix = '.fleet-backup-';

/** Begins each script of a copy. The descriptor marks its processes for `end_work`. The one that thaws the pods must not have it. */
export function inWorkFolder(work: string): ShellScript {
  return sh`exec 9< ${work}`;
}

/** Defines `end_work DIRECTORY`. A tar also has its log there, and one of an earlier fleet has only that. */
function endWorkFunction(dataFolder: string): ShellScript {
  return sh`${withPrograms(dataFolder)}
end_work() {
  for pid in $(PATH=${`${dataFolder}/data/current/bin`}:$PATH find /proc/[0-9]*/fd/[29] -maxdepth 0 \\
    \\( -name 9 -lname "*/\${1##*/}" -o -name 2 -lname "*/\${1##*/}/*.log" \\) 2> /dev/null | cut -d / -f 3); do
    kill -KILL "$pid" 2> /dev/null
  done
  rm -rf "$1"
}`;
}

/** Prints a new directory beside a volume. When stdin ends, it ends the scripts of the copy and deletes the directory. */
export function holdWorkFolder(dataFolder: string, path: string): ShellScript {
  return sh`${endWorkFunction(dataFolder)}
work=$(mktemp -d ${`${posix.dirname(path)}/${prefix}XXXXXX`}) || exit 1
trap 'end_work "$work"' EXIT; trap 'exit 1' HUP INT TERM PIPE
echo "$work" && cat > /dev/null 9< "$work"`;
}

/** Those that a node has, of running saves and of others: a connection that is cut, or a power cut, leaves one behind. */
export function workFolders(node: K3sNodeView, volumes: readonly PinnedVolume[]): Fact<readonly string[]> {
  const used = provisionedAmong(volumes).map(({ path }) => posix.dirname(path));
  const parents = [...new Set([storageDirectoryOf(node), ...used])];
  return {
    key: `k3s:work-folders:${JSON.stringify(parents)}`,
    sh: sh`for parent in ${parents}; do
  for work in "$parent"/${prefix}*; do [ ! -d "$work" ] || printf '%s\\n' "$work"; done
done`,
    parse: ({ stdout }) => stdout.split('\n').filter(Boolean),
    volatile: true,
  };
}

/** Only while no other save of the cluster runs. */
export function removeWorkFolders({ settings }: K3sNodeView, folders: readonly string[]): ShellScript {
  return sh`${endWorkFunction(settings.k3sServerLocation)}
for work in ${folders}; do end_work "$work" || exit 1; done`;
}

import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { sha256Of } from '../../ansible/facts/file.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { defaultDataFolder, fleetFolder } from '../rules/paths.ts';

/** Format 1: a symlink to each data directory of an agent that has moved. A short symlink needs no block, so it fits on a full disk. */
const linkPrefix = `${fleetFolder}/k3s-old-data-1-`;

export function recordOldData(directory: string): ShellScript {
  return sh`mkdir -p ${fleetFolder} && ln -sfn ${directory} ${linkPrefix + sha256Of(directory).slice(0, 12)} || exit`;
}

/** Runs a script with each recorded directory in `$old_data`. */
export function forEachOldData(script: ShellScript): ShellScript {
  return sh`for old_link in ${linkPrefix}*; do
  if [ -L "$old_link" ] && old_data=$(readlink "$old_link"); then ${script}; fi
done`;
}

export interface OldData {
  readonly recorded: readonly string[];
  /** The recorded directories, and the default one, that still have files of an agent. */
  readonly left: readonly string[];
}

export function oldData(dataFolder: string): Fact<OldData> {
  return {
    key: `k3s:old-data:${dataFolder}`,
    sh: sh`report() {
  for part in agent agent/containerd; do [ ! "$1/$part" -ef ${dataFolder}/"$part" ] || return 0; done
  old=$(readlink -f "$1/agent") || return 0
  # The new directory, or the mounted volumes of a kubelet, can be inside the old one.
  case $(readlink -f ${dataFolder})/ in "$old"/*) return 0 ;; esac
  if grep -qsF " $old/kubelet/" /proc/self/mountinfo; then return 0; fi
  if [ -e "$1/agent/client-kubelet.key" ] || [ -d "$1/agent/containerd" ]; then printf 'left %s\\n' "$1"; fi
}
report ${defaultDataFolder}
${forEachOldData(sh`printf 'recorded %s\\n' "$old_data"; report "$old_data"`)}`,
    parse: ({ stdout }) => ({
      recorded: linesOf(stdout, 'recorded'),
      left: [...new Set(linesOf(stdout, 'left'))],
    }),
  };
}

import { linesOf } from '../../../ansible/facts/answer-lines.ts';
import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { jobsDirectory } from '../../../engine/locks/lock-files.ts';
import { parseLockState, readLock } from '../../../engine/locks/lock-state.ts';
import { isOfThisProcess } from '../../../engine/locks/owner.ts';

export interface Leftovers {
  /** Of another process. */
  readonly lock: { readonly owner: string; readonly isAbandoned: boolean } | undefined;
  /** Directories of jobs that no longer run. */
  readonly jobs: readonly string[];
  /** Temporary files that were not renamed to their final names. */
  readonly files: readonly string[];
  /** Partial uploads, which a later run can resume. */
  readonly parts: readonly string[];
}

/** Directories that the built-in playbooks write to. Leftovers of custom steps in other directories are not found. */
const folders = [
  '/etc',
  '/etc/modules-load.d',
  '/etc/rancher/k3s',
  '/etc/rancher/k3s/config.yaml.d',
  '/etc/sudoers.d',
  '/etc/sysctl.d',
  '/usr/local/bin',
];

/** Not recursive, so it is fast enough for every run. */
export function leftovers(dataFolder: string, systemdFolder: string): Fact<Leftovers> {
  const searched = [
    ...folders,
    systemdFolder,
    `${dataFolder}/agent/images`,
    `${dataFolder}/server/manifests`,
  ];
  return {
    key: `fleet:leftovers:${dataFolder}:${systemdFolder}`,
    sh: sh`${readLock}
for job in ${jobsDirectory}/*/; do
  [ -d "$job" ] || continue
  if [ ! -s "\${job}pid" ] || [ -f "\${job}code" ] || ! kill -0 "$(cat "\${job}pid")" 2> /dev/null; then echo "job \${job%/}"; fi
done
for folder in ${searched}; do
  for file in "$folder"/.fleet-*~ "$folder"/.*.fleet-*~; do if [ -f "$file" ]; then echo "file $file"; fi; done
  for file in "$folder"/.fleet-*.part; do if [ -f "$file" ]; then echo "part $file"; fi; done
done
true`,
    parse: ({ stdout }) => {
      const { holder } = parseLockState(stdout);
      return {
        lock:
          holder === undefined || isOfThisProcess(holder.owner)
            ? undefined
            : { owner: holder.owner, isAbandoned: holder.isAbandoned },
        jobs: linesOf(stdout, 'job'),
        files: linesOf(stdout, 'file'),
        parts: linesOf(stdout, 'part'),
      };
    },
  };
}

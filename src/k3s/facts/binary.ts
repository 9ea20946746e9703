import { raw } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { binaryPath, stagedFolder } from '../rules/paths.ts';
import type { K3sVersion } from '../rules/version.ts';
import { versionIn } from '../rules/version-line.ts';

export interface InstalledBinary {
  /** From `uname -m`: `x86_64`. */
  readonly machine: string;
  /** `undefined` if there is no binary, or it does not run. */
  readonly version: K3sVersion | undefined;
  /** The output of a binary that printed no version. */
  readonly broken?: string;
}

/** The architecture of the machine and the k3s binary on its disk, which can be newer than the running k3s. */
export const installedBinary: Fact<InstalledBinary> = {
  key: 'k3s:binary',
  sh: raw(
    `uname -m; if [ -e ${binaryPath} ]; then ${binaryPath} --version 2>&1 || echo "exit status $?"; fi`,
  ),
  parse: ({ stdout }) => {
    const [machine = '', ...rest] = stdout.trimEnd().split('\n');
    const output = rest.join('\n');
    const version = versionIn(output);
    return {
      machine,
      version,
      broken: output !== '' && version === undefined ? output.slice(0, 200) : undefined,
    };
  },
};

/** Versions of the binaries from `k3s_stage`, by file name; `undefined` for one that does not run. */
export type StagedBinaries = ReadonlyMap<string, K3sVersion | undefined>;

export const stagedBinaries: Fact<StagedBinaries> = {
  key: 'k3s:staged-binaries',
  sh: raw(
    `for file in ${stagedFolder}/*; do if [ -f "$file" ]; then echo "name \${file##*/}"; "$file" --version 2>&1; fi; done; true`,
  ),
  parse: ({ stdout }) =>
    new Map(
      stdout.split(/^name /m).flatMap((part) => {
        const end = part.indexOf('\n');
        return end < 0 ? [] : [[part.slice(0, end), versionIn(part.slice(end + 1))] as const];
      }),
    ),
};

import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { fleetFolder, startupFilesFolder } from '../rules/paths.ts';

/**
 * The files that fleet has written for k3s on a host: by path, the sha256 of each content that fleet gave them. Distinguishes
 * managed files from unmanaged ones, which fleet never removes.
 */
export type WrittenFiles = ReadonlyMap<string, readonly string[]>;

/** Lines in the form of `sha256sum`. Removed with the other files of fleet when k3s is uninstalled. */
export const writtenRecord = `${fleetFolder}/k3s-files`;

/** After a rollback a file has an earlier content again, which is still fleet's. */
const contentsKept = 5;

export const writtenFiles: Fact<WrittenFiles> = {
  key: 'k3s:written-files',
  sh: sh`[ ! -r ${writtenRecord} ] || while read -r line; do printf '%s\\n' "$line"; done < ${writtenRecord}`,
  parse: ({ stdout }) => parseWritten(stdout),
};

/** Adds the paths that `k3s_files` has or once had to `$@`. Other files in that directory cause no restart and no rollback. */
export const addStartupFiles: ShellScript = sh`[ ! -r ${writtenRecord} ] || while read -r _ path; do
  case $path in ${startupFilesFolder}/*) case " $* " in *" $path "*) ;; *) set -- "$@" "$path" ;; esac ;; esac
done < ${writtenRecord}`;

function parseWritten(text: string): WrittenFiles {
  const files = new Map<string, string[]>();
  for (const [, sum = '', path = ''] of text.matchAll(/^([0-9a-f]{64}) {2}(\/.+)$/gm))
    files.set(path, [...(files.get(path) ?? []), sum]);
  return files;
}

export function writtenText(files: WrittenFiles): string {
  return [...files].flatMap(([path, sums]) => sums.map((sum) => `${sum}  ${path}\n`)).join('');
}

/** Whether fleet wrote the file's current content. */
export function isWritten(files: WrittenFiles, path: string, sha256: string | undefined): boolean {
  return sha256 !== undefined && files.get(path)?.includes(sha256) === true;
}

/** The record with `written` added and `forgotten` removed. */
export function withWritten(
  files: WrittenFiles,
  written: readonly { readonly path: string; readonly sha256: string }[],
  forgotten: readonly string[] = [],
): WrittenFiles {
  const all = new Map(files);
  for (const path of forgotten) all.delete(path);
  for (const { path, sha256 } of written) {
    const earlier = (all.get(path) ?? []).filter((sum) => sum !== sha256);
    all.set(path, [...earlier, sha256].slice(-contentsKept));
  }
  return all;
}

export function forgetWritten(paths: readonly string[]): ShellScript {
  const next = `${writtenRecord}~`;
  return sh`[ -r ${writtenRecord} ] || exit 0
while read -r sum path; do
  for gone in ${paths}; do [ "$path" != "$gone" ] || continue 2; done
  printf '%s  %s\\n' "$sum" "$path"
done < ${writtenRecord} > ${next} && chmod 600 ${next} && mv -f ${next} ${writtenRecord}`;
}

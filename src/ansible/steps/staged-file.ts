import { posix } from 'node:path';
import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Write } from '../../engine/action.ts';
import { backupScript, keepAccessScript, replaceScript } from '../../engine/actions/action-script.ts';
import { chownNewFile } from '../../engine/hosts/fat.ts';

/** A file whose content is produced on the host, by a copy or a download. */
export interface StagedFile extends Omit<Write, 'kind' | 'content' | 'validate'> {
  /** Validates `"$t"`. If it fails, the file is not replaced. */
  readonly validate?: ShellScript;
  /** If `test` succeeds after `"$t"` is written, `instead` runs and the file is not replaced. */
  readonly unless?: { readonly test: ShellScript; readonly instead: readonly ShellScript[] };
}

/** Replaces a file atomically. `fill` writes the new content to `"$t"`, which nobody else can read yet. */
export function stagedScript(file: StagedFile, ...fill: readonly ShellScript[]): ShellScript {
  const { path, mode, owner, group, validate, unless } = file;
  return lines(
    sh`set -e`,
    sh`t=${posix.join(posix.dirname(path), `.${posix.basename(path)}.fleet-new`)}`,
    sh`trap 'rm -f -- "$t"' EXIT`,
    sh`umask 077`,
    ...fill,
    ...(unless === undefined ? [] : [sh`if ${unless.test}; then :`, ...unless.instead, sh`else`]),
    chownNewFile(sh`"$t"`, owner, file.inheritsGroup === true ? undefined : group),
    sh`chmod ${mode} "$t"`,
    ...(validate === undefined ? [] : [sh`( ${validate}\n)`]),
    keepAccessScript(sh`"$t"`, file),
    sh`sync "$t" 2>/dev/null || sync`,
    ...(file.backup === true ? [backupScript(path)] : []),
    replaceScript(sh`"$t"`, path, file.unsafeWrites),
    ...(unless === undefined ? [] : [sh`fi`]),
  );
}

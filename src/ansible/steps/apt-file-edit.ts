import { type ShellScript, sh } from '../../core/shell.ts';
import type { Remove, Write } from '../../engine/action.ts';
import { type Refuse, refuse } from '../../engine/step.ts';
import type { AptFile, AptVariant } from '../facts/apt-files.ts';
import { touchesOfPath } from '../facts/file.ts';
import type { Identity } from '../facts/identity.ts';

/** The new content of a source list or a keyring. An empty file is removed. */
export interface AptFileEdit {
  readonly path: string;
  readonly old: AptFile | undefined;
  readonly bytes: Buffer;
  readonly mode: string;
}

/** Refuses a host without apt, and files that cannot be read. */
export function aptObstacle(apt: AptVariant, files: readonly AptFile[]): Refuse | undefined {
  if (apt === 'none')
    return refuse('the host does not have apt', "Limit the task with `when: ansible_os_family == 'Debian'`.");
  const hidden = files.find(({ bytes }) => bytes === undefined);
  return hidden === undefined ? undefined : refuse(`${hidden.path} is not readable`, 'Use become.');
}

export function editAction({ path, old, bytes, mode }: AptFileEdit, me: Identity): Write | Remove {
  if (bytes.length === 0) return { kind: 'remove', path };
  const { owner = me.user, group = me.group } = old?.stat ?? {};
  return { kind: 'write', path: old?.realPath ?? path, content: bytes, mode, owner, group };
}

export function undoScript({ path, old }: AptFileEdit): ShellScript {
  if (old?.bytes === undefined) return sh`rm -f -- ${path}`;
  return sh`(umask 077; printf %s ${old.bytes.toString('base64')} | base64 -d >${path}) && chmod ${old.stat.mode} ${path}`;
}

/** The files after the edits, for check mode. */
export function filesAfter(
  files: readonly AptFile[],
  edits: readonly AptFileEdit[],
  me: Identity,
): readonly AptFile[] {
  const written = edits
    .filter(({ bytes }) => bytes.length > 0)
    .map(({ path, old, bytes, mode }): AptFile => {
      const stat = { type: 'file', owner: me.user, group: me.group, ...old?.stat, mode } as const;
      return { path, realPath: old?.realPath ?? path, stat, bytes };
    });
  const kept = files.filter(({ path }) => !edits.some((edit) => edit.path === path));
  return [...kept, ...written].sort((a, b) => (a.path < b.path ? -1 : 1));
}

export function touchesOfEdits(edits: readonly AptFileEdit[]): readonly string[] {
  return edits.flatMap(({ path }) => touchesOfPath(path));
}

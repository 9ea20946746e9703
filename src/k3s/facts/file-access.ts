import { type ShellScript, sh } from '../../core/shell.ts';
import type { Write } from '../../engine/action.ts';
import type { Fact } from '../../engine/fact.ts';

/** What a file of the user or the system keeps when fleet replaces its content. */
export interface FileAccess {
  /** Where the path leads, if it is a symlink. */
  readonly target?: string;
  /** Absent for a broken link. */
  readonly attributes?: Pick<Write, 'mode' | 'owner' | 'group'>;
  /** Root cannot write it: its file system is read-only, or it is a link to no regular file or into a missing directory. */
  readonly isReadOnly?: true;
}

export function fileAccess(path: string): Fact<FileAccess> {
  return {
    key: `file:${path}#access`,
    sh: fileAccessScript(sh`${path}`),
    parse: ({ stdout }) => parseFileAccess(stdout.replace(/\n$/, '')),
  };
}

/** Prints one line for `parseFileAccess`, for facts that find their paths on the host. */
export function fileAccessScript(path: ShellScript): ShellScript {
  return sh`(p=${path}; to=; [ ! -L "$p" ] || to=$(cd "\${p%/*}/" && readlink -f -- "$p")
if [ -f "$p" ] && [ -w "$p" ] || { [ ! -e "$p" ] && { [ ! -L "$p" ] || { [ -n "$to" ] && [ -w "\${to%/*}/" ]; }; }; }; then how=rw; else how=ro; fi
printf '%s:%s:%s\\n' "$how" "$(stat -L -c %a:%u:%g:%U:%G -- "$p" 2> /dev/null)" "$to")`;
}

export function parseFileAccess(line: string): FileAccess {
  const [, how, mode, uid = '', gid = '', owner = '', group = '', target] =
    /^(r[wo]):(?:(\d+):(\d+):(\d+):([^:]+):([^:]+))?:(.*)$/.exec(line) ?? [];
  return {
    ...(target ? { target } : {}),
    ...(mode === undefined
      ? {}
      : {
          attributes: { mode: mode.padStart(4, '0'), owner: nameOr(owner, uid), group: nameOr(group, gid) },
        }),
    ...(how === 'ro' ? { isReadOnly: true } : {}),
  };
}

function nameOr(name: string, id: string): string {
  return name === 'UNKNOWN' ? id : name;
}

/** Makes a write go through the link, with the mode and owner that the file has. Those of `write` are for a new file. */
export function keepingAccess(write: Write, access: FileAccess | undefined): Write {
  return { ...write, ...access?.attributes, path: access?.target ?? write.path };
}

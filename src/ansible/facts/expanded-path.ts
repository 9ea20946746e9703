import { pathParts } from '../../core/path-parts.ts';
import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';

/**
 * Sets `$p` to a path with `~`, `~user` and environment variables expanded, as Python's `expanduser` and `expandvars` do:
 * unknown users and variables stay as written. A relative path starts at the working directory, unless `keepsRelative`.
 */
export function expansionScript(path: string, keepsRelative = false): ShellScript {
  const parts = pathParts(path);
  return lines(
    // The shell expands only an unquoted tilde.
    sh`p=${raw(parts.find(({ kind }) => kind === 'home')?.written ?? '')}`,
    ...parts.flatMap((part) => {
      if (part.kind === 'home') return [];
      return part.kind === 'text'
        ? sh`p="$p"${part.written}`
        : sh`p="$p"$(printenv ${part.name} || printf %s ${part.written})`;
    }),
    ...(keepsRelative ? [] : [sh`case $p in /* | '') ;; *) p=$PWD/$p ;; esac`]),
  );
}

import { lines, raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';

const HOME = /^~([A-Za-z_][\w.-]*)?(?=\/|$)/;
const VARIABLE = /(\$\w+|\$\{\w+\})/;

/** Whether a path has a leading `~` or `~user`, or a variable. */
export function hasExpansions(path: string): boolean {
  return HOME.test(path) || VARIABLE.test(path);
}

/**
 * Sets `$p` to a path with `~`, `~user` and environment variables expanded, as Python's `expanduser` and `expandvars` do:
 * unknown users and variables stay as written. A relative path starts at the working directory, unless `keepsRelative`.
 */
export function expansionScript(path: string, keepsRelative = false): ShellScript {
  const [home = ''] = HOME.exec(path) ?? [];
  const parts = path
    .slice(home.length)
    .split(VARIABLE)
    .map((part, index) =>
      index % 2 === 0
        ? sh`p="$p"${part}`
        : sh`p="$p"$(printenv ${part.replace(/\W/g, '')} || printf %s ${part})`,
    );
  return lines(
    // The shell expands only an unquoted tilde. The HOME pattern admits no shell metacharacters.
    sh`p=${raw(home)}`,
    ...parts,
    ...(keepsRelative ? [] : [sh`case $p in /* | '') ;; *) p=$PWD/$p ;; esac`]),
  );
}

/** A path as the host expands it. Source: the shell, `printenv`. */
export function expandedPath(path: string, keepsRelative = false): Fact<string> {
  return {
    key: `path:${keepsRelative ? 'target' : 'absolute'} ${path}`,
    sh: lines(expansionScript(path, keepsRelative), sh`printf %s "$p"`),
    parse: ({ stdout }) => stdout.replace(/^\/+/, '/'),
  };
}

/** A piece of a path, as Python's `expanduser` and `expandvars` divide it. */
export type PathPart =
  | { readonly kind: 'text'; readonly written: string }
  /** A leading `~` or `~user`. `name` is empty for `~`. */
  | { readonly kind: 'home'; readonly written: string; readonly name: string }
  | { readonly kind: 'variable'; readonly written: string; readonly name: string };

/** Admits no shell metacharacters, so that a shell may read the match unquoted. */
const HOME = /^~(?:[A-Za-z_][\w.-]*)?(?=\/|$)/;
const VARIABLE = /(\$\w+|\$\{\w+\})/;

/** Whether a path has a leading `~` or `~user`, or a variable. */
export function hasExpansions(path: string): boolean {
  return HOME.test(path) || VARIABLE.test(path);
}

export function pathParts(path: string): readonly PathPart[] {
  const [home = ''] = HOME.exec(path) ?? [];
  const rest = path
    .slice(home.length)
    .split(VARIABLE)
    .map(
      (written, index): PathPart =>
        index % 2 === 0
          ? { kind: 'text', written }
          : { kind: 'variable', written, name: written.replace(/\W/g, '') },
    );
  return home === '' ? rest : [{ kind: 'home', written: home, name: home.slice(1) }, ...rest];
}

/** Replaces the home directory and the variables in a path. A part without a value stays as written. */
export function expandedPath(
  path: string,
  valueFor: (part: Exclude<PathPart, { kind: 'text' }>) => string | undefined,
): string {
  return pathParts(path)
    .map((part) => {
      const value = part.kind === 'text' ? undefined : valueFor(part);
      if (value === undefined) return part.written;
      return part.kind === 'home' && path !== part.written ? value.replace(/\/+$/, '') : value;
    })
    .join('');
}

/** Python's fnmatch. Repeated stars count as one, which keeps the time for a match short. */
export function globMatcher(glob: string): (candidate: string) => boolean {
  if (!/[?*[]/.test(glob)) return (candidate) => candidate === glob;
  const source = glob.replace(
    /\*+|\?|\[(!?)(\]?[^\]]*)\]|[\s\S]/g,
    (token, not: string | undefined, set: string | undefined) => {
      if (token.startsWith('*')) return '.*';
      if (token === '?') return '.';
      if (set !== undefined) return `[${not === '!' ? '^' : ''}${set.replace(/[\\\]^]/g, '\\$&')}]`;
      return escapeRegExp(token);
    },
  );
  try {
    const regex = new RegExp(`^${source}$`, 's');
    return (candidate) => regex.test(candidate);
  } catch {
    return (candidate) => candidate === glob;
  }
}

/** A pattern in which only `*` and `?` are special, as in ssh_config. */
export function wildcardRegExp(pattern: string, flags = ''): RegExp {
  const source = pattern.replace(/[*?]|[^*?]+/g, (part) =>
    part === '*' ? '.*' : part === '?' ? '.' : escapeRegExp(part),
  );
  return new RegExp(`^${source}$`, flags);
}

export function escapeRegExp(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\/-]/g, '\\$&');
}

/** Python's fnmatch. */
export function globMatcher(glob: string): (candidate: string) => boolean {
  if (!/[?*[]/.test(glob)) return (candidate) => candidate === glob;
  const parts = [...glob.matchAll(/\[(!?)(\]?[^\]]*)\]|[\s\S]/g)].map(([token, not, set]) =>
    set === undefined ? partOf(token) : `[${not === '!' ? '^' : ''}${set.replace(/[\\\]^]/g, '\\$&')}]`,
  );
  try {
    const regex = wholeMatch(parts, 's');
    return (candidate) => regex.test(candidate);
  } catch {
    return (candidate) => candidate === glob;
  }
}

/** A pattern in which only `*` and `?` are special, as in ssh_config. */
export function wildcardRegExp(pattern: string, flags = ''): RegExp {
  return wholeMatch([...pattern].map(partOf), flags);
}

function partOf(character: string): string {
  return character === '*' ? '*' : character === '?' ? '.' : escapeRegExp(character);
}

/**
 * Takes the first occurrence of the text between two stars, in a lookahead, which never backtracks. With `.*` for each star, the time
 * would grow exponentially with their number.
 * @param parts `*`, or an expression for one character
 */
function wholeMatch(parts: readonly string[], flags: string): RegExp {
  const segments = [''];
  for (const part of parts) segments.push(part === '*' ? '' : `${segments.pop()}${part}`);
  const [first, ...afterStars] = segments;
  const rest = afterStars.map((segment, index) =>
    index === afterStars.length - 1 ? `.*${segment}` : `(?=(.*?${segment}))\\${index + 1}`,
  );
  return new RegExp(`^${first}${rest.join('')}$`, flags);
}

export function escapeRegExp(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\/-]/g, '\\$&');
}

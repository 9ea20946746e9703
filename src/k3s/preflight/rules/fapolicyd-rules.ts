/** `uncertain`: a rule with conditions that fleet does not evaluate may allow the execution. */
export type FapolicydVerdict = 'allowed' | 'denied' | 'uncertain';

/**
 * Whether fapolicyd lets one untrusted program execute another in a directory, as k3s does. The first rule that matches decides, and
 * without one access is allowed.
 * @param directory with a trailing slash
 * @see fapolicyd.rules(5)
 */
export function fapolicydVerdict(rules: readonly string[], directory: string): FapolicydVerdict {
  const sets = new Map(
    rules.flatMap((rule) => (rule.startsWith('%') ? [rule.split('=', 2) as [string, string]] : [])),
  );
  let mayBeAllowed = false;
  for (const rule of rules) {
    const [, decision, left = '', right = ''] =
      /^(allow|deny)\S*\s+perm=(?:any|execute)\s+(.*?)\s+:\s+(.*)$/.exec(rule) ?? [];
    if (decision === undefined) continue;
    const subject = left.split(/\s+/).map(subjectMatches);
    const object = right.split(/\s+/).map((condition) => objectMatches(condition, directory, sets));
    const matches = [...subject, ...object];
    if (matches.includes(false)) continue;
    const isCertain = !matches.includes(undefined);
    if (decision === 'allow' && isCertain) return 'allowed';
    if (decision === 'allow') mayBeAllowed = true;
    else if (isCertain) return mayBeAllowed ? 'uncertain' : 'denied';
  }
  return 'allowed';
}

/** The subject is an untrusted program of root. @returns `undefined` for a condition that is not evaluated */
function subjectMatches(condition: string): boolean | undefined {
  const [key, value = ''] = condition.split('=');
  if (key === 'all') return true;
  if (key === 'trust') return value === '0';
  if (key === 'pattern') return value === 'ld_so' ? false : undefined;
  if (key !== 'uid' || value.startsWith('%')) return undefined;
  return value.split(',').some((user) => user === '0' || user === 'root');
}

function objectMatches(
  condition: string,
  directory: string,
  sets: ReadonlyMap<string, string>,
): boolean | undefined {
  const [key, value = ''] = condition.split('=');
  const values = (sets.get(value) ?? value).split(',');
  switch (key) {
    case 'all':
      return true;
    case 'trust':
      return value === '0';
    case 'ftype':
      return values.some((type) => type === 'any' || type === 'application/x-executable');
    case 'dir':
    case 'path':
      if (key === 'dir' && values.some((start) => start === 'untrusted' || directory.startsWith(start)))
        return true;
      return values.some((path) => path.startsWith(directory)) ? undefined : false;
    default:
      return undefined;
  }
}

/** The booleans of YAML 1.1, which may also be capitalised or in upper case. */
export const trueWords: readonly string[] = ['yes', 'on', 'true'];
export const falseWords: readonly string[] = ['no', 'off', 'false'];

const allTrue: ReadonlySet<string> = new Set([...trueWords, '1', 'y', 't']);
const allFalse: ReadonlySet<string> = new Set([...falseWords, '0', 'n', 'f']);

/** A boolean as Ansible reads it in arguments, keywords and settings; `undefined` for any other value. */
export function truthOf(value: unknown): boolean | undefined {
  if (typeof value === 'boolean') return value;
  if (typeof value !== 'string' && typeof value !== 'number') return undefined;
  const word = String(value).trim().toLowerCase();
  return allTrue.has(word) ? true : allFalse.has(word) ? false : undefined;
}

/** The spellings of a keyword that YAML 1.1 accepts. */
export function spellings(word: string): readonly string[] {
  return [word, `${word.charAt(0).toUpperCase()}${word.slice(1)}`, word.toUpperCase()];
}

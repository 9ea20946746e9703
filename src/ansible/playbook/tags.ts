/** The values of `--tags` and `--skip-tags`. */
export interface TagSelection {
  /** Empty means `all`. */
  readonly only: readonly string[];
  readonly skip: readonly string[];
}

/**
 * Whether a task with these tags, inherited ones included, runs. As in Ansible, `always` runs unless it is skipped by name,
 * `never` runs only if `never` or another of its tags is named, and `tagged`, `untagged` and `all` have special meanings.
 */
export function isSelected(tags: readonly string[], selection: TagSelection): boolean {
  const only = new Set(selection.only.length === 0 ? ['all'] : selection.only);
  const skip = new Set(selection.skip);
  const untagged = tags.length === 0;
  const own = new Set(untagged ? ['untagged'] : tags);
  const intersects = (names: ReadonlySet<string>): boolean => [...own].some((tag) => names.has(tag));

  const isIncluded =
    own.has('always') ||
    (only.has('all') && !own.has('never')) ||
    intersects(only) ||
    (only.has('tagged') && !untagged && !own.has('never'));
  if (!isIncluded) return false;

  if (skip.has('all')) return own.has('always') && !skip.has('always');
  if (intersects(skip)) return false;
  return !(skip.has('tagged') && !untagged);
}

/** The tags of `a, b` or `[a, b]`. A tag may be a number. */
export function tagList(value: unknown): readonly string[] {
  const parts = Array.isArray(value) ? value.flat() : String(value ?? '').split(',');
  return parts.map((part) => String(part).trim()).filter((part) => part !== '');
}

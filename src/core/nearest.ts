import { distance } from 'fastest-levenshtein';

/**
 * The known name that a person most likely meant, or `undefined` if none is similar enough.
 * @param maxEdits how many letters may differ
 */
export function nearest(
  wrong: string,
  known: Iterable<string>,
  // Two swapped letters count as two edits, so short names need some tolerance: one edit in three letters, two in four.
  maxEdits = Math.ceil(wrong.length / 3),
): string | undefined {
  let best: string | undefined;
  let bestDistance = Number.POSITIVE_INFINITY;
  const lower = wrong.toLowerCase();
  for (const name of known) {
    const candidate = distance(lower, name.toLowerCase());
    if (candidate < bestDistance) {
      best = name;
      bestDistance = candidate;
    }
  }
  return bestDistance <= maxEdits ? best : undefined;
}

/** `Did you mean 'x'?`, or the fallback if no name is similar. */
export function meant(wrong: string, known: Iterable<string>, otherwise: string): string {
  const name = nearest(wrong, known);
  return name === undefined ? otherwise : `Did you mean '${name}'?`;
}

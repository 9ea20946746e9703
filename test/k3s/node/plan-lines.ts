import type { ShortDiff } from '../../../src/engine/step.ts';
import { valueLines } from '../../../src/ui/value-lines.ts';

/** The lines that a short plan has for these differences. */
export function planLines(diffs: readonly ShortDiff[] = []): readonly string[] {
  return diffs.flatMap(valueLines).map(({ mark, text }) => `${mark} ${text}`);
}

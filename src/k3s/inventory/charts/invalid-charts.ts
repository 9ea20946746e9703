import type { DeclaredProblem } from '../../../core/declare-error.ts';
import type { PathKey } from '../../../core/object-path.ts';

export interface ChartProblem {
  readonly problem: DeclaredProblem;
  /** The keys that lead from `charts` to the invalid value. */
  readonly keys: readonly PathKey[];
}

/** Invalid settings of `charts`. `readCharts` turns them into errors with positions. */
export class InvalidCharts extends Error {
  constructor(readonly problems: readonly ChartProblem[]) {
    super('invalid settings of charts');
  }
}

/** Like `map`, but continues after an invalid item. @throws InvalidCharts with the problems of all items */
export function readEach<Item, Result>(
  items: readonly Item[],
  read: (item: Item, index: number) => Result,
): readonly Result[] {
  const invalid: (readonly ChartProblem[])[] = [];
  const results = items.flatMap((item, index) => {
    try {
      return [read(item, index)];
    } catch (error) {
      if (!(error instanceof InvalidCharts)) throw error;
      invalid.push(error.problems);
      return [];
    }
  });
  if (invalid.length > 0) throw new InvalidCharts(invalid.flat());
  return results;
}

/** Reads settings that do not depend on each other. @throws InvalidCharts with the problems of all */
export function readAll<Settings extends object>(
  readers: { readonly [Key in keyof Settings]: () => Settings[Key] },
): Settings {
  const entries = readEach(Object.entries<() => unknown>(readers), ([key, read]) => [key, read()] as const);
  return Object.fromEntries(entries) as Settings;
}

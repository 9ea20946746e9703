/**
 * Variants are further seeds and cases of what a test of `.ci/run` shows. `npm run test:variants` runs them without the other tests of
 * their files, so no test may depend on the state that one of the other kind leaves. See "Variants" in test/README.md.
 */
import type { TestOptions } from 'vitest';

/** The options of a test or a `describe` that is a variant. */
export const variant = { tags: ['variant'] } satisfies TestOptions;

/** The rows of a table in two parts, each with the options for its tests. */
export function withVariants<const Row>(
  usual: readonly Row[],
  further: readonly Row[],
): readonly (readonly [rows: readonly Row[], options: Pick<TestOptions, 'tags'>])[] {
  return [
    [usual, {}],
    [further, variant],
  ];
}

/** For work of a test whose result a variant needs too: the first of them does it. */
export function doneOnce<Result>(work: () => Promise<Result>): () => Promise<Result> {
  let result: Promise<Result> | undefined;
  return () => {
    result ??= work();
    return result;
  };
}

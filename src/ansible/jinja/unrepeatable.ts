let draws = 0;

/** Marks a value from the clock or a random generator, which another rendering of the template would not repeat. */
export function unrepeatable<Value>(value: Value): Value {
  draws += 1;
  return value;
}

/** Counts such values. */
export function drawCount(): number {
  return draws;
}

/** Runs a rendering, and reports whether a second one is certain to give the same result. */
export function withRepeatability<Result>(render: () => Result): {
  readonly result: Result;
  readonly isRepeatable: boolean;
} {
  const before = draws;
  return { result: render(), isRepeatable: draws === before };
}

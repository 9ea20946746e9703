/** Caches the result of a function per object, for as long as the object lives. */
export function oncePer<Key extends object, Rest extends readonly unknown[], Answer>(
  workOut: (key: Key, ...rest: Rest) => Answer,
): (key: Key, ...rest: Rest) => Answer {
  const known = new WeakMap<Key, { readonly answer: Answer }>();
  return (key, ...rest) => {
    const before = known.get(key);
    if (before !== undefined) return before.answer;
    const answer = workOut(key, ...rest);
    known.set(key, { answer });
    return answer;
  };
}

/** The value of a key in a map, made at its first use. */
export function kept<Key, Value>(
  known: Pick<Map<Key, Value>, 'get'> & { set(key: Key, value: Value): unknown },
  key: Key,
  make: () => NoInfer<Value>,
): Value {
  const before = known.get(key);
  if (before !== undefined) return before;
  const value = make();
  known.set(key, value);
  return value;
}

/** Shorter texts are worked on so quickly that they need not take the place of a long one. */
const LONG = 50_000;

/** Remembers the answer for the last long text, such as a file that many are asked about in a row. */
export function forLongText<Answer>(workOut: (text: string) => Answer): (text: string) => Answer {
  let last: { readonly text: string; readonly answer: Answer } | undefined;
  return (text) => {
    if (text.length < LONG) return workOut(text);
    if (last?.text !== text) last = { text, answer: workOut(text) };
    return last.answer;
  };
}

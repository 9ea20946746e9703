/** Caches the result of a function per object, for as long as the object lives. */
export function oncePer<Key extends object, Rest extends readonly unknown[], Result>(
  compute: (key: Key, ...rest: Rest) => Result,
): (key: Key, ...rest: Rest) => Result {
  const cache = new WeakMap<Key, { readonly result: Result }>();
  return (key, ...rest) => {
    const known = cache.get(key);
    if (known !== undefined) return known.result;
    const result = compute(key, ...rest);
    cache.set(key, { result });
    return result;
  };
}

/** The value of a key in a map, created on first use. */
export function kept<Key, Value>(
  cache: Pick<Map<Key, Value>, 'get'> & { set(key: Key, value: Value): unknown },
  key: Key,
  make: () => NoInfer<Value>,
): Value {
  const before = cache.get(key);
  if (before !== undefined) return before;
  const value = make();
  cache.set(key, value);
  return value;
}

const maxCachedStrings = 1000;

/** Caches the result of a function for the latest strings, because many hosts share the same ones. */
export function cacheByString<Result>(compute: (text: string) => Result): (text: string) => Result {
  const cache = new Map<string, Result>();
  return (text) => {
    const known = cache.get(text);
    if (known !== undefined) return known;
    const result = compute(text);
    if (cache.size >= maxCachedStrings) cache.clear();
    cache.set(text, result);
    return result;
  };
}

/** Shorter strings must not evict a long one from the cache. */
const LONG = 10_000;

/** Caches the result for the last long and the last short string, such as files that are queried many times in a row. */
export function cacheLastStrings<Result>(compute: (text: string) => Result): (text: string) => Result {
  const last = new Map<boolean, { readonly text: string; readonly result: Result }>();
  return (text) => {
    const isLong = text.length >= LONG;
    if (last.get(isLong)?.text !== text) last.delete(isLong);
    return kept(last, isLong, () => ({ text, result: compute(text) })).result;
  };
}

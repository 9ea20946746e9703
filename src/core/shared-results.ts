import { isDict } from './dict.ts';
import { kept } from './once-per.ts';
import { orElse } from './or-else.ts';
import { holdsFloats } from './whole-float.ts';

/** Reads one property of a subject, or calls one of its methods. */
type Read = (subject: object) => unknown;

/** A read, and what follows from each value that it has given. */
interface Fork<Result> {
  readonly read: Read;
  readonly branches: { readonly value: unknown; readonly next: Fork<Result> | { readonly result: Result } }[];
}

export interface Sharing {
  /** Whether a computation cannot tell these two values of a read apart. Default: equal data, or the same object. */
  readonly isSame?: (one: unknown, other: unknown) => boolean;
  /** Properties that are not compared as a whole: the reads of their own properties are recorded. */
  readonly parts?: readonly string[];
  /** Counts the uses of inputs besides the subject, such as files. A result is not shared if the count has grown. */
  readonly otherInputs?: () => number;
}

/** Hosts come in a few kinds. A computation with more results than this reads something that each host has for itself. */
const maxRecordings = 16;

const failed = Symbol('failed');

/**
 * Shares the results of one synchronous computation. It records what the computation reads from its subject, and repeats these reads on
 * the next subject, in the same order. If all give the same values, that subject gets the same result.
 */
export class SharedResults<Subject extends object, Result> {
  readonly #root: Fork<Result> = { read: () => undefined, branches: [] };
  #recordings = 0;

  constructor(private readonly sharing: Sharing) {}

  /** @param compute must do the same at every call. An error is not shared */
  of(subject: Subject, compute: (subject: Subject) => Result): Result {
    const { isSame = isSameData } = this.sharing;
    for (let fork = this.#root; ; ) {
      const value = orElse(() => fork.read(subject), failed);
      if (value === failed) return compute(subject);
      const next = fork.branches.find((branch) => isSame(branch.value, value))?.next;
      if (next === undefined) return this.#record(subject, compute, fork, value);
      if ('result' in next) return next.result;
      fork = next;
    }
  }

  #record(
    subject: Subject,
    compute: (subject: Subject) => Result,
    fork: Fork<Result>,
    value: unknown,
  ): Result {
    if (this.#recordings >= maxRecordings) return compute(subject);
    this.#recordings += 1;
    const { parts = [], otherInputs } = this.sharing;
    const before = otherInputs?.();
    const recording = new Recording(subject);
    const result = compute(recording.proxyOf((whole) => whole, parts) as Subject);
    const reads = recording.end();
    if (reads === undefined || otherInputs?.() !== before) return result;
    // With the reads that have led to this fork: a cache inside the computation may have changed their order.
    const next = reads.reduceRight<Fork<Result> | { readonly result: Result }>(
      (rest, one) => ({ read: one.read, branches: [{ value: one.value, next: rest }] }),
      { result },
    );
    fork.branches.push({ value, next });
    return result;
  }
}

/** Unlike `isDeepStrictEqual`, it minds the order of keys, and does not take two Secrets for equal. */
export function isSameData(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  if (holdsFloats(one) || holdsFloats(other)) return false;
  if (Array.isArray(one) && Array.isArray(other))
    return one.length === other.length && one.every((item, index) => isSameData(item, other[index]));
  // A getter may throw.
  return (
    isDict(one) &&
    isDict(other) &&
    orElse(() => isSameData(Object.entries(one), Object.entries(other)), false)
  );
}

type Derive = (subject: never) => object;

/** For each proxy of a recording, makes the proxy of an object that is derived from it. */
const derivers = new WeakMap<object, (derive: Derive, parts: readonly string[]) => object>();

/**
 * `derive(subject)`. A shared computation then depends on what it reads from the result, not on all that `derive` reads.
 * @param derive runs for each of these reads, so it must cache its result
 * @param parts see `Sharing.parts`
 */
export function derivedFrom<Subject extends object, Derived extends object>(
  subject: Subject,
  derive: (subject: Subject) => Derived,
  parts: readonly string[] = [],
): Derived {
  return (derivers.get(subject)?.(derive, parts) as Derived | undefined) ?? derive(subject);
}

interface RecordedRead {
  readonly read: Read;
  readonly value: unknown;
}

class Recording {
  /** Absent after the end, and after a read has thrown: the computation may use that error. */
  #reads: RecordedRead[] | undefined = [];

  constructor(private readonly subject: object) {}

  end(): readonly RecordedRead[] | undefined {
    const reads = this.#reads;
    this.#reads = undefined;
    return reads;
  }

  /** An object that behaves like a part of the subject, and records each read. */
  proxyOf(select: (subject: object) => object, parts: readonly string[]): object {
    const real = this.#run(select);
    const known = new Map<PropertyKey | Derive, unknown>();
    const property = (name: string | symbol): unknown => {
      const get = (subject: object) => Reflect.get(select(subject), name);
      if (parts.includes(name as string)) return this.proxyOf(get, []);
      if (typeof this.#run(get) !== 'function') return this.#read(get);
      return (...args: readonly unknown[]) =>
        this.#read((subject) => Reflect.apply(get(subject), select(subject), args));
    };
    // The target is empty, because the proxy of a frozen object must return that object's own values.
    const proxy: object = new Proxy(Object.create(Object.getPrototypeOf(real)), {
      get: (_target, name) => kept(known, name, () => property(name)),
      has: (_target, name) => this.#read((subject) => name in select(subject)),
      ownKeys: () => this.#read((subject) => Object.keys(select(subject))),
      getOwnPropertyDescriptor: (_target, name) =>
        this.#read((subject) => Object.hasOwn(select(subject), name))
          ? { configurable: true, enumerable: true, get: () => Reflect.get(proxy, name) }
          : undefined,
    });
    derivers.set(
      proxy,
      (derive, inner) =>
        kept(known, derive, () =>
          this.proxyOf((subject) => derive(select(subject) as never), inner),
        ) as object,
    );
    // Even if nothing is read from it: for another subject it may be impossible to derive.
    this.#read((subject) => typeof select(subject));
    return proxy;
  }

  #read<Value>(read: (subject: object) => Value): Value {
    const value = this.#run(read);
    this.#reads?.push({ read, value });
    return value;
  }

  #run<Value>(read: (subject: object) => Value): Value {
    try {
      return read(this.subject);
    } catch (error) {
      this.end();
      throw error;
    }
  }
}

import type { FlagKey, OwnFlagKey } from './catalogue/entries.ts';

/** Parsed flags by key. Those that were not given are absent. */
export type FlagValues<Key extends FlagKey> = Readonly<Partial<Record<Key, unknown>>>;

/** Typed access to parsed flags. */
export class OwnFlags<Key extends FlagKey = OwnFlagKey> {
  constructor(readonly values: FlagValues<NoInfer<Key>>) {}

  has(key: Key): boolean {
    return this.values[key] === true;
  }

  text(key: Key): string | undefined {
    const value = this.values[key];
    return typeof value === 'string' ? value : undefined;
  }

  list(key: Key): readonly string[] {
    const value = this.values[key];
    return Array.isArray(value) ? value.map(String) : [];
  }
}

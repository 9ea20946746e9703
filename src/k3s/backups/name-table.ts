/**
 * Eight flags for each name of a volume. It keeps 64 bits of a hash in place of the name: a million names take 19 MB, where a Map of
 * strings takes over 100.
 */
export class NameTable {
  #hashes = new Int32Array(2 * 1024);
  /** 0 for a free slot. At most half are taken. */
  #flags = new Uint8Array(1024);
  #taken = 0;

  /** 0 for an unknown name. */
  flagsOf(name: string): number {
    return this.#flags[this.#slotOf(...hashOf(name))] as number;
  }

  /** @returns the flags that it had before */
  add(name: string, flags: number): number {
    if (2 * this.#taken >= this.#flags.length) this.#grow();
    const before = this.#put(...hashOf(name), flags);
    if (before === 0) this.#taken += 1;
    return before;
  }

  #put(low: number, high: number, flags: number): number {
    const slot = this.#slotOf(low, high);
    const before = this.#flags[slot] as number;
    this.#flags[slot] = before | flags;
    this.#hashes[2 * slot] = low;
    this.#hashes[2 * slot + 1] = high;
    return before;
  }

  #slotOf(low: number, high: number): number {
    const mask = this.#flags.length - 1;
    let slot = (low ^ (low >>> 15)) & mask;
    while (this.#flags[slot] !== 0 && (this.#hashes[2 * slot] !== low || this.#hashes[2 * slot + 1] !== high))
      slot = (slot + 1) & mask;
    return slot;
  }

  #grow(): void {
    const [hashes, flags] = [this.#hashes, this.#flags];
    this.#hashes = new Int32Array(2 * hashes.length);
    this.#flags = new Uint8Array(2 * flags.length);
    flags.forEach((own, slot) => {
      if (own !== 0) this.#put(hashes[2 * slot] as number, hashes[2 * slot + 1] as number, own);
    });
  }
}

/** FNV-1a, and a second hash that mixes with the constant of MurmurHash2. The lists of a node have \x01 for a newline, so both are equal. */
function hashOf(name: string): readonly [number, number] {
  let [low, high] = [0x811c9dc5, 0];
  for (let at = 0; at < name.length; at += 1) {
    const code = name[at] === '\n' ? 1 : name.charCodeAt(at);
    low = Math.imul(low ^ code, 0x01000193);
    high = Math.imul(high ^ (high >>> 13) ^ code, 0x5bd1e995);
  }
  return [low | 0, high];
}

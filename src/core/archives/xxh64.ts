/*
 * The checksum of zstd frames, which neither Node nor fzstd computes. V8 compiles `asUintN(64, …)` to machine words.
 * @see https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md
 */

const prime1 = 0x9e3779b185ebca87n;
const prime2 = 0xc2b2ae3d27d4eb4fn;
const prime3 = 0x165667b19e3779f9n;
const prime4 = 0x85ebca77c2b2ae63n;
const prime5 = 0x27d4eb2f165667c5n;
const stripeBytes = 32;

/** XXH64 with the seed 0, over data that arrives in chunks. */
export class Xxh64 {
  readonly #lanes = BigUint64Array.of(prime1 + prime2, prime2, 0n, -prime1);
  #rest: Buffer = Buffer.alloc(0);
  #length = 0;

  update(chunk: Uint8Array): void {
    // A new array is aligned for reading 64-bit words. All processors that fleet runs on are little-endian.
    const bytes = new Uint8Array(this.#rest.length + chunk.length);
    bytes.set(this.#rest);
    bytes.set(chunk, this.#rest.length);
    const whole = bytes.length - (bytes.length % stripeBytes);
    addStripes(this.#lanes, new BigUint64Array(bytes.buffer, 0, whole / 8));
    this.#rest = Buffer.from(bytes.subarray(whole));
    this.#length += chunk.length;
  }

  digest(): bigint {
    const [a = 0n, b = 0n, c = 0n, d = 0n] = this.#lanes;
    const merged = this.#lanes.reduce(
      (sum, lane) => word((sum ^ round(lane)) * prime1 + prime4),
      word(rotated(a, 1n) + rotated(b, 7n) + rotated(c, 12n) + rotated(d, 18n)),
    );
    let hash = word((this.#length < stripeBytes ? prime5 : merged) + BigInt(this.#length));
    let rest = this.#rest;
    for (; rest.length >= 8; rest = rest.subarray(8))
      hash = word(rotated(hash ^ round(rest.readBigUInt64LE()), 27n) * prime1 + prime4);
    for (; rest.length >= 4; rest = rest.subarray(4))
      hash = word(rotated(hash ^ word(BigInt(rest.readUInt32LE()) * prime1), 23n) * prime2 + prime3);
    for (const byte of rest) hash = word(rotated(hash ^ word(BigInt(byte) * prime5), 11n) * prime1);
    hash = word((hash ^ (hash >> 33n)) * prime2);
    hash = word((hash ^ (hash >> 29n)) * prime3);
    return hash ^ (hash >> 32n);
  }
}

/** The hot loop: calls of `word` and `rotated` would allocate. */
function addStripes(lanes: BigUint64Array, words: BigUint64Array): void {
  for (let at = 0; at < words.length; at += 1) {
    const sum = BigInt.asUintN(64, (lanes[at & 3] as bigint) + (words[at] as bigint) * prime2);
    lanes[at & 3] = BigInt.asUintN(64, BigInt.asUintN(64, (sum << 31n) | (sum >> 33n)) * prime1);
  }
}

function round(input: bigint): bigint {
  return word(rotated(word(input * prime2), 31n) * prime1);
}

function rotated(value: bigint, bits: bigint): bigint {
  return word((value << bits) | (value >> (64n - bits)));
}

function word(value: bigint): bigint {
  return BigInt.asUintN(64, value);
}

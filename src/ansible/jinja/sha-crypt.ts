import { createHash, hash as hashAtOnce } from 'node:crypto';

/** glibc's default number of rounds, which the hash string omits. */
const DEFAULT_ROUNDS = 5000;
/** The digits of crypt(3)'s base 64, also used in salts. */
export const CRYPT_LETTERS = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/**
 * The order in which the bytes of a digest are encoded, three at a time: one of each third. The next group has the bytes after
 * these, and begins with the second byte (sha512) or the third (sha256) of this one. The rest of the digest is the last group.
 */
function orderOf(size: number): readonly (readonly number[])[] {
  const third = Math.floor(size / 3);
  const turn = size === 64 ? 1 : 2;
  const groups = Array.from({ length: third }, (_, round) =>
    [0, 1, 2].map((place) => ((place + round * turn) % 3) * third + round),
  );
  return [...groups, size === 64 ? [63] : [31, 30]];
}

/**
 * A password as /etc/shadow keeps it: `$6$rounds=656000$salt$…` or `$5$…`, the "SHA-crypt" of glibc.
 * @param salt at most 16 of `CRYPT_LETTERS`
 * @see https://www.akkadia.org/drepper/SHA-crypt.txt
 */
export function shaCrypt(
  password: string,
  algorithm: 'sha256' | 'sha512',
  salt: string,
  rounds: number,
): string {
  const size = algorithm === 'sha256' ? 32 : 64;
  const key = Buffer.from(password);
  const seed = Buffer.from(salt);
  const hash = (...parts: readonly Uint8Array[]): Buffer => {
    const digest = createHash(algorithm);
    for (const part of parts) digest.update(part);
    return digest.digest();
  };
  const filled = (block: Buffer, length: number): Buffer =>
    Buffer.concat(Array.from({ length: Math.ceil(length / size) }, () => block)).subarray(0, length);

  const alternate = hash(key, seed, key);
  const parts: Buffer[] = [key, seed, filled(alternate, key.length)];
  for (let bits = key.length; bits > 0; bits >>= 1) parts.push(bits & 1 ? alternate : key);
  let digest = hash(...parts);
  const keyBytes = filled(hash(...Array.from({ length: key.length }, () => key)), key.length);
  const repeats = 16 + (digest[0] ?? 0);
  const saltBytes = filled(hash(...Array.from({ length: repeats }, () => seed)), seed.length);
  // The input of a round has one of 42 forms, which differ only in the digest, so each is built once.
  const forms = Array.from({ length: 42 }, (_, round) => {
    const between = Buffer.concat([
      ...(round % 3 === 0 ? [] : [saltBytes]),
      ...(round % 7 === 0 ? [] : [keyBytes]),
    ]);
    const hole = Buffer.alloc(size);
    return round % 2 === 1
      ? { text: Buffer.concat([keyBytes, between, hole]), at: keyBytes.length + between.length }
      : { text: Buffer.concat([hole, between, keyBytes]), at: 0 };
  });
  for (let round = 0; round < rounds; round += 1) {
    const form = forms[round % 42];
    if (form === undefined) continue;
    digest.copy(form.text, form.at);
    digest = hashAtOnce(algorithm, form.text, 'buffer');
  }
  const id = algorithm === 'sha256' ? '5' : '6';
  const roundsField = rounds === DEFAULT_ROUNDS ? '' : `rounds=${rounds}$`;
  return `$${id}$${roundsField}${salt}$${cryptLetters(digest, orderOf(size))}`;
}

/** A digest in crypt(3)'s base 64, with its bytes in the order of the algorithm. */
export function cryptLetters(digest: Buffer, order: readonly (readonly number[])[]): string {
  let text = '';
  for (const bytes of order) {
    let bits = bytes.reduce((sum, index) => (sum << 8) | (digest[index] ?? 0), 0);
    for (let count = Math.ceil((bytes.length * 8) / 6); count > 0; count -= 1) {
      text += CRYPT_LETTERS.charAt(bits & 63);
      bits >>= 6;
    }
  }
  return text;
}

import { createHmac, randomBytes, scryptSync } from 'node:crypto';
import { kept } from '../once-per.ts';

/** Work factor of scrypt: some 50 ms for each set of secrets, which makes guessing them slow. */
const cost = 2 ** 14;

/** A salt for a new file of digests. It may be public. */
export function newSalt(): string {
  return randomBytes(16).toString('hex');
}

export interface Digests {
  /** Set while there is no key. The text of a digest must then have no secret: this masks those that the run knows. */
  readonly mask?: ((text: string) => string) | undefined;
  of(text: string, secrets: readonly string[]): string;
}

/**
 * Digests of data with secrets, for files that others may read. Only digests with the same salt and key can be compared.
 * The secrets in the data are a part of the key, so that nobody can test guesses of them quickly.
 */
export class KeyedDigests implements Digests {
  readonly #keys = new Map<string, Buffer>();

  /**
   * @param salt may be public
   * @param key a shared secret of everyone who may create these digests; may be empty
   */
  constructor(
    readonly salt: string,
    private readonly key: string,
  ) {}

  /** @param secrets the secret strings in `text`, which must not be guessable */
  of(text: string, secrets: readonly string[]): string {
    return createHmac('sha256', this.#keyFor(secrets)).update(text).digest('hex').slice(0, 32);
  }

  #keyFor(secrets: readonly string[]): Buffer {
    const material = JSON.stringify([this.key, ...[...new Set(secrets)].sort()]);
    return kept(this.#keys, material, () => scryptSync(material, this.salt, 32, { N: cost }));
  }
}

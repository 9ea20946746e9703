import { createHash, randomInt } from 'node:crypto';
import { hashSync as bcrypt } from 'bcryptjs';
import { kept } from '../../core/once-per.ts';
import type { FilterArguments } from './arguments.ts';
import type { Budget } from './budget.ts';
import { TemplateError } from './error.ts';
import { CRYPT_LETTERS, cryptLetters, shaCrypt } from './sha-crypt.ts';

interface Algorithm {
  readonly saltLength: number;
  /** Whether a salt must have exactly this length. */
  readonly exact?: true;
  /** Ansible's default. */
  readonly rounds: number;
  readonly minRounds: number;
  /** About a second of work, so that an inventory cannot keep the machine busy. */
  readonly maxRounds: number;
  /** The steps that one hash takes from a template's budget. */
  work(rounds: number): number;
  hash(password: string, salt: string, rounds: number, ident: string): string;
}

const bcryptAlgorithm: Algorithm = {
  saltLength: 22,
  // 22 letters have 132 bits for a salt of 128; the last 4 are ignored.
  exact: true,
  rounds: 12,
  minRounds: 4,
  maxRounds: 15,
  work: (rounds) => 150 * 2 ** rounds,
  hash: (password, salt, rounds, ident) =>
    bcrypt(password, `$${ident}$${String(rounds).padStart(2, '0')}$${salt}`),
};

const shaAlgorithm = (name: 'sha256' | 'sha512', rounds: number): Algorithm => ({
  saltLength: 16,
  rounds,
  minRounds: 1000,
  maxRounds: 1_000_000,
  work: (count) => count,
  hash: (password, salt, count) => shaCrypt(password, name, salt, count),
});

const md5Algorithm: Algorithm = {
  saltLength: 8,
  rounds: 1000,
  minRounds: 1000,
  maxRounds: 1000,
  work: (rounds) => rounds,
  hash: (password, salt) => md5Crypt(password, salt),
};

/** @see https://docs.ansible.com/ansible/latest/collections/ansible/builtin/password_hash_filter.html */
const ALGORITHMS: ReadonlyMap<string, Algorithm> = new Map([
  ['sha512', shaAlgorithm('sha512', 656_000)],
  ['sha256', shaAlgorithm('sha256', 535_000)],
  ['blowfish', bcryptAlgorithm],
  ['md5', md5Algorithm],
]);
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['sha512_crypt', 'sha512'],
  ['sha256_crypt', 'sha256'],
  ['bcrypt', 'blowfish'],
  ['md5_crypt', 'md5'],
]);

/**
 * Cached per process, because hashing takes half a second for each host. A random salt must also stay the same, so that a run
 * matches its plan.
 */
const hashCache = new Map<string, string>();

/**
 * Jinja's `password_hash`: a password in the form of /etc/shadow, the same as Ansible makes with passlib.
 * @throws TemplateError for an unknown algorithm, or an invalid salt or number of rounds
 */
export function passwordHash(password: string, args: FilterArguments, budget: Budget): string {
  const hashType = args.text(0, 'hashtype', 'sha512');
  const name = ALIASES.get(hashType) ?? hashType;
  const algorithm = ALGORITHMS.get(name);
  if (algorithm === undefined) {
    const names = [...ALGORITHMS.keys()].join(', ');
    throw new TemplateError('failed', `password_hash supports ${names}, not "${hashType}"`);
  }
  if (password.includes('\0')) throw new TemplateError('failed', 'a password cannot contain a NUL character');
  const { saltLength, exact } = algorithm;
  const size = args.number(2, 'salt_size', saltLength);
  const given = args.maybeText(1, 'salt');
  const length = given?.length || size;
  if (length < 0 || length > saltLength || (exact === true && length !== saltLength)) {
    throw new TemplateError(
      'failed',
      `a salt for ${name} must have ${exact === true ? '' : 'at most '}${saltLength} characters, not ${length}`,
    );
  }
  if (given !== undefined && !/^[./\dA-Za-z]*$/.test(given)) {
    throw new TemplateError(
      'failed',
      'the salt of password_hash may contain only letters, digits, "." and "/"',
    );
  }
  const rounds = args.number(3, 'rounds', algorithm.rounds) || algorithm.rounds;
  if (!Number.isInteger(rounds) || rounds < algorithm.minRounds || rounds > algorithm.maxRounds) {
    const limits = `${algorithm.minRounds} to ${algorithm.maxRounds}`;
    throw new TemplateError('failed', `rounds of ${name} must be ${limits}, not ${rounds}`);
  }
  const ident = args.maybeText(4, 'ident') || '2b';
  if (algorithm === bcryptAlgorithm && !['2', '2a', '2b', '2y'].includes(ident)) {
    throw new TemplateError('failed', `the ident of a bcrypt hash must be 2a, 2b or 2y, not "${ident}"`);
  }
  const cacheKey = createHash('sha256')
    .update(JSON.stringify([password, name, given || size, rounds, ident]))
    .digest('base64');
  return kept(hashCache, cacheKey, () =>
    budget.untimed(algorithm.work(rounds), () =>
      algorithm.hash(password, given || randomSalt(size), rounds, ident),
    ),
  );
}

function randomSalt(length: number): string {
  return Array.from({ length }, () => CRYPT_LETTERS.charAt(randomInt(CRYPT_LETTERS.length))).join('');
}

const MD5_ORDER = [[0, 6, 12], [1, 7, 13], [2, 8, 14], [3, 9, 15], [4, 10, 5], [11]];

/** `$1$salt$…`, an old and weak form for machines without a better one. */
function md5Crypt(password: string, salt: string): string {
  const key = Buffer.from(password);
  const seed = Buffer.from(salt);
  const hash = (...parts: readonly Uint8Array[]): Buffer =>
    createHash('md5').update(Buffer.concat(parts)).digest();
  const alternate = hash(key, seed, key);
  const parts: Uint8Array[] = [key, Buffer.from('$1$'), seed];
  for (let left = key.length; left > 0; left -= 16) parts.push(alternate.subarray(0, Math.min(16, left)));
  for (let bits = key.length; bits > 0; bits >>= 1)
    parts.push(bits & 1 ? Buffer.alloc(1) : key.subarray(0, 1));
  let digest = hash(...parts);
  for (let round = 0; round < 1000; round += 1) {
    digest = hash(
      round % 2 === 1 ? key : digest,
      ...(round % 3 === 0 ? [] : [seed]),
      ...(round % 7 === 0 ? [] : [key]),
      round % 2 === 1 ? digest : key,
    );
  }
  return `$1$${salt}$${cryptLetters(digest, MD5_ORDER)}`;
}

import { createPrivateKey, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import ssh2, { type ParsedKey } from 'ssh2';
import { FleetError } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import type { Secret } from '../core/secrets/secret.ts';
import { whyFailed } from '../core/system-failure.ts';
import { sshAddArguments } from './control-node.ts';
import {
  keyNeedsPassphrase,
  keyOnFidoToken,
  keyUnreadable,
  keyUnusable,
  keyWithoutLineEnds,
} from './error-codes.ts';
import { keyTypeOf } from './known-hosts.ts';

/** Asks the user for a secret, e.g. on the terminal; `undefined` if the user enters none. */
export type AskSecret = (prompt: string) => Promise<Secret | undefined>;

export type LoadedKey =
  | { readonly kind: 'key'; readonly key: ParsedKey }
  /** The key is encrypted: at most its public half could be read. An agent may hold it. */
  | {
      readonly kind: 'locked';
      readonly publicKey: Buffer | undefined;
      readonly error: FleetError;
    }
  /** The file has only the public half, or there is only `FILE.pub`: an agent may hold the private one. */
  | { readonly kind: 'public'; readonly publicKey: Buffer }
  | { readonly kind: 'unusable'; readonly error: FleetError }
  | { readonly kind: 'missing' };

/** Maximum number of passphrase prompts per key. */
const TRIES = 3;

/**
 * The private keys of a run. Each file is read, decrypted and parsed once for all hosts: ssh2 would decrypt it for every connection,
 * in synchronous JavaScript (213 ms at 16 bcrypt rounds).
 */
export class PrivateKeys {
  readonly #ask: AskSecret | undefined;
  readonly #keys = new Map<string, Promise<LoadedKey>>();
  readonly #unlocked = new Map<string, Promise<LoadedKey>>();
  /** Only one prompt at a time can be on the terminal. */
  #promptQueue: Promise<unknown> = Promise.resolve();

  constructor(askSecret?: AskSecret) {
    this.#ask = askSecret;
  }

  /** Reads a key without prompting for its passphrase. */
  load(path: string): Promise<LoadedKey> {
    return kept(this.#keys, path, async () => {
      const loaded = await read(path);
      // Not cached: a later task may create the file.
      if (loaded.kind === 'missing') this.#keys.delete(path);
      return loaded;
    });
  }

  /** Reads a key, and prompts for its passphrase if it has one. */
  unlock(path: string): Promise<LoadedKey> {
    return kept(this.#unlocked, path, async () => {
      const loaded = await this.load(path);
      if (loaded.kind !== 'locked' || this.#ask === undefined) return loaded;
      const turn = this.#promptQueue.then(() => this.#askFor(path, loaded));
      this.#promptQueue = turn.catch(() => {});
      return turn;
    });
  }

  async #askFor(path: string, locked: LoadedKey): Promise<LoadedKey> {
    const bytes = await readFile(path);
    for (let tried = 0; tried < TRIES; tried++) {
      const answer = await this.#ask?.(`${tried === 0 ? '' : 'Wrong passphrase. '}Passphrase of ${path}`);
      if (answer === undefined) return locked;
      const parsed = parse(bytes, path, answer.reveal());
      if (parsed.kind !== 'locked') return parsed;
    }
    return locked;
  }
}

async function read(path: string): Promise<LoadedKey> {
  try {
    const bytes = await readFile(path);
    const publicKey = publicKeyIn(bytes.toString('latin1'));
    if (publicKey !== undefined) return { kind: 'public', publicKey };
    const loaded = parse(bytes, path, undefined);
    return loaded.kind === 'locked' && loaded.publicKey === undefined
      ? { ...loaded, publicKey: await publicKeyBeside(path) }
      : loaded;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') {
      const publicKey = await publicKeyBeside(path);
      return publicKey === undefined ? { kind: 'missing' } : { kind: 'public', publicKey };
    }
    return {
      kind: 'unusable',
      error: new FleetError(keyUnreadable({ path, reason: whyFailed(error) })),
    };
  }
}

/** The key in `PATH.pub`, where ssh too looks for the public half. */
async function publicKeyBeside(path: string): Promise<Buffer | undefined> {
  return readFile(`${path}.pub`, 'latin1').then(publicKeyIn, () => undefined);
}

/** The key in the text of a public key file: `TYPE BASE64 COMMENT`, perhaps after comments. */
function publicKeyIn(text: string): Buffer | undefined {
  const [, type, key = ''] = /^[ \t]*([a-z][\w@.-]+)[ \t]+([A-Za-z0-9+/]+=*)(?:\s|$)/m.exec(text) ?? [];
  return type !== undefined && keyTypeOf(key) === type ? Buffer.from(key, 'base64') : undefined;
}

/** Reads a private key in any form that ssh2 or node:crypto knows: OpenSSH, PEM, PKCS#8, PuTTY. */
function parse(bytes: Buffer, path: string, passphrase: string | undefined): LoadedKey {
  const text = bytes.toString('latin1');
  const found = inPlaceOfLineEnds(text);
  if (found !== undefined)
    return { kind: 'unusable', error: new FleetError(keyWithoutLineEnds({ path, found })) };
  if (/-----BEGIN (ENCRYPTED )?PRIVATE KEY-----/.test(text)) return parsePkcs8(bytes, path, passphrase);
  const parsed = ssh2.utils.parseKey(bytes, passphrase) as ParsedKey | ParsedKey[] | Error;
  if (parsed instanceof Error) {
    if (/encrypted|passphrase|bad decrypt|integrity check failed|pad/i.test(parsed.message))
      return locked(path, text);
    return unusable(path, text, parsed.message);
  }
  const key = Array.isArray(parsed) ? parsed[0] : parsed;
  if (key === undefined || !key.isPrivateKey()) return unusable(path, text, 'it has only a public key');
  return { kind: 'key', key };
}

/** What follows the first line of a key that a CI secret or an unquoted variable has put on one line. */
function inPlaceOfLineEnds(text: string): string | undefined {
  const [, gap] = /-----BEGIN [A-Z ]*PRIVATE KEY-----((?:\\+[rn])+|[ \t]*)[A-Za-z0-9+/]/.exec(text) ?? [];
  if (gap === undefined) return undefined;
  return gap === '' ? 'nothing' : gap.trim() === '' ? 'spaces' : `the characters ${gap}`;
}

function parsePkcs8(bytes: Buffer, path: string, passphrase: string | undefined): LoadedKey {
  const text = bytes.toString('latin1');
  if (text.includes('ENCRYPTED') && passphrase === undefined) return locked(path, text);
  let key: KeyObject;
  try {
    key = createPrivateKey({
      key: bytes,
      format: 'pem',
      passphrase,
    });
  } catch (error) {
    if (text.includes('ENCRYPTED')) return locked(path, text);
    return unusable(path, text, (error as Error).message);
  }
  const pem =
    key.asymmetricKeyType === 'rsa'
      ? key.export({ type: 'pkcs1', format: 'pem' })
      : key.asymmetricKeyType === 'ec'
        ? key.export({ type: 'sec1', format: 'pem' })
        : key.asymmetricKeyType === 'ed25519'
          ? opensshEd25519(key)
          : undefined;
  if (pem === undefined)
    return unusable(path, text, `ssh does not support ${key.asymmetricKeyType ?? 'such'} keys`);
  const parsed = ssh2.utils.parseKey(pem) as ParsedKey | Error;
  return parsed instanceof Error ? unusable(path, text, parsed.message) : { kind: 'key', key: parsed };
}

/** OpenSSH's format (PROTOCOL.key in its sources), the only one in which ssh2 reads Ed25519 keys. */
function opensshEd25519(key: KeyObject): string {
  const { d, x } = key.export({ format: 'jwk' });
  const seed = Buffer.from(d ?? '', 'base64url');
  const point = Buffer.from(x ?? '', 'base64url');
  const publicBlob = Buffer.concat([field('ssh-ed25519'), field(point)]);
  const check = Buffer.from('fleetkey').subarray(0, 4);
  const secret = Buffer.concat([check, check, publicBlob, field(Buffer.concat([seed, point])), field('')]);
  const padding = Buffer.from(Array.from({ length: (8 - (secret.length % 8)) % 8 }, (_, index) => index + 1));
  const body = Buffer.concat([
    Buffer.from('openssh-key-v1\0'),
    field('none'),
    field('none'),
    field(''),
    Buffer.from([0, 0, 0, 1]),
    field(publicBlob),
    field(Buffer.concat([secret, padding])),
  ]).toString('base64');
  return `-----BEGIN OPENSSH PRIVATE KEY-----\n${body.replace(/(.{70})/g, '$1\n')}\n-----END OPENSSH PRIVATE KEY-----\n`;
}

function field(value: string | Buffer): Buffer {
  const bytes = Buffer.from(value as string);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

function locked(path: string, text: string): LoadedKey {
  return {
    kind: 'locked',
    publicKey: publicHalf(text),
    error: new FleetError(keyNeedsPassphrase({ path, sshAddArguments: sshAddArguments(path) })),
  };
}

function unusable(path: string, text: string, reason: string): LoadedKey {
  const hardware = publicHalf(text)?.includes('sk-') === true;
  return {
    kind: 'unusable',
    error: new FleetError(hardware ? keyOnFidoToken({ path }) : keyUnusable({ path, reason })),
  };
}

/** The public half in OpenSSH's format, which is not encrypted. It identifies the key in an agent. */
function publicHalf(text: string): Buffer | undefined {
  const body = /-----BEGIN OPENSSH PRIVATE KEY-----([\s\S]*?)-----END/.exec(text)?.[1];
  if (body === undefined) return undefined;
  const bytes = Buffer.from(body, 'base64');
  try {
    let at = 'openssh-key-v1\0'.length;
    for (let skipped = 0; skipped < 3; skipped++) at += 4 + bytes.readUInt32BE(at);
    at += 4;
    return Buffer.from(bytes.subarray(at + 4, at + 4 + bytes.readUInt32BE(at)));
  } catch {
    return undefined;
  }
}

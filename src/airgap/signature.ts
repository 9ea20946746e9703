import { createHash, createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type FleetError, usageError } from '../core/errors.ts';
import { bundleListName } from '../k3s/facts/airgap-bundle.ts';
import { type ExpectedKey, invalidSigningKey } from './error-codes.ts';

/**
 * The signature of bundle.json, in base64 or in the format of `cosign sign-blob --bundle`. `openssl pkeyutl -verify -rawin` can check the
 * signatures of Ed25519 keys, and cosign can check P-256 signatures.
 */
export const signatureName = `${bundleListName}.sig`;
/** The signature from `minisign -S -m bundle.json`. */
const minisignName = `${bundleListName}.minisig`;
export const signatureNames: readonly string[] = [signatureName, minisignName];

export type ListSignature = 'right' | 'missing' | 'wrong';

/** Signs bundle.json with a private key in PEM: Ed25519, or P-256 like cosign. @throws FleetError SIGN_KEY */
export async function signerBy(keyFile: string): Promise<(list: string) => string> {
  const pem = await keyText(keyFile);
  try {
    const key = createPrivateKey(pem);
    const hash = hashFor(key);
    return (list) => `${sign(hash, Buffer.from(list), key).toString('base64')}\n`;
  } catch (cause) {
    throw invalidKey(keyFile, 'private', cause);
  }
}

/**
 * Checks the signature of bundle.json with a key in PEM, public or private, or with a public key of minisign.
 * @throws FleetError SIGN_KEY
 */
export async function listSignature(folder: string, list: string, keyFile: string): Promise<ListSignature> {
  const textOf = (name: string) => readFile(join(folder, name), 'utf8').catch(() => undefined);
  const text = await keyText(keyFile);
  const minisign = minisignKey(text);
  if (minisign !== undefined) {
    const signature = await textOf(minisignName);
    if (signature === undefined) return 'missing';
    return isSignedByMinisign(list, signature, minisign) ? 'right' : 'wrong';
  }
  const signature = await textOf(signatureName);
  try {
    const key = createPublicKey(text);
    const hash = hashFor(key);
    if (signature === undefined) return 'missing';
    return verify(hash, Buffer.from(list), key, signatureIn(signature)) ? 'right' : 'wrong';
  } catch (cause) {
    throw invalidKey(keyFile, 'public', cause);
  }
}

/** Ed25519 includes its own hash. */
function hashFor(key: KeyObject): 'sha256' | null {
  if (key.asymmetricKeyType === 'ed25519') return null;
  if (key.asymmetricKeyDetails?.namedCurve === 'prime256v1') return 'sha256';
  throw new Error(`it is ${key.asymmetricKeyType ?? 'another'}`);
}

/** cosign writes JSON, with another field name since version 3. */
function signatureIn(text: string): Buffer {
  try {
    const { messageSignature, base64Signature } = JSON.parse(text);
    return Buffer.from(messageSignature?.signature ?? base64Signature, 'base64');
  } catch {
    return Buffer.from(text.trim(), 'base64');
  }
}

interface MinisignKey {
  readonly id: Buffer;
  readonly key: KeyObject;
}

/** @see https://jedisct1.github.io/minisign/#public-key-format */
function minisignKey(text: string): MinisignKey | undefined {
  const line = text.split('\n').find((each) => each.trim() !== '' && !each.startsWith('untrusted comment:'));
  const bytes = Buffer.from(line?.trim() ?? '', 'base64');
  if (bytes.length !== 42 || bytes.toString('latin1', 0, 2) !== 'Ed') return undefined;
  const x = bytes.toString('base64url', 10);
  return {
    id: bytes.subarray(2, 10),
    key: createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' }),
  };
}

/** Checks the signatures of bundle.json and of the trusted comment. @see https://jedisct1.github.io/minisign/#signature-format */
function isSignedByMinisign(list: string, signature: string, { id, key }: MinisignKey): boolean {
  const [, encoded = '', comment = '', global = ''] = signature.split('\n').map((line) => line.trimEnd());
  const bytes = Buffer.from(encoded, 'base64');
  const algorithm = bytes.toString('latin1', 0, 2);
  const value = bytes.subarray(10);
  if (!bytes.subarray(2, 10).equals(id) || !['Ed', 'ED'].includes(algorithm)) return false;
  const content = Buffer.from(list);
  const message = algorithm === 'ED' ? createHash('blake2b512').update(content).digest() : content;
  const trusted = Buffer.concat([value, Buffer.from(comment.replace(/^trusted comment: /, ''))]);
  return verify(null, message, key, value) && verify(null, trusted, key, Buffer.from(global, 'base64'));
}

async function keyText(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((cause) => {
    throw invalidKey(path, 'readable', cause);
  });
}

function invalidKey(path: string, expected: ExpectedKey, cause: unknown): FleetError {
  return usageError({ ...invalidSigningKey({ path, expected }), where: { file: path }, cause });
}

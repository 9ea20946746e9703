import { createHash, createPublicKey, type KeyObject, verify } from 'node:crypto';
import { dearmored, isKeyPacket, issuerIn, keyIdentity, packetsOf } from '../core/archives/openpgp.ts';
import { hashes, hasPayload, partsOf } from '../core/archives/rpm-package.ts';
import { orElse } from '../core/or-else.ts';

/**
 * The result of checking the signature of an RPM package. The formats of RPM and OpenPGP are read here, and Node does the cryptography:
 * openpgp.js refuses signatures of version 3, which packages of RHEL and SUSE have, and not every machine has gpg. Like rpm, this trusts
 * the given keys, and does not check their self-signatures and dates.
 * @see https://rpm-software-management.github.io/rpm/manual/format_v4.html
 * @see https://www.rfc-editor.org/rfc/rfc4880
 */
export type RpmSignature =
  | { readonly verdict: 'right' | 'foreign'; readonly keyId: string }
  | { readonly verdict: 'none' }
  /** `unread`: fleet does not know the algorithm or format. */
  | { readonly verdict: 'unread' | 'wrong'; readonly because: string };

/** A public key for packages. */
export interface SigningKey {
  /** The last 64 bits of its fingerprint, in hexadecimal. */
  readonly id: string;
  readonly key: KeyObject;
}

interface Signature {
  readonly keyId: string;
  /** Node's name for the algorithm; `undefined` if it is unknown or too weak. */
  readonly hash: string | undefined;
  readonly isBinarySignature: boolean;
  /** Hashed after the signed bytes. */
  readonly trailer: Buffer;
  readonly numbers: readonly Buffer[];
}

/** The keys in an armored text, including subkeys. Unknown kinds are left out. */
export function signingKeys(armored: string): readonly SigningKey[] {
  return packetsOf(dearmored(armored))
    .filter(isKeyPacket)
    .flatMap(({ bytes }) => keyOf(bytes));
}

/** Checks the header and payload of a package. @throws if the file cannot be read */
export async function rpmSignature(path: string, keys: readonly SigningKey[]): Promise<RpmSignature> {
  const parts = await partsOf(path);
  if (typeof parts === 'string') return { verdict: 'unread', because: parts };
  const signatures = parts.signatures.flatMap((packet) => signatureOf(packet) ?? []);
  const [first] = signatures;
  if (parts.signatures.length === 0) return { verdict: 'none' };
  if (first === undefined)
    return { verdict: 'unread', because: 'fleet does not know the format of its signature' };
  const known = signatures.find(({ keyId }) => keys.some(({ id }) => id === keyId));
  if (known === undefined) return { verdict: 'foreign', keyId: first.keyId };
  if (known.hash === undefined || !known.isBinarySignature)
    return { verdict: 'unread', because: 'fleet does not accept this kind of signature' };
  const hash = known.hash;
  const isValid = keys
    .filter(({ id }) => id === known.keyId)
    .some(({ key }) => isSignedBy(key, hash, Buffer.concat([parts.header, known.trailer]), known.numbers));
  if (!isValid)
    return { verdict: 'wrong', because: `its header does not match the signature of key ${known.keyId}` };
  const { payloadDigest } = parts;
  if (payloadDigest === undefined)
    return { verdict: 'unread', because: 'its signature does not cover its files' };
  return (await hasPayload(path, parts.payloadAt, payloadDigest))
    ? { verdict: 'right', keyId: known.keyId }
    : { verdict: 'wrong', because: 'its files do not match its signed header' };
}

function isSignedBy(key: KeyObject, hash: string, signed: Buffer, numbers: readonly Buffer[]): boolean {
  if (key.asymmetricKeyType === 'rsa') {
    const size = Math.ceil((key.asymmetricKeyDetails?.modulusLength ?? 0) / 8);
    return verify(hash, signed, key, padded(numbers[0], size));
  }
  const digest = createHash(hash).update(signed).digest();
  return verify(null, digest, key, Buffer.concat([padded(numbers[0], 32), padded(numbers[1], 32)]));
}

/** OpenPGP writes numbers without leading zeros. */
function padded(number: Buffer | undefined, size: number): Buffer {
  const bytes = number ?? Buffer.alloc(0);
  return bytes.length >= size ? bytes : Buffer.concat([Buffer.alloc(size - bytes.length), bytes]);
}

/** Reads OpenPGP multiprecision integers, each prefixed with its length in bits. */
function numbersOf(bytes: Buffer): readonly Buffer[] {
  const numbers: Buffer[] = [];
  for (let at = 0; at + 2 <= bytes.length; ) {
    const end = at + 2 + Math.ceil(bytes.readUInt16BE(at) / 8);
    numbers.push(bytes.subarray(at + 2, end));
    at = end;
  }
  return numbers;
}

const ed25519Curve = Buffer.from('092b06010401da470f01', 'hex');

function keyOf(bytes: Buffer): SigningKey | [] {
  if (bytes.length < 6 || bytes[0] !== 4) return [];
  const body = bytes.subarray(6);
  const jwk = jwkOf(bytes[5] ?? 0, body);
  const key = jwk && orElse(() => createPublicKey({ key: jwk, format: 'jwk' }), undefined);
  return key === undefined ? [] : { id: keyIdentity(bytes).id.toLowerCase(), key };
}

function jwkOf(algorithm: number, body: Buffer) {
  if (algorithm === 1 || algorithm === 3) {
    const [n, e] = numbersOf(body);
    if (n === undefined || e === undefined) return undefined;
    return { kty: 'RSA', n: n.toString('base64url'), e: e.toString('base64url') };
  }
  if (algorithm === 22 && body.subarray(0, ed25519Curve.length).equals(ed25519Curve)) {
    // The point follows a byte 0x40.
    const point = numbersOf(body.subarray(ed25519Curve.length))[0]?.subarray(1);
    return point?.length === 32 ? { kty: 'OKP', crv: 'Ed25519', x: point.toString('base64url') } : undefined;
  }
  return undefined;
}

function signatureOf(bytes: Buffer): Signature | undefined {
  if (bytes[0] === 3 && bytes.length > 19) {
    return {
      keyId: bytes.toString('hex', 7, 15),
      hash: hashes[bytes[16] ?? 0],
      isBinarySignature: bytes[2] === 0,
      trailer: bytes.subarray(2, 7),
      numbers: numbersOf(bytes.subarray(19)),
    };
  }
  if (bytes[0] !== 4 || bytes.length < 10) return undefined;
  const hashedEnd = 6 + bytes.readUInt16BE(4);
  if (hashedEnd + 2 > bytes.length) return undefined;
  const end = hashedEnd + 2 + bytes.readUInt16BE(hashedEnd);
  const keyId = issuerIn(bytes.subarray(6, hashedEnd)) ?? issuerIn(bytes.subarray(hashedEnd + 2, end));
  if (keyId === undefined) return undefined;
  const length = Buffer.alloc(4);
  length.writeUInt32BE(hashedEnd);
  return {
    keyId,
    hash: hashes[bytes[3] ?? 0],
    isBinarySignature: bytes[1] === 0,
    trailer: Buffer.concat([bytes.subarray(0, hashedEnd), Buffer.from([4, 0xff]), length]),
    numbers: numbersOf(bytes.subarray(end + 2)),
  };
}

import { createHash, createPublicKey, type KeyObject, verify } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { dearmored, isKeyPacket, issuerIn, keyIdentity, packetsOf } from '../core/openpgp.ts';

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

const hashes: Readonly<Record<number, string>> = { 8: 'sha256', 9: 'sha384', 10: 'sha512' };
const headerMagic = Buffer.from('8eade801', 'hex');
const leadBytes = 96;
/** Larger than any real package header. */
const maxHeaderBytes = 64 * 1024 * 1024;
/** Tags of the signature header: RSAHEADER, DSAHEADER (EdDSA too), OPENPGP. */
const signatureTags = { rsa: 268, dsa: 267, openpgp: 278 };
const payloadDigestTags = { digest: 5092, algorithm: 5093 };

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
  const digest = createHash(payloadDigest.hash);
  for await (const chunk of createReadStream(path, { start: parts.payloadAt }))
    digest.update(chunk as Buffer);
  return digest.digest('hex') === payloadDigest.hex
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
  return jwk === undefined
    ? []
    : { id: keyIdentity(bytes).id.toLowerCase(), key: createPublicKey({ key: jwk, format: 'jwk' }) };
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

interface Parts {
  /** Signature packets for the header. */
  readonly signatures: readonly Buffer[];
  readonly header: Buffer;
  readonly payloadDigest: { readonly hash: string; readonly hex: string } | undefined;
  readonly payloadAt: number;
}

/** The parts of a package, or why the file is not one. */
async function partsOf(path: string): Promise<Parts | string> {
  const file = await open(path);
  try {
    const readAt = async (at: number, length: number): Promise<Buffer> => {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, at);
      return buffer.subarray(0, bytesRead);
    };
    const headerAt = async (at: number): Promise<Buffer | undefined> => {
      const start = await readAt(at, 16);
      if (start.length < 16 || !start.subarray(0, 4).equals(headerMagic)) return undefined;
      const length = 16 + 16 * start.readUInt32BE(8) + start.readUInt32BE(12);
      if (length > maxHeaderBytes) return undefined;
      const header = await readAt(at, length);
      return header.length === length ? header : undefined;
    };
    const signed = await headerAt(leadBytes);
    const at = signed === undefined ? 0 : leadBytes + Math.ceil(signed.length / 8) * 8;
    const header = signed === undefined ? undefined : await headerAt(at);
    if (signed === undefined || header === undefined) return 'it is not an RPM package';
    const binary = [signatureTags.rsa, signatureTags.dsa].flatMap((tag) => entryOf(signed, tag) ?? []);
    const texts = entryOf(signed, signatureTags.openpgp)?.toString('latin1').split('\0') ?? [];
    const packets = [
      ...binary,
      ...texts.filter((text) => text !== '').map((text) => Buffer.from(text, 'base64')),
    ];
    const digest = entryOf(header, payloadDigestTags.digest)?.toString('latin1').split('\0')[0];
    const hash = hashes[entryOf(header, payloadDigestTags.algorithm)?.readUInt32BE(0) ?? 0];
    return {
      signatures: packets.flatMap((bytes) =>
        packetsOf(bytes).flatMap(({ tag, bytes: own }) => (tag === 2 ? own : [])),
      ),
      header,
      payloadDigest: digest === undefined || hash === undefined ? undefined : { hash, hex: digest },
      payloadAt: at + header.length,
    };
  } finally {
    await file.close();
  }
}

/** The bytes of an entry. Entries other than binary ones reach up to the end of the header. */
function entryOf(header: Buffer, entryTag: number): Buffer | undefined {
  const entries = header.readUInt32BE(8);
  const store = 16 + 16 * entries;
  for (let at = 16; at < store && at + 16 <= header.length; at += 16) {
    if (header.readUInt32BE(at) !== entryTag) continue;
    const isBinary = header.readUInt32BE(at + 4) === 7;
    const start = store + header.readUInt32BE(at + 8);
    const value = header.subarray(start, isBinary ? start + header.readUInt32BE(at + 12) : undefined);
    return value.length < 4 ? undefined : value;
  }
  return undefined;
}

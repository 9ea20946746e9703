import { createHash } from 'node:crypto';

/*
 * The structure of OpenPGP data. No signature is verified here.
 * @see https://www.rfc-editor.org/rfc/rfc9580
 */

const tags = { signature: 2, key: 6, subkey: 14 } as const;
const subpacketKinds = { created: 2, issuer: 16, issuerFingerprint: 33 } as const;

export interface Packet {
  readonly tag: number;
  /** Without the header. */
  readonly bytes: Buffer;
  /** With the header. */
  readonly whole: Buffer;
}

/** The packets up to the first that is malformed. */
export function packetsOf(bytes: Buffer): readonly Packet[] {
  const packets: Packet[] = [];
  for (let at = 0; at + 1 < bytes.length; ) {
    const head = bytes.readUInt8(at);
    const isNew = (head & 0x40) !== 0;
    const sized = isNew ? newLength(bytes, at + 1) : oldLength(bytes, at + 1, head & 3);
    if ((head & 0x80) === 0 || sized === undefined || sized.at + sized.length > bytes.length) break;
    packets.push({
      tag: isNew ? head & 0x3f : (head >> 2) & 0xf,
      bytes: bytes.subarray(sized.at, sized.at + sized.length),
      whole: bytes.subarray(at, sized.at + sized.length),
    });
    at = sized.at + sized.length;
  }
  return packets;
}

interface Sized {
  readonly at: number;
  readonly length: number;
}

function newLength(bytes: Buffer, at: number): Sized | undefined {
  const first = bytes.readUInt8(at);
  if (first < 192) return { at: at + 1, length: first };
  if (first < 224 && at + 2 <= bytes.length)
    return { at: at + 2, length: ((first - 192) << 8) + bytes.readUInt8(at + 1) + 192 };
  return first === 255 && at + 5 <= bytes.length
    ? { at: at + 5, length: bytes.readUInt32BE(at + 1) }
    : undefined;
}

function oldLength(bytes: Buffer, at: number, kind: number): Sized | undefined {
  const size = 1 << kind;
  if (kind === 3) return { at, length: bytes.length - at };
  return at + size <= bytes.length ? { at: at + size, length: bytes.readUIntBE(at, size) } : undefined;
}

function subpacketOf(subpackets: Buffer, ...kinds: readonly number[]): Buffer | undefined {
  for (let at = 0; at < subpackets.length; ) {
    const sized = newLength(subpackets, at);
    if (sized === undefined) return undefined;
    at = sized.at + sized.length;
    if (kinds.includes((subpackets[sized.at] ?? 0) & 0x7f)) return subpackets.subarray(sized.at + 1, at);
  }
  return undefined;
}

/** The ID of the key that made a signature of version 4, in lower-case hexadecimal. */
export function issuerIn(subpackets: Buffer): string | undefined {
  return subpacketOf(subpackets, subpacketKinds.issuer, subpacketKinds.issuerFingerprint)
    ?.subarray(-8)
    .toString('hex');
}

const BEGIN = '-----BEGIN PGP PUBLIC KEY BLOCK-----';
const END = '-----END PGP PUBLIC KEY BLOCK-----';

export function isArmored(data: Buffer): boolean {
  return data.includes(BEGIN);
}

/**
 * The bytes of all public key blocks in a text. Headers have a colon, and the checksum begins with `=`. A block without its end or
 * with a wrong checksum is left out: gpg and rpm refuse it.
 */
export function dearmored(text: string): Buffer {
  const blocks = text.split(BEGIN).slice(1);
  return Buffer.concat(
    blocks.map((block) => {
      const [body = '', after] = block.split(END);
      const lines = body.split('\n').filter((line) => !/:|^\s*=\S{4}/.test(line));
      const bytes = Buffer.from(lines.join(''), 'base64');
      const checksum = /^\s*=(\S{4})/m.exec(body)?.[1];
      const isIntact = after !== undefined && (checksum === undefined || checksum === checksumOf(bytes));
      return isIntact ? bytes : Buffer.alloc(0);
    }),
  );
}

/** CRC-24, in base64. */
function checksumOf(bytes: Buffer): string {
  let crc = 0xb704ce;
  for (const byte of bytes) {
    crc ^= byte << 16;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc << 1) ^ (crc & 0x800000 ? 0x1864cfb : 0);
  }
  return Buffer.from([crc >> 16, crc >> 8, crc]).toString('base64');
}

export function armored(bytes: Buffer): string {
  const checksum = checksumOf(bytes);
  return [BEGIN, '', ...(bytes.toString('base64').match(/.{1,64}/g) ?? []), `=${checksum}`, END, ''].join(
    '\n',
  );
}

/** Both in upper-case hexadecimal. */
export interface KeyIdentity {
  readonly fingerprint: string;
  /** 64 bits of the fingerprint. */
  readonly id: string;
}

export function isKeyPacket({ tag }: Packet): boolean {
  return tag === tags.key || tag === tags.subkey;
}

/** @param body of a key packet of version 4, 5 or 6 */
export function keyIdentity(body: Buffer): KeyIdentity {
  const version = body[0] ?? 4;
  const length = Buffer.alloc(4);
  length.writeUInt32BE(body.length);
  const [hash, header] =
    version > 4 ? ['sha256', [0x95 + version, ...length]] : ['sha1', [0x99, ...length.subarray(2)]];
  const fingerprint = createHash(hash).update(Buffer.from(header)).update(body).digest('hex').toUpperCase();
  return { fingerprint, id: version > 4 ? fingerprint.slice(0, 16) : fingerprint.slice(-16) };
}

/** A primary key with its user IDs, subkeys and signatures. */
export interface PublicKey extends KeyIdentity {
  readonly subkeys: readonly KeyIdentity[];
  /** The time of its newest self-signature, in seconds since 1970. It grows when the owner extends the key or adds a subkey. */
  readonly signedAt: number;
  readonly bytes: Buffer;
}

/** The keys in a keyring or an armored text. Empty for any other data. */
export function publicKeysOf(data: Buffer): readonly PublicKey[] {
  const groups: [Packet, ...Packet[]][] = [];
  const keyring = isArmored(data) ? dearmored(data.toString('latin1')) : data;
  let readBytes = 0;
  for (const packet of packetsOf(keyring)) {
    readBytes += packet.whole.length;
    if (packet.tag === tags.key) groups.push([packet]);
    else groups.at(-1)?.push(packet);
  }
  // The last key is truncated or damaged, unless the rest is a line end.
  if (/\S/.test(keyring.toString('latin1', readBytes))) groups.pop();
  return groups.map((packets) => {
    const identity = keyIdentity(packets[0].bytes);
    return {
      ...identity,
      subkeys: packets.filter(({ tag }) => tag === tags.subkey).map(({ bytes }) => keyIdentity(bytes)),
      signedAt: Math.max(0, ...packets.map((packet) => selfSignedAt(packet, identity))),
      bytes: Buffer.concat(packets.map(({ whole }) => whole)),
    };
  });
}

function selfSignedAt({ tag, bytes }: Packet, { id }: KeyIdentity): number {
  if (tag !== tags.signature || bytes[0] !== 4 || bytes.length < 6) return 0;
  const hashedEnd = 6 + bytes.readUInt16BE(4);
  const hashed = bytes.subarray(6, hashedEnd);
  const issuer = issuerIn(hashed) ?? issuerIn(bytes.subarray(hashedEnd + 2));
  const created = subpacketOf(hashed, subpacketKinds.created);
  return issuer?.toUpperCase() === id && created?.length === 4 ? created.readUInt32BE() : 0;
}

/** An ID of 8 or 16 digits or a fingerprint, as upper-case hexadecimal without `0x` and blanks; `undefined` for other text. */
export function keyIdOf(written: string): string | undefined {
  const id = written.replace(/\s/g, '').toUpperCase().replace(/^0X/, '');
  return /^(?:[\dA-F]{8}|[\dA-F]{16,})$/.test(id) ? id : undefined;
}

/** Whether the primary key or a subkey has this ID or fingerprint. */
export function hasKeyId(key: PublicKey, id: string): boolean {
  return [key, ...key.subkeys].some((one) => one.id.endsWith(id) || one.fingerprint.endsWith(id));
}

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { packetsOf } from './openpgp.ts';

/*
 * The structure of an RPM package.
 * @see https://rpm-software-management.github.io/rpm/manual/format_v4.html
 */

/** Node's names for the numbers of OpenPGP, without the weak algorithms. */
export const hashes: Readonly<Record<number, string>> = { 8: 'sha256', 9: 'sha384', 10: 'sha512' };
const leadMagic = Buffer.from('edabeedb', 'hex');
const headerMagic = Buffer.from('8eade801', 'hex');
const leadBytes = 96;
/** Larger than any real package header. */
const maxHeaderBytes = 64 * 1024 * 1024;
/** Tags of the signature header: RSAHEADER, DSAHEADER (EdDSA too), OPENPGP. */
const signatureTags = { rsa: 268, dsa: 267, openpgp: 278 };
const payloadDigestTags = { digest: 5092, algorithm: 5093 };
/** Tags of the signature header: the size of header and payload, and the SHA-256 of the header. */
const checkTags = { size: 1000, headerSha256: 273 };

/** Why rpm would refuse a package as damaged. Signatures are not checked. @throws if the file cannot be read */
export async function rpmProblem(path: string): Promise<string | undefined> {
  const parts = await partsOf(path);
  if (typeof parts === 'string') return parts;
  const { header, headerSha256, sizeBytes = 0, payloadDigest } = parts;
  if ((await stat(path)).size < sizeBytes) return 'it is truncated';
  if (headerSha256 !== undefined && createHash('sha256').update(header).digest('hex') !== headerSha256)
    return 'its header does not match its digest';
  const isIntact = payloadDigest === undefined || (await hasPayload(path, parts.payloadAt, payloadDigest));
  return isIntact ? undefined : 'its files do not match their digest';
}

/** Whether the rest of a file has a digest. */
export async function hasPayload(
  path: string,
  start: number,
  { hash, hex }: PayloadDigest,
): Promise<boolean> {
  const digest = createHash(hash);
  for await (const chunk of createReadStream(path, { start })) digest.update(chunk as Buffer);
  return digest.digest('hex') === hex;
}

interface PayloadDigest {
  readonly hash: string;
  readonly hex: string;
}

interface Parts {
  /** Signature packets for the header. */
  readonly signatures: readonly Buffer[];
  readonly header: Buffer;
  readonly headerSha256: string | undefined;
  /** Of the whole file, if the package records it. */
  readonly sizeBytes: number | undefined;
  readonly payloadDigest: PayloadDigest | undefined;
  readonly payloadAt: number;
}

/** The parts of a package, or why the file is not one. */
export async function partsOf(path: string): Promise<Parts | string> {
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
    const signed = (await readAt(0, 4)).equals(leadMagic) ? await headerAt(leadBytes) : undefined;
    const at = signed === undefined ? 0 : leadBytes + Math.ceil(signed.length / 8) * 8;
    const header = signed === undefined ? undefined : await headerAt(at);
    if (signed === undefined || header === undefined) return 'it is not an RPM package, or it is truncated';
    const binary = [signatureTags.rsa, signatureTags.dsa].flatMap((tag) => entryOf(signed, tag) ?? []);
    const texts = entryOf(signed, signatureTags.openpgp)?.toString('latin1').split('\0') ?? [];
    const packets = [
      ...binary,
      ...texts.filter((text) => text !== '').map((text) => Buffer.from(text, 'base64')),
    ];
    const digest = entryOf(header, payloadDigestTags.digest)?.toString('latin1').split('\0')[0];
    const hash = hashes[entryOf(header, payloadDigestTags.algorithm)?.readUInt32BE(0) ?? 0];
    const size = entryOf(signed, checkTags.size)?.readUInt32BE(0);
    return {
      signatures: packets.flatMap((bytes) =>
        packetsOf(bytes).flatMap(({ tag, bytes: own }) => (tag === 2 ? own : [])),
      ),
      header,
      headerSha256: entryOf(signed, checkTags.headerSha256)?.toString('latin1', 0, 64),
      sizeBytes: size === undefined ? undefined : at + size,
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

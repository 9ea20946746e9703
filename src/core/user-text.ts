import { isUtf8 } from 'node:buffer';

/** A file that is not plain text. The message completes "it is …". */
export class NotText extends Error {
  constructor(
    message: string,
    readonly fix: string,
  ) {
    super(message);
  }
}

/** Magic bytes of formats that users mistake for text, because of their name or of the program that shows them. */
const OTHER_FORMATS: readonly (readonly [begin: string, what: string, fix: string])[] = [
  ['PK\x03\x04', 'an archive or an office document', 'Save it as plain text.'],
  [
    '{\\rtf',
    'a document with formatting (RTF)',
    'Save it as plain text; in TextEdit: Format > Make Plain Text.',
  ],
  ['%PDF-', 'a PDF document', 'Save it as plain text.'],
  ['\x1f\x8b', 'compressed by gzip', 'Unpack it with gunzip.'],
  ['\0GITCRYP', 'encrypted by git-crypt', 'Run git-crypt unlock.'],
];

/** Far more than comments in another encoding have. Each such byte is slow to decode. */
const maxNonUtf8Bytes = 100_000;

/**
 * The text of a file as editors of all systems save it: UTF-8 with or without a byte order mark, UTF-16, any line ends, a Ctrl-Z at
 * the end. A lone CR becomes LF; CR LF stays, because values may contain it. Bytes that are not UTF-8 become lone surrogates, as in
 * Python, so that comments may be of any encoding: `firstNonUtf8Byte` finds such bytes outside comments.
 * @throws NotText
 */
export function decodeText(bytes: Uint8Array): string {
  return tidyText(decode(bytes));
}

/** Like `decodeText`, for a file that fleet writes back, in which no byte may change its meaning. @throws NotText for other encodings too */
export function decodeWhole(bytes: Uint8Array): string {
  const text = decodeText(bytes);
  const foreign = firstNonUtf8Byte(text);
  if (foreign !== undefined) throw new NotText('not saved as UTF-8', foreign.fix);
  return text;
}

/**
 * Converts a script to LF if its shebang line ends in CRLF, as git and editors on Windows save it. Otherwise Linux would look
 * for a program `sh\r`.
 */
export function runnableText(script: string): string {
  return /^\ufeff?#![^\n]*\r\n/.test(script) ? tidyText(script).replaceAll('\r\n', '\n') : script;
}

function decode(bytes: Uint8Array): string {
  const begin = Buffer.from(bytes.subarray(0, 8)).toString('latin1');
  const other = OTHER_FORMATS.find(([first]) => begin.startsWith(first));
  if (other !== undefined) throw new NotText(other[1], other[2]);
  const wide = /^(?:\xff\xfe(?!\0\0)|[^\0]\0[^\0]\0)/.test(begin)
    ? 'utf-16le'
    : /^(?:\xfe\xff|\0[^\0]\0[^\0])/.test(begin)
      ? 'utf-16be'
      : undefined;
  const text =
    wide === undefined ? decodeUtf8(upToZeroByte(bytes), maxNonUtf8Bytes) : decodeUtf16(bytes, wide);
  const nul = text.indexOf('\0');
  if (nul >= 0)
    throw new NotText(
      `not text: it has a zero byte in line ${text.slice(0, nul).split('\n').length}`,
      'Specify another file, or save this one as UTF-8 text.',
    );
  return text;
}

function upToZeroByte(bytes: Uint8Array): Uint8Array {
  const at = bytes.indexOf(0);
  return at < 0 ? bytes : bytes.subarray(0, at + 1);
}

function decodeUtf16(bytes: Uint8Array, encoding: 'utf-16le' | 'utf-16be'): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new NotText('invalid UTF-16 text', 'Save it again, as UTF-8.');
  }
}

/** Removes the byte order mark and a trailing Ctrl-Z, and converts lone CRs. Also used for decrypted text. */
export function tidyText(text: string): string {
  const plain = text.replace(/^\ufeff/, '').replace(/\x1a[\x1a\s]*$/, '');
  return plain.includes('\r') ? plain.replace(/\r(?!\n)/g, '\n') : plain;
}

const LONE_SURROGATE = /(?<![\ud800-\udbff])[\udc80-\udcff]/;

/**
 * UTF-8, in which any other byte becomes the surrogate U+DC00 + byte. `bytesOf` gives the same bytes back.
 * @throws NotText for more than `maxOthers` such bytes
 */
export function decodeUtf8(bytes: Uint8Array, maxOthers = Number.POSITIVE_INFINITY): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    const parts: string[] = [];
    let from = 0;
    for (let at = 0; at < bytes.length; ) {
      const length = utf8SequenceLength(bytes, at);
      if (length === 0) {
        if (parts.length / 2 >= maxOthers) throw new NotText('not saved as UTF-8', 'Save it as UTF-8 text.');
        parts.push(
          Buffer.from(bytes.subarray(from, at)).toString('utf8'),
          String.fromCharCode(0xdc00 + (bytes[at] ?? 0)),
        );
        from = at + 1;
      }
      at += Math.max(1, length);
    }
    return parts.join('') + Buffer.from(bytes.subarray(from)).toString('utf8');
  }
}

/** The length of the UTF-8 sequence at an offset; 0 if it is invalid. */
function utf8SequenceLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at] ?? 0;
  if (first < 0x80) return 1;
  const length = first < 0xc2 || first > 0xf4 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  return length > 0 && isUtf8(bytes.subarray(at, at + length)) ? length : 0;
}

/** The bytes that `decodeUtf8` read. */
export function bytesOf(text: string): Buffer {
  if (!LONE_SURROGATE.test(text)) return Buffer.from(text);
  const parts = text.split(/((?<![\ud800-\udbff])[\udc80-\udcff])/);
  return Buffer.concat(
    parts.map((part, index) =>
      index % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - 0xdc00),
    ),
  );
}

/** The first byte that is not valid UTF-8, with its offset and an error message. To ignore comments, remove them first. */
export function firstNonUtf8Byte(
  text: string,
): { readonly at: number; readonly message: string; readonly fix: string } | undefined {
  const found = LONE_SURROGATE.exec(text);
  if (found === null) return undefined;
  const byte = found[0].charCodeAt(0) - 0xdc00;
  const letter = new TextDecoder('windows-1252').decode(Uint8Array.of(byte));
  return {
    at: found.index,
    message: `the file is not saved as UTF-8: there is the byte 0x${byte.toString(16).toUpperCase()}, which is "${letter}" in Windows' ANSI encoding`,
    fix: 'Save the file as UTF-8, for example: iconv -f WINDOWS-1252 -t UTF-8 OLD > NEW',
  };
}

/** Replaces comment lines with empty lines. */
export function withoutComments(text: string): string {
  return text.replace(/^[ \t]*#.*/gm, '');
}

/** Blanks out possible comments of YAML, which may be in any encoding. Offsets are preserved. */
export function withBlankComments(text: string): string {
  return text.replace(/(?<=^|\s)#.*/gm, (comment) => ' '.repeat(comment.length));
}

import { TemplateError } from './error.ts';

interface Codec {
  encode(text: string): Buffer;
  decode(bytes: Buffer): string;
}

function builtIn(encoding: BufferEncoding, mark = ''): Codec {
  return {
    encode: (text) => Buffer.from(mark + text, encoding),
    decode: (bytes) => {
      const text = bytes.toString(encoding);
      return text.startsWith(mark) ? text.slice(mark.length) : text;
    },
  };
}

/** An encoding with one byte for each character. @param characters in the order of their bytes */
function singleByte(characters: () => string): Codec {
  return {
    encode: (text) => {
      const all = characters();
      return Buffer.from(
        [...text].map((character) => {
          const byte = all.indexOf(character);
          // The character is not quoted, because it may be part of a secret.
          if (byte < 0)
            throw new TemplateError('failed', 'the text has a character that the encoding cannot represent');
          return byte;
        }),
      );
    },
    decode: (bytes) => {
      const all = characters();
      return Array.from(bytes, (byte) => all[byte] ?? '\ufffd').join('');
    },
  };
}

const allBytes = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const latin1 = (): string => allBytes.toString('latin1');

/** By Python's names, without `-` and `_`. */
const CODECS: readonly (readonly [RegExp, Codec])[] = [
  [/^(?:utf8|u8|utf)$/, builtIn('utf8')],
  [/^utf8sig$/, builtIn('utf8', '\ufeff')],
  [/^utf16$/, builtIn('utf16le', '\ufeff')],
  [/^utf16le$/, builtIn('utf16le')],
  [
    /^utf16be$/,
    {
      encode: (text) => Buffer.from(text, 'utf16le').swap16(),
      decode: (bytes) => new TextDecoder('utf-16be').decode(bytes),
    },
  ],
  [/^(?:us)?ascii$/, singleByte(() => latin1().slice(0, 128))],
  [/^(?:latin1?|l1|iso88591)$/, singleByte(latin1)],
  [/^(?:latin9|iso885915)$/, singleByte(() => new TextDecoder('iso-8859-15').decode(allBytes))],
  [
    /^(?:cp|windows)1252$/,
    // Node 20 decodes windows-1252 as Latin-1.
    singleByte(
      () => `${latin1().slice(0, 128)}€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ${latin1().slice(160)}`,
    ),
  ],
];

export const ENCODING_NAMES =
  'utf-8, utf-8-sig, utf-16, utf-16-le, utf-16-be, ascii, latin-1, iso-8859-15, cp1252';

function findCodec(name: string): Codec | undefined {
  const bare = name.toLowerCase().replace(/[-_ ]/g, '');
  return CODECS.find(([names]) => names.test(bare))?.[1];
}

/** The error for an encoding that fleet does not have. */
export function encodingError(name: string): string | undefined {
  return findCodec(name)
    ? undefined
    : `the encoding "${name}" is not supported; use one of ${ENCODING_NAMES}`;
}

function codecOf(name: string): Codec {
  const codec = findCodec(name);
  if (codec === undefined) throw new TemplateError('failed', encodingError(name) ?? name);
  return codec;
}

/** Python's `text.encode(encoding)`. @throws TemplateError */
export function encodeText(text: string, encoding: string): Buffer {
  return codecOf(encoding).encode(text);
}

/** Python's `bytes.decode(encoding)`. @throws TemplateError for an unknown encoding */
export function decodeBytes(bytes: Buffer, encoding: string): string {
  return codecOf(encoding).decode(bytes);
}

import { fc } from '../core/fast-check.ts';

/** One accident that a file can have. */
export interface Damage {
  readonly kind: keyof typeof kinds;
  /** Taken modulo the number of places. */
  readonly at: number;
  readonly length: number;
  readonly value: number;
}

/** What a wrong tool or a hand writes in place of a value. */
const oddValues = [
  '',
  'null',
  '0',
  '-1',
  '1e99',
  '[]',
  '{}',
  '[null]',
  '"x"',
  '""',
  '%',
  '%zz',
  'http://[',
  '//',
  '..',
  '\0',
  '\u{1f600}',
  'x'.repeat(300),
  '[[[[[[[[',
  '&a',
  '*a',
  'constructor',
];
/** A JSON string, the content of quotes or of an element, a list or an object without children, a word. */
const values = [
  /"[^"]*"/g,
  /(?<==")[^"]*|(?<=>)[^<\s]+|(?<=: ?")[^"]*/g,
  /\[[^[\]]*\]|\{[^{}]*\}/g,
  /[\w./:+-]+/g,
];

const replaced = (bytes: Buffer, at: number, length: number, by: Buffer): Buffer =>
  Buffer.concat([bytes.subarray(0, at), by, bytes.subarray(at + length)]);

const kinds = {
  cut: (bytes, at) => bytes.subarray(0, at),
  'cut at a block': (bytes, at) => bytes.subarray(0, at - (at % 512)),
  bit: (bytes, at, { value }) => replaced(bytes, at, 1, Buffer.of((bytes[at] ?? 0) ^ (1 << (value % 8)))),
  byte: (bytes, at, { value }) => replaced(bytes, at, 1, Buffer.of(value)),
  'byte of the header': (bytes, at, { value }) => replaced(bytes, at % 24, 1, Buffer.of(value)),
  zeros: (bytes, at, { length }) => Buffer.from(bytes).fill(0, at, Math.min(bytes.length, at + length ** 2)),
  'huge number': (bytes, at, { length }) =>
    Buffer.from(bytes).fill(0xff, at, Math.min(bytes.length, at + 1 + (length % 8))),
  gap: (bytes, at, { length }) => replaced(bytes, at, length, Buffer.alloc(0)),
  repeat: (bytes, at, { length }) => replaced(bytes, at, 0, bytes.subarray(at, at + length ** 2)),
  value: (bytes, _at, { at, length, value }) => {
    const found = [...bytes.toString('latin1').matchAll(values[length % values.length] ?? /$^/g)];
    const match = found[at % found.length];
    const odd = Buffer.from(oddValues[value % oddValues.length] ?? '');
    return match === undefined ? odd : replaced(bytes, match.index, match[0].length, odd);
  },
} satisfies Record<
  string,
  (bytes: Buffer, at: number, damage: { at: number; length: number; value: number }) => Buffer
>;

export const damages: fc.Arbitrary<Damage> = fc.noBias(
  fc.record({
    kind: fc.constantFrom<Damage['kind']>(...(Object.keys(kinds) as Damage['kind'][]), 'value', 'value'),
    at: fc.nat(1_000_000),
    length: fc.integer({ min: 1, max: 40 }),
    value: fc.nat(255),
  }),
);

export function damaged(content: Buffer | string, damage: Damage): Buffer {
  const bytes = Buffer.from(content);
  return kinds[damage.kind](bytes, damage.at % bytes.length, damage);
}

/** Damages one of the files before they are packed, so that checksums around them do not hide it from their reader. */
export function withOneDamaged<Files extends Readonly<Record<string, Buffer | string>>>(
  files: Files,
  damage: Damage,
): Record<string, Buffer | string> {
  const entries = Object.entries(files);
  const [name = '', content = ''] = entries[(damage.at >> 10) % entries.length] ?? [];
  return { ...files, [name]: damaged(content, damage) };
}

/** Sets one byte of a field in a header of a tar, and corrects the checksum of that header. */
export function withDamagedHeader(tar: Buffer, { at, length, value }: Damage): Buffer {
  const bytes = Buffer.from(tar);
  const starts = [...bytes.toString('latin1').matchAll(/ustar\0/g)].map(({ index }) => index - 257);
  const start = starts[at % starts.length] ?? 0;
  const header = bytes.subarray(start, start + 512);
  // The name, the mode, the size, the type, the prefix.
  const [field = 0, width = 1] =
    [
      [0, 14],
      [100, 8],
      [124, 12],
      [156, 1],
      [345, 1],
    ][length % 5] ?? [];
  const likely = '0123457xgLK/.-\0\x80\xff';
  header[field + ((at >> 8) % width)] = value < 200 ? likely.charCodeAt(value % likely.length) : value;
  header.fill(' ', 148, 156);
  header.write(
    `${header
      .reduce((sum, byte) => sum + byte, 0)
      .toString(8)
      .padStart(6, '0')}\0`,
    148,
  );
  return bytes;
}

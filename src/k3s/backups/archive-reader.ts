import { TarError, tarEnd, tarPadding } from '../../core/archives/tar.ts';

/**
 * Reads the archive of a volume as it passes, and passes on only what GNU tar 1.34 and 1.35 and BusyBox unpack. tar-stream knows no holes,
 * and decodes names. Here a name has one character for each byte.
 *
 * GNU tar writes a broken member for a file with holes that changes under it: the map exceeds the size of the file, or there are more
 * blocks than the header says. Such a file is in the second pass anyway, so the reader drops what is broken.
 * @see https://www.gnu.org/software/tar/manual/html_node/PAX-1.html
 */

export interface Member {
  /** `.`, or `./` and a path. */
  readonly name: string;
  /** `torn`: an empty file stands in its place, to which hard links may refer. */
  readonly kind: 'file' | 'directory' | 'hard link' | 'other' | 'torn';
  /** Of a file, with its holes. */
  readonly sizeBytes: number;
  /** Of a hard link. */
  readonly target: string;
  readonly mtimeS: number;
  /** Seconds with a fraction, as text. Only GNU tar writes it. */
  readonly ctime: string | undefined;
}

const blockBytes = 512;
const zeroBlock = Buffer.alloc(blockBytes);

/** Far above the names and extended attributes that Linux allows for one file. */
const longestExtensionBytes = 64 * 1024 * 1024;

/** @throws TarError if the archive ends early or has a member that cannot be unpacked; the error of `chunks` or `onMember` */
export async function* soundArchive(
  chunks: AsyncIterable<Buffer>,
  onMember: (member: Member) => void,
): AsyncGenerator<Buffer> {
  const state: State = { output: [], zeroBlocks: 0 };
  const parser = parse(state, onMember);
  let { use, bytes: left } = parser.next().value;
  let read: Buffer[] = [];
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; ) {
      const piece = chunk.subarray(at, at + left);
      at += piece.length;
      left -= piece.length;
      if (use !== 'drop') (use === 'read' ? read : state.output).push(piece);
      while (left === 0) {
        ({ use, bytes: left } = parser.next(joined(read)).value);
        read = [];
      }
    }
    if (state.output.length > 0) yield joined(state.output.splice(0));
  }
  if (state.zeroBlocks < 2) throw new TarError('it ends too early');
  yield tarEnd;
}

function joined(pieces: readonly Buffer[]): Buffer {
  return pieces.length === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces);
}

interface State {
  readonly output: Buffer[];
  /** Since the last other block. Two end the archive. */
  zeroBlocks: number;
}

/** The next bytes of the input. Only those of `read` come back to the parser. */
interface Request {
  readonly use: 'read' | 'pass' | 'drop';
  readonly bytes: number;
}

type Parsing<Result> = Generator<Request, Result, Buffer>;

function* parse(state: State, onMember: (member: Member) => void): Parsing<never> {
  let followsHoles = false;
  for (;;) {
    const block = yield { use: 'read', bytes: blockBytes };
    if (block.equals(zeroBlock)) {
      state.zeroBlocks += 1;
      continue;
    }
    const mayBegin = followsHoles ? typeOf(block) === 'x' : state.zeroBlocks === 0;
    state.zeroBlocks = 0;
    if (!(mayBegin && isHeader(block))) {
      if (followsHoles) continue;
      throw new TarError('a header is missing or damaged');
    }
    const headers = yield* headersFrom(block);
    const member = memberOf(headers);
    followsHoles = headers.fields.has('GNU.sparse.realsize');
    const isWhole = yield* (followsHoles ? passRegions : passContent)(headers, member, state.output);
    onMember(isWhole ? member : { ...member, kind: 'torn' });
  }
}

interface Headers {
  /** All of them, with their data. */
  readonly blocks: readonly Buffer[];
  readonly main: Buffer;
  /** The records of a pax header, and the long names of BusyBox under the same keys. */
  readonly fields: ReadonlyMap<string, string>;
}

function* headersFrom(first: Buffer): Parsing<Headers> {
  const blocks = [first];
  const fields = new Map<string, string>();
  let main = first;
  for (let type = typeOf(main); 'xLK'.includes(type); type = typeOf(main)) {
    const size = numberIn(main, 124, 12);
    if (!(size >= 0 && size <= longestExtensionBytes)) throw new TarError('a header has a wrong size');
    const data = yield { use: 'read', bytes: padded(size) };
    if (type === 'x') addRecords(data.toString('latin1', 0, size), fields);
    else fields.set(type === 'L' ? 'path' : 'linkpath', textIn(data, 0, size));
    main = yield { use: 'read', bytes: blockBytes };
    if (!isHeader(main)) throw new TarError('a header is missing or damaged');
    blocks.push(data, main);
  }
  return { blocks, main, fields };
}

/** Each is `LENGTH KEY=VALUE` and a newline. */
function addRecords(text: string, fields: Map<string, string>): void {
  for (let at = 0; at < text.length; ) {
    const [space, equals] = [text.indexOf(' ', at), text.indexOf('=', at)];
    const end = at + Number(text.slice(at, space));
    if (!(space < equals && equals < end) || text[end - 1] !== '\n')
      throw new TarError('an extended header is damaged');
    fields.set(text.slice(space + 1, equals), text.slice(equals + 1, end - 1));
    at = end;
  }
}

const kinds: Readonly<Record<string, Member['kind']>> = {
  0: 'file',
  1: 'hard link',
  2: 'other',
  3: 'other',
  4: 'other',
  5: 'directory',
  6: 'other',
};

/** The posix format of GNU tar and the format of BusyBox both leave the field `prefix` empty. */
function memberOf({ main, fields }: Headers): Member {
  const name = fields.get('GNU.sparse.name') ?? fields.get('path') ?? textIn(main, 0, 100);
  const kind = kinds[typeOf(main)];
  if (kind === undefined) throw new TarError(`an entry has the unknown type ${JSON.stringify(typeOf(main))}`);
  return {
    name: name.endsWith('/') ? name.slice(0, -1) : name,
    kind,
    sizeBytes: Number(fields.get('GNU.sparse.realsize') ?? storedBytes({ main, fields })),
    target: fields.get('linkpath') ?? textIn(main, 157, 100),
    mtimeS: Math.floor(Number(fields.get('mtime') ?? numberIn(main, 136, 12))),
    ctime: fields.get('ctime'),
  };
}

function storedBytes({ main, fields }: Omit<Headers, 'blocks'>): number {
  return Number(fields.get('size') ?? numberIn(main, 124, 12));
}

function isSize(bytes: number): boolean {
  return Number.isSafeInteger(bytes) && bytes >= 0;
}

function* passContent({ blocks }: Headers, { kind, sizeBytes }: Member, output: Buffer[]): Parsing<boolean> {
  if (!isSize(sizeBytes)) throw new TarError('an entry has a wrong size');
  output.push(...blocks);
  if (kind === 'file') yield { use: 'pass', bytes: padded(sizeBytes) };
  return true;
}

/** The content begins with lines of numbers: how many regions have data, and the offset and the length of each. */
function* passRegions(headers: Headers, { name, sizeBytes }: Member, output: Buffer[]): Parsing<boolean> {
  const stored = storedBytes(headers);
  let left = isSize(stored) ? padded(stored) : 0;
  const map: Buffer[] = [];
  const numbers: number[] = [];
  const lacks = (): boolean => numbers.length <= 2 * (numbers[0] ?? 0);
  for (let rest = ''; lacks() && left > 0 && rest.length < blockBytes; left -= blockBytes) {
    const block = yield { use: 'read', bytes: blockBytes };
    map.push(Buffer.from(block));
    const lines = `${rest}${block.toString('latin1')}`.split('\n');
    rest = lines.pop() ?? '';
    numbers.push(...lines.map(Number));
  }
  let [end, dataBytes, fits] = [0, 0, !lacks() && numbers.every(isSize)];
  for (let at = 1; at < numbers.length; at += 2) {
    const [offset = 0, length = 0] = [numbers[at], numbers[at + 1]];
    fits &&= offset >= end && offset + length <= sizeBytes;
    end = offset + length;
    dataBytes += padded(length);
  }
  const isWhole = fits && dataBytes === left;
  output.push(...(isWhole ? [...headers.blocks, joined(map)] : emptyFile(headers, name)));
  yield { use: isWhole ? 'pass' : 'drop', bytes: left };
  return isWhole;
}

function emptyFile({ blocks: [extended], main }: Headers, name: string): readonly Buffer[] {
  // The length has a fixed width, so that it is known before it is written.
  const path = ` path=${name}\n`;
  const record = Buffer.from(`${String(path.length + 8).padStart(8, '0')}${path}`, 'latin1');
  return [withSize(extended as Buffer, record.length), record, tarPadding(record.length), withSize(main, 0)];
}

function withSize(header: Buffer, sizeBytes: number): Buffer {
  const copy = Buffer.from(header);
  copy.write(`${sizeBytes.toString(8).padStart(11, '0')}\0`, 124, 'latin1');
  copy.write(`${checksumOf(copy).toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
  return copy;
}

function isHeader(block: Buffer): boolean {
  return textIn(block, 257, 5) === 'ustar' && numberIn(block, 148, 8) === checksumOf(block);
}

/** Its own field counts as spaces. */
function checksumOf(header: Buffer): number {
  let sum = 8 * 0x20;
  for (let at = 0; at < blockBytes; at += 1) if (at < 148 || at >= 156) sum += header[at] as number;
  return sum;
}

function typeOf(header: Buffer): string {
  return String.fromCharCode(header[156] as number);
}

function textIn(block: Buffer, at: number, length: number): string {
  const end = block.indexOf(0, at);
  return block.toString('latin1', at, end < 0 ? at + length : Math.min(end, at + length));
}

/** Octal, or binary after a first byte of 0x80. NaN if it is negative. */
function numberIn(header: Buffer, at: number, length: number): number {
  if (header[at] !== 0x80) return Number.parseInt(textIn(header, at, length), 8);
  return header.subarray(at + 1, at + length).reduce((value, byte) => value * 256 + byte, 0);
}

function padded(bytes: number): number {
  return Math.ceil(bytes / blockBytes) * blockBytes;
}

import { randomBytes } from 'node:crypto';
import { oncePer } from '../core/once-per.ts';
import { type AskedOfMany, quote, type ShellScript } from '../core/shell.ts';
import { bytesOf } from '../core/user-text.ts';
import type { Item } from './connection.ts';

type BatchItem = Pick<Item, 'script' | 'ofMany' | 'mustSucceed' | 'needsSuccess' | 'overlaps'>;

/** Maximum length in bytes of a header, `<nonce> <index> <status>\n`. A longer one is passed on as data. */
const LONGEST_HEADER = 80;

export interface FrameSink {
  /** Bytes between frames, in chunks of any size. */
  data(bytes: Buffer): void;
  /** The words after the nonce on a frame's line. */
  frame(words: readonly string[]): void;
}

/** 128 random bits in hex, which no output can guess. */
export function newNonce(): string {
  return randomBytes(16).toString('hex');
}

/**
 * Splits a byte stream at frames (`<nonce> word…\n`, also in the middle of a line) and passes on the bytes between them unchanged.
 * Delays only bytes that may be the beginning of a frame.
 */
export class FrameSplitter {
  readonly #nonce: Buffer;
  #held: Buffer = Buffer.alloc(0);

  constructor(
    nonce: string,
    private readonly sink: FrameSink,
  ) {
    this.#nonce = Buffer.from(nonce, 'latin1');
  }

  push(chunk: Buffer): void {
    let rest = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    for (;;) {
      const at = rest.indexOf(this.#nonce);
      if (at < 0) break;
      const lineEnd = rest.indexOf(10, at);
      if (lineEnd < 0 && rest.length - at <= LONGEST_HEADER) {
        this.#emit(rest.subarray(0, at));
        this.#held = rest.subarray(at);
        return;
      }
      if (lineEnd < 0 || lineEnd - at > LONGEST_HEADER) {
        const past = at + this.#nonce.length;
        this.#emit(rest.subarray(0, past));
        rest = rest.subarray(past);
        continue;
      }
      this.#emit(rest.subarray(0, at));
      const words = rest.toString('latin1', at + this.#nonce.length, lineEnd).trim();
      rest = rest.subarray(lineEnd + 1);
      this.sink.frame(words.split(' '));
    }
    const kept = this.#possibleStart(rest);
    this.#emit(rest.subarray(0, rest.length - kept));
    this.#held = rest.subarray(rest.length - kept);
  }

  /** Passes on the delayed bytes, when no frame is expected any more. */
  flush(): void {
    this.#emit(this.#held);
    this.#held = Buffer.alloc(0);
  }

  /** How many of the last bytes could be the beginning of a nonce. */
  #possibleStart(bytes: Buffer): number {
    let at = Math.max(0, bytes.length - this.#nonce.length + 1);
    for (;;) {
      at = bytes.indexOf(this.#nonce[0] as number, at);
      if (at < 0) return 0;
      const length = bytes.length - at;
      if (bytes.compare(this.#nonce, 0, length, at) === 0) return length;
      at += 1;
    }
  }

  #emit(bytes: Buffer): void {
    if (bytes.length > 0) this.sink.data(bytes);
  }
}

/**
 * The script of a whole batch for one `sh` that reads it from its stdin. It is one function, so the shell has read all of it
 * before anything runs. Each item is a quoted string, eval'd in a separate subshell: a syntax error, an `exit`, an `exec` or
 * a closed descriptor ends that subshell and nothing else. Frames on stdout are `<nonce> start`, `<nonce> <index> <status|skipped>`,
 * on stderr `<nonce> start`, `<nonce> <index>`. The script contains the nonce in two halves, so that a shell that prints its
 * own functions (`set` in bash) prints no frame. Adjacent items with the same query share a subshell.
 * @param gathered see `BatchOptions.gathered`
 * @throws RangeError for a NUL byte in a script.
 */
export function batchScript(nonce: string, items: readonly BatchItem[], gathered = false): Buffer {
  const half = nonce.length / 2;
  const halves = `${nonce.slice(0, half)} ${nonce.slice(half)}`;
  const commands: string[] = [];
  const firstOverlapped = items[0]?.overlaps ? 0 : 1;
  for (let index = 0; index < items.length; ) {
    const item = items[index] as BatchItem;
    const alike = sameQueriesFrom(items, index);
    const command =
      item.ofMany !== undefined && alike.length > 1
        ? sharedCommand(item.ofMany, alike, index, halves)
        : itemCommand(item, index, halves);
    const earlier = item.overlaps ? commands.splice(firstOverlapped) : [];
    for (const line of earlier.length === 0 ? [command] : overlapped(earlier, command)) commands.push(line);
    index += Math.max(1, alike.length);
  }
  const lines = [
    'fleet_batch() {',
    'fleet_go=1',
    `printf '%s%s start\\n' ${halves}; printf '%s%s start\\n' ${halves} >&2`,
    ...commands,
    '}',
    gathered ? GATHERED : 'fleet_batch',
    // Emptied at the end, so that no item of a later batch can read the scripts of this one.
    'fleet_batch() { :; }',
  ];
  // One by one, because a string of more than 128 kB is slow to allocate.
  return Buffer.concat(lines.map((line) => bytesOf(`${line}\n`)));
}

function itemCommand(
  { script, mustSucceed, needsSuccess }: BatchItem,
  index: number,
  halves: string,
): string {
  const evaluate = `( eval ${quoted(script)} ) </dev/null; fleet_code=$?`;
  const run = mustSucceed ? `${evaluate}\n[ "$fleet_code" = 0 ] || fleet_go=0` : evaluate;
  const guarded =
    mustSucceed || needsSuccess ? `if [ "$fleet_go" = 1 ]; then\n${run}\nelse fleet_code=skipped; fi` : run;
  return `${guarded}\nprintf '%s%s ${index} %s\\n' ${halves} "$fleet_code"; printf '%s%s ${index}\\n' ${halves} >&2`;
}

function sharedCommand(
  { before, each }: AskedOfMany,
  alike: readonly AskedOfMany[],
  index: number,
  halves: string,
): string {
  return [
    `( fleet_index=${index}; set -- ${alike.map(({ about }) => quote(about)).join(' ')}`,
    ...(before === undefined ? [] : [`eval ${quoted(before)}`]),
    'for p; do',
    `eval ${quoted(each)}`,
    `fleet_code=$?; printf '%s%s %s %s\\n' ${halves} "$fleet_index" "$fleet_code"; printf '%s%s %s\\n' ${halves} "$fleet_index" >&2`,
    'fleet_index=$((fleet_index + 1)); done ) </dev/null',
  ].join('\n');
}

/**
 * Runs two commands at once, with the output of one after the other. Each stream of the later one waits in a pipe for a line on
 * descriptor 6, so a full or read-only disk does not matter.
 */
function overlapped(earlier: readonly string[], later: string): readonly string[] {
  const inTurn = '{ read -r fleet_turn <&6; cat; }';
  // `exec`, because BusyBox ash undoes the redirections of a group before an item's EXIT trap.
  return [
    '{ { ( exec >&5 5>&-',
    ...earlier,
    "); printf '\\n\\n'; } | { { ( exec 2>&1 >&5 5>&- 6<&-",
    later,
    `) | ${inTurn} >&2; } 5>&1 | ${inTurn}; } 6<&0; } 5>&1`,
  ];
}

/** Many hosts get the same scripts. */
const quoted = oncePer(({ text }: ShellScript) => quote(text));

/** In bytes. For a shorter script, starting `head` costs more than it saves. */
const LONG_SCRIPT = 8192;

/**
 * The bytes to send for a script. bash reads a pipe with one system call per byte, so it has `head` read a long script. Other shells
 * skip that line, and read on in blocks.
 */
export function forStdin(script: Buffer): Buffer {
  // bash marks quoting with these two bytes, and old versions lose them in a command substitution.
  if (script.length < LONG_SCRIPT || script.includes(0x01) || script.includes(0x7f)) return script;
  const reading = `[ -z "\${BASH_VERSINFO-}" ] || eval "$(head -c ${script.length} 2>/dev/null)"\n`;
  return Buffer.concat([Buffer.from(reading), script]);
}

/**
 * Copies its input in blocks of a megabyte. The second form is POSIX, for a dd that rejects the first. It cannot be the only one: with it
 * the dd of uutils corrupts what it reads from a pipe. @see https://github.com/uutils/coreutils/issues/13458
 */
const IN_BLOCKS = '{ dd bs=1048576 iflag=fullblock || dd ibs=65536 obs=1048576; }';

/** Runs the batch and sends each of its two streams in blocks, or when it ends. */
const GATHERED = `{ { fleet_batch | ${IN_BLOCKS} >&4 2>/dev/null; } 2>&1 | ${IN_BLOCKS} >&2 2>/dev/null; } 4>&1`;

/** The consecutive items from `first` on that run the same query on different subjects. */
function sameQueriesFrom(items: readonly BatchItem[], first: number): readonly AskedOfMany[] {
  const alike: AskedOfMany[] = [];
  const kind = items[first]?.ofMany;
  for (let index = first; index < items.length; index += 1) {
    const ofMany = items[index]?.ofMany;
    if (ofMany === undefined || kind === undefined || !isSameQuery(kind, ofMany)) break;
    alike.push(ofMany);
  }
  return alike;
}

/** Whether two scripts differ only in their subject. */
function isSameQuery(one: AskedOfMany, other: AskedOfMany): boolean {
  return one.each.text === other.each.text && one.before?.text === other.before?.text;
}

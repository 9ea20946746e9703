import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { lines, sh } from '../../core/shell.ts';
import { bytesOf } from '../../core/user-text.ts';
import { type Fact, ofMany, type Recheck } from '../../engine/fact.ts';
import { isOnFat } from '../../engine/hosts/fat.ts';
import type { Answer } from '../../ssh/connection.ts';
import { subjectsOf } from './file-subjects.ts';

type FileType = 'file' | 'directory' | 'link' | 'block' | 'character' | 'fifo' | 'socket';

/** The output of `stat` for one file. Size, times and inode are absent for a file that is only planned. */
export interface FileStat {
  readonly type: FileType;
  /** Four octal digits, `0644`, with setuid, setgid and sticky bits. */
  readonly mode: string;
  /** A name, or the numeric ID if the host has no name for it. */
  readonly owner: string;
  readonly group: string;
  readonly uid?: number;
  readonly gid?: number;
  readonly sizeBytes?: number;
  /** Seconds since the epoch. */
  readonly modifiedAtS?: number;
  readonly accessedAtS?: number;
  readonly changedAtS?: number;
  readonly links?: number;
  readonly inode?: number;
  readonly device?: number;
  /** On FAT a mode cannot be changed. */
  readonly isOnFat?: true;
}

export interface FileState {
  /** The file, directory or link itself; `undefined` if nothing is there. */
  readonly self: FileStat | undefined;
  /** The target of a link, else the same as `self`; `undefined` for a broken link. */
  readonly followed: FileStat | undefined;
  /** The target of a link as written in the link. */
  readonly linkTarget?: string;
  /** The absolute path after resolving all symlinks. For a broken link: the missing target, if its directory exists. */
  readonly realPath?: string;
}

export const noFile: FileState = { self: undefined, followed: undefined };

export const STAT_FORMAT = '%f %u %g %s %Y %X %Z %h %i %d %U %G';

/** One `stat` call for several paths. Each path is on a separate line, so it cannot match the suffix of another path. */
const statsOfAll = sh`nl='
'; stats=; if [ $# -gt 1 ]; then stats=$nl$(stat -c ${`${STAT_FORMAT}\n%n`} -- "$@" 2>/dev/null)$nl; fi`;

// 81a4 0 0 2287 1700000000 1700000000 1700000000 1 1234 2049 root root
const statOfEach = sh`if [ -L "$p" ]; then
  stat -c ${STAT_FORMAT} -- "$p"
  if [ -e "$p" ]; then stat -L -c ${STAT_FORMAT} -- "$p"; readlink -f -- "$p"
  # BusyBox 1.35 resolves a dangling link from the working directory.
  else echo broken; (cd "\${p%/*}/" && readlink -f -- "$p") || echo; fi
  readlink -- "$p"
elif [ -e "$p" ]; then
  case $stats in
    *"$nl$p$nl"*) stat=\${stats%%"$nl$p$nl"*}; echo "\${stat##*"$nl"}" ;;
    *) stat -c ${STAT_FORMAT} -- "$p" ;;
  esac
fi`;

/** If an ancestor directory is a symlink, prints the resolved path as a first line `@PATH`. Uses only shell builtins. */
const physicalPath = sh`above=\${p%/*}; until [ -d "$above/" ]; do case $above in */*) above=\${above%/*} ;; *) above= ;; esac; done
back=$PWD; if [ -n "$above" ] && cd -P -- "$above" 2>/dev/null; then
  case $PWD in "$above") ;; *) case $PWD$p in *"$nl"*) ;; *) printf '@%s\\n' "\${PWD%/}\${p#"$above"}" ;; esac ;; esac
  cd -- "$back" 2>/dev/null || :
fi`;

/** Prints `fat` for a file on FAT. That ignores a dot at the end of a name, so most other files cost no process. */
const fatMark = sh`if [ "$p." -ef "$p" ] || [ -L "$p" ]; then if ${isOnFat(sh`"$p"`)}; then echo fat; fi; fi`;

/** Splits off the lines of `physicalPath` and `fatMark`. */
function splitHead(stdout: string): {
  readonly physical?: string;
  readonly isFat: boolean;
  readonly rest: string;
} {
  const [head = '', physical, fat] = /^(?:@(.*)\n)?(fat\n)?/.exec(stdout) ?? [];
  return { physical, isFat: fat !== undefined, rest: stdout.slice(head.length) };
}

function parseFileAt(answer: Answer): FileState {
  const { isFat, rest } = splitHead(answer.stdout);
  const state = parseFileState({ ...answer, stdout: rest });
  if (!isFat || state.followed === undefined) return state;
  const followed: FileStat = { ...state.followed, isOnFat: true };
  return { ...state, followed, self: state.self?.type === 'link' ? state.self : followed };
}

/** The state of an absolute path. Source: `stat -c`, `readlink`. */
export function fileAt(path: string): Fact<FileState> {
  return ofMany({
    key: `file:${path}`,
    ofMany: { about: path, before: statsOfAll, each: lines(physicalPath, fatMark, statOfEach) },
    parse: parseFileAt,
    recheck: sameFile,
    subjects: (valuesOf) => subjectsOf(path, (at) => valuesOf(`file:${at}`) as readonly FileState[]),
    physicalKey: ({ stdout }) => `file:${splitHead(stdout).physical ?? path}`,
  });
}

/** Ignores the fields that vary while the file is unchanged: atime, and for a directory also size, times and link count. */
function sameFile({ stdout, stderr, code }: Answer): Recheck | undefined {
  if (stderr !== '' || stdout.includes('\0')) return undefined;
  const { rest } = splitHead(stdout);
  // The mode of a symlink begins with a.
  const statLines = rest.startsWith('a') ? 2 : 1;
  const marked = rest.split('\n').map((line, index) => {
    const fields = line.split(' ');
    if (index >= statLines || fields.length < 12) return line;
    // The fields of STAT_FORMAT: 3 to 7 are size, the three times and the number of links; 5 is the time of access.
    return (line.startsWith('4') ? fields.toSpliced(3, 5, '\0') : fields.with(5, '\0')).join(' ');
  });
  return {
    expected: `${stdout.slice(0, stdout.length - rest.length)}${marked.join('\n')}`.split('\0'),
    code,
  };
}

/**
 * Parses the output of `fileAt`: empty, one `stat` line, or four lines for a symlink (link, target or `broken`, real path, raw
 * target).
 */
export function parseFileState(answer: Answer): FileState {
  if (answer.stdout === '' && answer.code === 0) return noFile;
  const [firstLine = '', end = '', realPath = '', ...target] = answer.stdout.replace(/\n$/, '').split('\n');
  const self = parseStat(firstLine, answer);
  if (self.type !== 'link') return { self, followed: self };
  return {
    self,
    followed: end === 'broken' ? undefined : parseStat(end, answer),
    linkTarget: target.join('\n'),
    ...(realPath === '' ? {} : { realPath }),
  };
}

export function parseStat(line: string, answer: Answer): FileStat {
  const [raw = '', ...rest] = line.split(' ');
  const [owner = '', group = ''] = rest.splice(9);
  const [uid, gid, sizeBytes, modifiedAtS, accessedAtS, changedAtS, links, inode, device] = rest.map(Number);
  const bits = Number.parseInt(raw, 16);
  const type = typeOfBits(bits);
  if (type === undefined)
    throw new Error(`unexpected output from stat: ${JSON.stringify(line)} ${answer.stderr.trim()}`);
  return {
    type,
    mode: octal(bits),
    owner: owner === 'UNKNOWN' || owner === '' ? String(uid) : owner,
    group: group === 'UNKNOWN' || group === '' ? String(gid) : group,
    ...{ uid, gid, sizeBytes, modifiedAtS, accessedAtS, changedAtS, links, inode, device },
  };
}

/** Permission bits as four octal digits. */
export function octal(bits: number): string {
  return (bits & 0o7777).toString(8).padStart(4, '0');
}

export function typeOfBits(bits: number): FileType | undefined {
  const types: Readonly<Record<number, FileType>> = {
    8: 'file',
    4: 'directory',
    10: 'link',
    6: 'block',
    2: 'character',
    1: 'fifo',
    12: 'socket',
  };
  return Number.isNaN(bits) ? undefined : types[bits >> 12];
}

/** The content of a regular file. */
export interface Content {
  /** Lower-case hex; `undefined` if there is no regular file at the path that the user may read. */
  readonly sha256: string | undefined;
  /** The full text, if requested, free of NUL and at most 256 KiB. Invalid UTF-8 bytes are preserved: see `decodeUtf8`. */
  readonly text?: string;
}

export const noContent: Content = { sha256: undefined };

const LARGEST_TEXT_BYTES = 256 * 1024;

/**
 * Runs one `sha256sum` for all regular files and defines `sum_of`, which prints one file's checksum as `HASH  -`. If the
 * lookup fails (two paths with the same suffix, or a path that sha256sum escapes), that file is hashed separately.
 */
const sumsOfAll = sh`nl='
'; sums=; [ $# -lt 2 ] || sums=$nl$(for p; do shift; if [ -f "$p" ]; then set -- "$@" "$p"; fi; done; [ $# -lt 2 ] || sha256sum -- "$@" 2>/dev/null)$nl
sum_of() {
  sum=\${sums%%"  $1$nl"*}; sum=\${sum##*"$nl"}
  if [ \${#sum} = 64 ]; then echo "$sum  -"; else sha256sum <"$1"; fi
}`;

/** Hash and text of a regular file, following links. Use `digestOf` for files that may hold secrets. Source: `sha256sum`, `head -c`. */
export function contentOf(path: string): Fact<Content> {
  return ofMany({
    key: `content:${path}`,
    ofMany: {
      about: path,
      before: sumsOfAll,
      each: sh`if [ -f "$p" ] && [ -r "$p" ]; then sum_of "$p" && head -c ${LARGEST_TEXT_BYTES + 1} -- "$p"; fi`,
    },
    parse: parseContent,
    recheck: ({ stdout }) => {
      const [line] = /^[0-9a-f]{64} {2}-\n/.exec(stdout) ?? [];
      return line === undefined ? undefined : { sh: sh`sha256sum <${path}`, expected: [line], code: 0 };
    },
  });
}

export type FileEnd = Pick<Content, 'text'>;

const SEARCHED_BYTES = 4 * 1024 * 1024;

/** The end of a file of any size and content, such as a log. NUL becomes U+0001. Source: `tail -c`. */
export function endOf(path: string): Fact<FileEnd> {
  return {
    key: `content:${path}#end`,
    // Files in /proc and /sys report a wrong size, by which tail would seek.
    sh: sh`if [ -f ${path} ]; then
  if [ "$(stat -L -c %s -- ${path})" -gt ${SEARCHED_BYTES} ]; then tail -c ${SEARCHED_BYTES}; else cat; fi <${path} | tr '\\000' '\\001'
fi 2>/dev/null`,
    parse: ({ stdout }) => ({ text: stdout }),
  };
}

/** Hash of a regular file, following links. The text never leaves the host. Source: `sha256sum`. */
export function digestOf(path: string): Fact<Content> {
  return ofMany({
    key: `digest:${path}`,
    ofMany: { about: path, before: sumsOfAll, each: sh`if [ -f "$p" ] && [ -r "$p" ]; then sum_of "$p"; fi` },
    parse: (answer) => ({ sha256: parseContent(answer).sha256 }),
  });
}

/** Parses the output of `contentOf`: `HASH  -`, then the bytes. A hash mismatch means that the text was truncated. */
export function parseContent(answer: Answer): Content {
  if (answer.stdout === '' && answer.code === 0) return noContent;
  const match = /^([0-9a-f]{64}) [ *]?-?\n?/.exec(answer.stdout);
  if (match?.[1] === undefined)
    throw new Error(`unexpected output from sha256sum: ${JSON.stringify(answer.stderr.trim())}`);
  const text = (answer.exactStdout ?? answer.stdout).slice(match[0].length);
  const isWhole = !text.includes('\0') && sha256Of(text) === match[1];
  return { sha256: match[1], text: isWhole ? text : undefined };
}

/** Lower-case hex sha256. */
export function sha256Of(content: string | Uint8Array): string {
  return createHash('sha256')
    .update(typeof content === 'string' ? bytesOf(content) : content)
    .digest('hex');
}

/**
 * For check mode: the keys of the facts that a change at this path can alter. `alone` for one file or directory, `attributes` for its owner
 * and mode only, `below` for a whole tree.
 */
export function touchesOfPath(
  path: string,
  extent: 'alone' | 'attributes' | 'below' = 'alone',
): readonly string[] {
  const trees = [path, ...ancestorsOf(path), '/'].flatMap((root) => [`tree:${root}`, `tree:${root}#*`]);
  if (extent === 'attributes') return [`file:${path}`, ...trees, 'find:*'];
  const below = extent === 'below' ? ['file', 'content', 'digest', 'tree'] : [];
  return [
    `file:${path}`,
    `content:${path}`,
    `content:${path}#*`,
    `digest:${path}`,
    `digest:${path}#*`,
    ...below.map((family) => `${family}:${path.replace(/\/$/, '')}/*`),
    ...trees,
    'find:*',
    ...unitsAt(path).flatMap((unit) => [`service:${unit}`, `service:${unit} *`]),
  ];
}

/** The names of the unit or init script that a file or drop-in defines. A template unit matches all its instances. */
function unitsAt(path: string): readonly string[] {
  const [, unit] = /\/(?:systemd\/(?:system|user)|init\.d)\/([^/]+?)(?:\.d\/[^/]+)?$/.exec(path) ?? [];
  if (unit === undefined) return [];
  return unit.includes('@.') ? [unit.replace(/@\..*/, '@*')] : [unit, unit.replace(/\.service$/, '')];
}

/** The ancestor directories of a path, nearest first, without `/`. */
export function ancestorsOf(path: string): readonly string[] {
  const parent = posix.dirname(path);
  return parent === path || parent === '/' || parent === '.' ? [] : [parent, ...ancestorsOf(parent)];
}

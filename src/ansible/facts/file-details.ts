import { lines, sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';

/** The fields of Ansible's `stat` that `fileAt` does not provide. */
export interface FileDetails {
  /** Why the path is inaccessible; unset if it simply does not exist. */
  readonly obstacle?: string;
  /** Keyed as in Ansible's result. */
  readonly values: Readonly<Record<string, unknown>>;
}

interface DetailsQuery {
  readonly follow: boolean;
  readonly mime: boolean;
  readonly attributes: boolean;
}

/** Ansible's names for the lsattr(1) flags. */
const ATTRIBUTES: Readonly<Record<string, string>> = {
  A: 'noatime',
  a: 'append',
  c: 'compressed',
  C: 'nocow',
  d: 'nodump',
  D: 'dirsync',
  e: 'extents',
  E: 'encrypted',
  h: 'blocksize',
  i: 'immutable',
  I: 'indexed',
  j: 'journalled',
  N: 'inline',
  s: 'zero',
  S: 'synchronous',
  t: 'notail',
  T: 'blockroot',
  u: 'undelete',
  X: 'compressedraw',
  Z: 'compresseddirty',
};

/** For a missing path: the nearest parent that exists must be a directory that the user may search. */
const obstacleScript = sh`d=$p
while d=\${d%/*}; [ -n "$d" ] && [ ! -e "$d" ]; do :; done
if [ ! -d "$d/" ]; then echo obstacle Not a directory; elif [ ! -x "$d/" ]; then echo obstacle Permission denied; fi`;

/** Whether a path seems to be missing because the user may not enter a directory above it. Source: `test`. */
export function isOutOfReach(path: string): Fact<boolean> {
  return ofMany({
    key: `content:${path}#reach`,
    ofMany: { about: path, each: sh`if [ ! -e "$p" ]; then\n${obstacleScript}\nfi` },
    parse: ({ stdout }) => linesOf(stdout, 'obstacle')[0] === 'Permission denied',
  });
}

/** Source: `test`, `stat -c`, `file`, `lsattr`. */
export function fileDetails(path: string, query: DetailsQuery): Fact<FileDetails> {
  const { follow, mime, attributes } = query;
  const each = lines(
    sh`if [ -e "$p" ] || [ -L "$p" ]; then`,
    sh`for right in r w x; do if test "-$right" "$p"; then echo "may $right"; fi; done`,
    sh`stat ${follow ? ['-L'] : []} -c ${'blocks %b %o %t %T\natime %X %x\nmtime %Y %y\nctime %Z %z'} -- "$p"`,
    ...(mime ? [sh`echo "mime $(file -b --mime-type --mime-encoding -- "$p")"`] : []),
    ...(attributes ? [sh`echo "attributes $(lsattr -vd -- "$p")"`] : []),
    sh`else`,
    obstacleScript,
    sh`fi 2>/dev/null; true`,
  );
  return ofMany({
    key: `content:${path}#details ${JSON.stringify([follow, mime, attributes])}`,
    ofMany: { about: path, each },
    parse: ({ stdout }) => ({ obstacle: linesOf(stdout, 'obstacle')[0], values: valuesOf(stdout, query) }),
  });
}

function valuesOf(stdout: string, { mime, attributes }: DetailsQuery): FileDetails['values'] {
  const line = (word: string): string => linesOf(stdout, word)[0]?.trim() ?? '';
  const rights = linesOf(stdout, 'may');
  const [blocks = '0', blockSize = '0', major = '0', minor = '0'] = line('blocks').match(/\w+/g) ?? [];
  const [, mimetype = 'unknown', charset = 'unknown'] = /^(\S+); charset=(\S+)/.exec(line('mime')) ?? [];
  const [, version = null, letters = ''] = /^(\d+)\s+(\S+)/.exec(line('attributes')) ?? [];
  const flags = letters.replaceAll('-', '');
  const named = [...flags].flatMap((letter) => ATTRIBUTES[letter] ?? []);
  return {
    readable: rights.includes('r'),
    writeable: rights.includes('w'),
    executable: rights.includes('x'),
    ...Object.fromEntries(['atime', 'mtime', 'ctime'].flatMap((name) => timeEntry(name, line(name)))),
    blocks: Number(blocks),
    block_size: Number(blockSize),
    device_type: deviceNumber(Number.parseInt(major, 16), Number.parseInt(minor, 16)),
    ...(mime ? { mimetype, charset } : {}),
    ...(attributes ? { version, attr_flags: flags, attributes: named } : {}),
  };
}

/** Seconds with their fraction, from `1700000000 2023-11-14 22:13:20.500000000 +0000`. BusyBox prints zeros for it. */
function timeEntry(name: string, printed: string): readonly (readonly [string, number])[] {
  const [, seconds, fraction] = /^(-?\d+) [^.]*(\.\d+)/.exec(printed) ?? [];
  return seconds === undefined ? [] : [[name, Number(seconds) + Number(fraction)]];
}

/** makedev(3), for the range of device numbers that Linux assigns. */
function deviceNumber(major: number, minor: number): number {
  return (minor & 0xff) + major * 2 ** 8 + (minor >> 8) * 2 ** 20;
}

import { posix } from 'node:path';
import { type ShellScript, sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';
import { isOnFat } from '../../engine/hosts/fat.ts';
import type { Answer } from '../../ssh/connection.ts';
import { type FileStat, octal, typeOfBits } from './file.ts';
import { parseSums } from './file-digests.ts';

export interface TreeEntry extends FileStat {
  /** Only for regular files. */
  readonly sha256?: string;
  /** The unresolved target, only for symlinks. */
  readonly linkTarget?: string;
}

/** Everything below a directory, by relative path. The directory itself is `.`. */
export type Tree = ReadonlyMap<string, TreeEntry>;

/** Skips unreadable entries and symlink loops. */
function listing(follow: boolean, size: '%s' | '-'): ShellScript {
  const option = follow ? ['-L'] : [];
  return sh`find ${option} . -exec stat ${option} -c ${`%f %u %g %U %G ${size} %n`} {} + 2>/dev/null`;
}

/**
 * Modes, owners and hashes of everything below a directory; `undefined` if there is none. It reads every file, so use it only for
 * directories that are copied. Source: `find`, `stat`, `sha256sum`.
 */
export function treeOf(path: string, follow = false): Fact<Tree | undefined> {
  const sums = sh`find ${follow ? ['-L'] : []} . -type f -exec sha256sum {} + 2>/dev/null`;
  const targets = sh`find . -type l -print -exec readlink {} ';' 2>/dev/null`;
  const script = sh`${listing(follow, '%s')}; echo =; ${sums}; echo =; ${targets}`;
  return treeFact(path, follow ? '#followed' : '', script);
}

/** Like `treeOf`, without hashes and sizes. */
export function attributesBelow(path: string, follow: boolean): Fact<Tree | undefined> {
  return treeFact(path, follow ? '#followed-attributes' : '#attributes', listing(follow, '-'));
}

function treeFact(path: string, variant: string, script: ShellScript): Fact<Tree | undefined> {
  return ofMany({
    key: `tree:${path}${variant}`,
    ofMany: {
      about: path,
      each: sh`if [ -d "$p" ]; then (cd "$p" && { if ${isOnFat('.')}; then echo fat; fi; ${script}; true; }); fi`,
    },
    parse: parseTree,
  });
}

function parseTree(answer: Answer): Tree | undefined {
  if (answer.stdout === '' && answer.code === 0) return undefined;
  const [stats = '', sums = '', links = ''] = answer.stdout.split(/^=\n/m);
  const targets = new Map([...links.matchAll(/^(.*)\n(.*)\n/gm)].map(([, name, target]) => [name, target]));
  const hashes = parseSums(sums);
  const tree = new Map<string, TreeEntry>();
  for (const line of stats.split('\n')) {
    const match = /^([0-9a-f]+) (\d+) (\d+) (\S+) (\S+) (\d+|-) (.+)$/.exec(line);
    if (match === null) continue;
    const [, raw = '', uid = '', gid = '', owner = '', group = '', size = '', name = ''] = match;
    const bits = Number.parseInt(raw, 16);
    const type = typeOfBits(bits);
    if (type === undefined) continue;
    tree.set(posix.normalize(name), {
      type,
      mode: octal(bits),
      owner: owner === 'UNKNOWN' ? uid : owner,
      group: group === 'UNKNOWN' ? gid : group,
      uid: Number(uid),
      gid: Number(gid),
      sizeBytes: size === '-' ? undefined : Number(size),
      sha256: hashes.get(name),
      linkTarget: targets.get(name),
      ...(stats.startsWith('fat\n') ? { isOnFat: true } : {}),
    });
  }
  return tree;
}

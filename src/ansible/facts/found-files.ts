import { posix } from 'node:path';
import { lines, sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';
import { type FileStat, parseStat, STAT_FORMAT } from './file.ts';

/** How to search, as in Ansible's `find`. */
export interface FindQuery {
  /** 1 searches only the directory itself. Default: no limit. */
  readonly depth?: number;
  /** An extended regular expression; a line of the file must begin with a match. */
  readonly contains?: string;
  /** Follows symlinks to directories. Symlinks are still reported as links. */
  readonly follow?: boolean;
  readonly withClock?: boolean;
}

export interface FoundFile extends FileStat {
  /** The path relative to the directory. */
  readonly name: string;
}

export interface FoundFiles {
  /** The host's clock, to compute ages; 0 unless requested. */
  readonly clockS: number;
  /** In the order of Python's `os.walk`. */
  readonly files: readonly FoundFile[];
  /** The names of the files that match `contains`. */
  readonly containing: ReadonlySet<string>;
  /** The directories that the user may not list, relative like `name`. */
  readonly denied: readonly string[];
}

/** Everything below a directory; `undefined` if there is none. Source: `find`, `stat -c`, `grep`. */
export function foundFiles(path: string, query: FindQuery): Fact<FoundFiles | undefined> {
  const { depth, contains, follow = false, withClock = false } = query;
  const find = sh`find ${follow ? ['-L'] : []} . -mindepth 1 ${depth === undefined ? [] : ['-maxdepth', depth]}`;
  const search = lines(
    withClock ? sh`date '+clock %s'` : sh`echo clock 0`,
    sh`${find} -exec stat -c ${`entry ${STAT_FORMAT} %n`} {} +`,
    sh`find ${follow ? ['-L'] : []} . ${depth === undefined ? [] : ['-maxdepth', depth - 1]} -type d -exec sh -c ${'for d; do [ -r "$d" ] || echo "denied $d"; done'} sh {} + 2>/dev/null`,
    ...(contains === undefined
      ? []
      : [sh`${find} -type f -exec grep -laE -e ${`^(${contains})`} {} + | sed 's/^/match /'`]),
  );
  return ofMany({
    key: `find:${path} ${JSON.stringify([depth, contains, follow, withClock])}`,
    ofMany: { about: path, each: sh`if [ -d "$p" ]; then (cd "$p" && {\n${search}\n}); fi` },
    parse: (answer) => {
      const [clock] = linesOf(answer.stdout, 'clock');
      if (clock === undefined) return undefined;
      const statWords = STAT_FORMAT.split(' ').length;
      const files = linesOf(answer.stdout, 'entry').map((row) => {
        const words = row.split(' ');
        const name = posix.normalize(words.splice(statWords).join(' '));
        return { name, ...parseStat(words.join(' '), answer) };
      });
      const containing = new Set(linesOf(answer.stdout, 'match').map((name) => posix.normalize(name)));
      return {
        clockS: Number(clock),
        files: inWalkOrder(files),
        containing,
        denied: linesOf(answer.stdout, 'denied'),
      };
    },
  });
}

/** Top-down, with the files of each directory before its subdirectories. */
function inWalkOrder(files: readonly FoundFile[]): readonly FoundFile[] {
  const positions = new Map(files.map(({ name }, index) => [name, index]));
  const rank = ({ name, type }: FoundFile): number =>
    (positions.get(posix.dirname(name)) ?? -1) * 2 + (type === 'directory' ? 1 : 0);
  return files.toSorted((one, other) => rank(one) - rank(other));
}

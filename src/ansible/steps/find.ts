import { posix } from 'node:path';
import { Type } from '@sinclair/typebox';
import { globMatcher } from '../../core/glob.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { type FoundFile, type FoundFiles, foundFiles } from '../facts/found-files.ts';
import { argumentsOf, choice, flag, list, notSupported, text, whole } from './arguments.ts';
import { pathSkipped } from './error-codes.ts';
import { fileResult } from './stat.ts';
import { pythonPattern } from './step-pattern.ts';

const args = argumentsOf(
  ['paths'],
  {
    paths: list('Directories to search.', { aliases: ['name', 'path'] }),
    patterns: list('Patterns for names, see use_regex. Default: all names.', { aliases: ['pattern'] }),
    excludes: list('Patterns for names to exclude.', { aliases: ['exclude'] }),
    use_regex: flag('Patterns are regular expressions. Default: shell patterns.'),
    file_type: choice(['any', 'directory', 'file', 'link'], 'The type of files to find. Default file.'),
    recurse: flag('Also searches subdirectories.'),
    depth: whole('With recurse: how many levels to search.', { minimum: 1 }),
    follow: flag('Follows symlinks to directories.'),
    hidden: flag('Also finds names that begin with a dot.'),
    contains: Type.Unsafe<string>({
      type: 'string',
      pattern: String.raw`^(?![\s\S]*(\(\?(?!:)|[*+?}]\?|\\[A-Zbz]))`,
      description:
        'Only files with a line that begins with this regular expression. It is for `grep -E`: no look-around, lazy quantifiers, inline flags or `\\b`.',
    }),
    age: text('Only files of at least this age: 2w, 3d, 12h, 30m or 10s. With a minus: at most.'),
    age_stamp: choice(['atime', 'ctime', 'mtime'], 'The time that age is computed from. Default mtime.'),
    size: text('Only files of at least this size: 10m or 1g. With a minus: at most.'),
    limit: whole('The maximum number of results.', { minimum: 1 }),
  },
  notSupported(['get_checksum', 'read_whole_file'], 'use `stat` on the files found, and `command: grep`'),
);

export const findStep = defineStep<typeof args, Readonly<Record<string, FoundFiles | undefined>>>({
  name: 'find',
  summary: 'Lists files on the host. Changes nothing.',
  args,
  examples: [`- find: paths=/var/log patterns='*.gz' age=4w recurse=true\n  register: old`],
  alters: [],
  readsOnly: true,
  moreHostPaths: () => ['paths'],
  look(args) {
    const query = {
      depth: args.recurse === true ? args.depth : 1,
      follow: args.follow === true,
      contains: args.contains === undefined ? undefined : extendedPattern(args.contains),
      withClock: args.age !== undefined,
    };
    return Object.fromEntries(args.paths.map((path, index) => [index, ask(foundFiles(path, query))]));
  },
  plan(observed, args) {
    const patterns = (args.patterns ?? []).map((one) => namePattern(one, args.use_regex === true));
    const excludes = (args.excludes ?? []).map((one) => namePattern(one, args.use_regex === true));
    const invalid = [...patterns, ...excludes].find((one) => typeof one === 'string');
    if (invalid !== undefined) return refuse(String(invalid), 'Correct the pattern.');
    const age =
      args.age === undefined
        ? undefined
        : parseQuantity(args.age, { s: 1, m: 60, h: 3600, d: 86_400, w: 604_800 });
    const size =
      args.size === undefined
        ? undefined
        : parseQuantity(args.size, { b: 1, k: 1024, m: 1024 ** 2, g: 1024 ** 3, t: 1024 ** 4 });
    if (Number.isNaN(age))
      return refuse(`age ${args.age} is not a valid duration`, 'Write 2w, 3d, 12h, 30m or 10s.');
    if (Number.isNaN(size)) return refuse(`size ${args.size} is not a valid size`, 'Write 10m, 1g or 512k.');
    const matches = (all: typeof patterns, name: string) =>
      all.some((one) => typeof one !== 'string' && one(name));
    const stamp = { atime: 'accessedAtS', ctime: 'changedAtS', mtime: 'modifiedAtS' }[
      args.age_stamp ?? 'mtime'
    ] as 'modifiedAtS';
    const type = args.file_type ?? 'file';
    const isMatch = (file: FoundFile, { clockS, containing }: FoundFiles): boolean => {
      const name = posix.basename(file.name);
      return (
        (type === 'any' || type === file.type) &&
        // Ansible searches hidden directories too.
        (args.hidden === true || !name.startsWith('.')) &&
        (patterns.length === 0 || matches(patterns, name)) &&
        !matches(excludes, name) &&
        meetsThreshold(age, clockS - (file[stamp] ?? 0)) &&
        (file.type !== 'file' || meetsThreshold(size, file.sizeBytes ?? 0)) &&
        (type !== 'file' || args.contains === undefined || containing.has(file.name))
      );
    };
    const searches = args.paths.map((path, index) => ({ path, found: observed[index] }));
    const files = searches
      .flatMap(({ path, found }) =>
        (found?.files.filter((file) => isMatch(file, found)) ?? []).map((file) => ({
          path: posix.join(path, file.name),
          pw_name: '',
          gr_name: '',
          ...fileResult(file),
        })),
      )
      .slice(0, args.limit);
    const examined = searches.reduce((sum, { found }) => sum + (found?.files.length ?? 0), 0);
    const skipped = searches.flatMap(({ path, found }): (readonly [path: string, reason: string])[] =>
      found === undefined
        ? [[path, 'is not a directory']]
        : found.denied.map((name) => [posix.join(path, name), 'cannot be read: Permission denied']),
    );
    const complete = files.length === args.limit ? 'Limit of matches reached' : 'All paths examined';
    const plan = unchanged(`${files.length} of ${examined} match`, {
      matched: files.length,
      examined,
      files,
      msg: skipped.length === 0 ? complete : 'Not all paths examined, check warnings for details',
      skipped_paths: Object.fromEntries(skipped.map(([path, reason]) => [path, `'${path}' ${reason}`])),
    });
    if (skipped.length === 0) return plan;
    return { ...plan, warning: pathSkipped({ skipped }) };
  },
});

/** Returns a matcher for file names, or an error message if the pattern is invalid. */
function namePattern(written: string, isRegex: boolean): ((name: string) => boolean) | string {
  if (!isRegex) return globMatcher(written);
  const pattern = pythonPattern(`^(?:${written})`);
  return typeof pattern === 'string' ? pattern : (name) => pattern.test(name);
}

/** Translates a Python regular expression for grep -E, because not every host has grep -P. */
function extendedPattern(written: string): string {
  return written
    .replaceAll('(?:', '(')
    .replaceAll('\\d', '[0-9]')
    .replaceAll('\\s', '[[:space:]]')
    .replaceAll('\\w', '[[:alnum:]_]');
}

function parseQuantity(written: string, units: Readonly<Record<string, number>>): number {
  const match = /^(-?\d+)([a-z])?$/i.exec(written.trim());
  const unit = match?.[2]?.toLowerCase();
  return match === null
    ? Number.NaN
    : Number(match[1]) * (unit === undefined ? 1 : (units[unit] ?? Number.NaN));
}

function meetsThreshold(limit: number | undefined, value: number): boolean {
  if (limit === undefined) return true;
  return limit >= 0 ? value >= limit : value <= -limit;
}

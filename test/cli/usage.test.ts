import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Parsed, parseCommandLine } from '../../src/cli/parse.ts';
import { settingsFrom } from '../../src/cli/settings.ts';
import { FleetError } from '../../src/core/errors.ts';
import { splitWords } from '../../src/core/words.ts';
import { fleet } from './run-fleet.ts';

function problemOf(act: () => unknown): FleetError {
  try {
    act();
  } catch (error) {
    if (error instanceof FleetError) return error;
    throw error;
  }
  throw new Error('nothing was wrong');
}

describe('a mistake on the command line', () => {
  test.each([
    ['a flag that is not there', ['up', '--frks', '3'], 'fleet up has no flag --frks', '--forks'],
    [
      'a flag that only other commands have',
      ['init', '--forks', '3'],
      'fleet init has no flag --forks',
      'fleet help init',
    ],
    [
      'such a flag before the command',
      ['--forks', '3', 'init'],
      'fleet init has no flag --forks',
      'fleet help init',
    ],
    ['a command that is not there', ['pln'], 'there is no command "pln"', 'fleet plan'],
    ['one behind flags', ['-i', 'a.yml', 'vlidate'], 'there is no command "vlidate"', 'fleet validate'],
    [
      'a value that a flag cannot have',
      ['up', '--output', 'jsn'],
      '--output is one of text, json, not "jsn"',
      'json',
    ],
    ['a flag without its value', ['up', '--limit'], '--limit needs a value', 'fleet help up'],
    ['such a flag with a digit', ['init', '--k3s-version'], '--k3s-version needs a value', 'fleet help init'],
    ['an argument too many', ['plan', 'now'], 'fleet plan takes no argument', 'fleet help plan'],
    [
      'a release without its flag',
      ['upgrade', 'v1.34'],
      'fleet upgrade takes no argument',
      'fleet upgrade --to',
    ],
    ['an argument too few', ['play'], 'fleet play needs <file...>', 'fleet help play'],
    ['a command that is not behind --', ['run', 'server', 'uptime'], 'takes at most 1', '-- uptime'],
    [
      'something behind -- where nothing is taken',
      ['ping', '--', 'x'],
      'takes nothing after --',
      'fleet help ping',
    ],
  ])('%s is reported with a correction', (_, argv, message, fix) => {
    const problem = problemOf(() => parseCommandLine(argv));
    expect(problem.message).toContain(message);
    expect(problem.fix).toContain(fix);
    expect(problem.blame).toBe('usage');
  });

  test.each([
    ['--forks', { forks: '0' }],
    ['--forks', { forks: '1.5' }],
    ['--forks', { forks: '' }],
    ['--timeout', { timeout: '-1' }],
    ['--timeout', { timeout: 'soon' }],
  ])('%s with %j is refused', (flag, options) => {
    expect(problemOf(() => settingsFrom(options, {})).message).toContain(flag);
  });

  test.each([
    ['--frks', 'Did you mean --forks?'],
    ['--start-at-task', 'Use --start-at instead.'],
  ])('%s ends with 64 and one clear error, never a stack trace', (flag, fix) => {
    expect(fleet(['up', flag, '3'])).toMatchObject({
      code: 64,
      out: '',
      err: `error[UNKNOWN_FLAG] fleet up has no flag ${flag}\n  fix: ${fix} See \`fleet help up\`.\n`,
    });
  });

  test.each([
    [
      'a full disk behind stdout',
      ['doc'],
      '"$@" > /dev/full',
      1,
      'OUTPUT_LOST',
      'no space is left on the disk',
    ],
    ['a folder that is gone', ['validate'], 'rmdir "$PWD"; "$@"', 64, 'FOLDER_GONE', 'no longer exists'],
  ])('%s is one error, not a bug of fleet', (_, args, within, code, name, message) => {
    const ended = fleet(args, { within });
    // sh has something to say of such a folder too.
    expect({ ...ended, err: ended.err.match(/^error.*/gm) }).toEqual({
      code,
      out: '',
      err: [expect.stringMatching(`^error\\[${name}\\] .*${message}`)],
    });
  });

  test('shows its stack only with --debug or FLEET_DEBUG', () => {
    expect(fleet(['pln'], { env: { FLEET_DEBUG: '1' } }).err).toMatch(/\n {4}at /);
  });
});

describe('a command line', () => {
  test('may have shared flags before and after the command, repeated ones in order', () => {
    const parsed = parseCommandLine(['-i', 'a.yml', 'up', '-i', 'b.yml', '-t', 'x,y', '-t', 'z', '--yes']);
    const settings = settingsFrom(parsed.shared, { FLEET_INVENTORY: 'c.yml' });
    expect(parsed.command.name).toBe('up');
    expect(settings).toMatchObject({ inventory: ['a.yml', 'b.yml'], tags: ['x', 'y', 'z'], yes: true });
  });

  test('keeps the words after -- separate', () => {
    const parsed = parseCommandLine(['run', 'server', '-f', '5', '--', 'ls', '-l', '--color']);
    expect(parsed.arguments).toEqual(['server']);
    expect(parsed.trailing).toEqual(['ls', '-l', '--color']);
  });

  test('without -i takes the inventory from the environment', () => {
    expect(settingsFrom({}, { FLEET_INVENTORY: 'c.yml' }).inventory).toEqual(['c.yml']);
  });
});

describe('a list of hosts', () => {
  const parsed = (line: string): Parsed => parseCommandLine(line.split(' '));

  test.each([
    ['recover', 'gone'],
    ['rollback', 'gone'],
    ['snapshot restore x', 'gone'],
    ['init', 'server'],
    ['init', 'agent'],
  ] as const)('after `fleet %s --%s` has commas, or repeats the flag', (command, flag) => {
    expect(parsed(`${command} --${flag} a,b, --${flag}=c,a`).own.list(flag)).toEqual(['a', 'b', 'c']);
  });

  test('in the last --limit replaces earlier ones, with a warning that shows the joined list', () => {
    expect(parsed('-l a:b up --limit !c,d -l @e:f')).toMatchObject({
      shared: { limit: '@e:f' },
      warning: { code: 'LIMIT_REPEATED', fix: expect.stringContaining("--limit 'a,b,!c,d,@e:f'") },
    });
    expect(parsed('-l a,b up -l a,b').warning).toBeUndefined();
  });

  test('is read alike by fleet remove', () => {
    expect(parsed('remove --gone a,b c').arguments).toEqual(['a', 'b', 'c']);
    expect(problemOf(() => parsed('remove ,')).code).toBe('MISSING_ARGUMENT');
  });

  test.each([
    ['recover --gone a b c --from d -C', 'recover --gone a,b,c --from d -C'],
    ['recover --gone=a, b', 'recover --gone a,b'],
    ['snapshot restore --gone a b nightly', 'snapshot restore --gone a,b nightly'],
    ['snapshot ls -l a b', 'snapshot ls -l a,b'],
    ['-l a up -yl b !c', "-l a up -yl 'b,!c'"],
    ['play site.yml --limit a b', 'play site.yml --limit a,b'],
    ['ping a b', 'ping a,b'],
    ['run a b -- echo hunter2', 'run a,b -- …'],
    ['init --token=hunter2 --server a b --agent c d', 'init --token … --server a,b --agent c,d'],
    ['restart -ye x=hunter2 -l a b', 'restart -ye … -l a,b'],
  ])('with spaces, as in `fleet %s`, is corrected', (line, corrected) => {
    expect(problemOf(() => parsed(line))).toMatchObject({
      code: 'EXCESS_ARGUMENT',
      fix: `Write \`fleet ${corrected}\`.`,
    });
  });

  test.each([
    ['upgrade -l a v1.34', '--to'],
    ['play -l a one.yml two.yml', 'import_playbook'],
    ['run -l a server uptime', '-- uptime'],
    ['recover --from a b', 'fleet help recover'],
  ])('does not explain `fleet %s`', (line, fix) => {
    expect(problemOf(() => parsed(line)).fix).toContain(fix);
  });
});

test('no command in the manual has an argument too many', () => {
  const root = join(import.meta.dirname, '../..');
  const pages = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md') && !name.endsWith('errors.md'))
    .map((name) => join('docs', name));
  const lines = ['README.md', ...pages].flatMap((page) =>
    [...readFileSync(join(root, page), 'utf8').matchAll(/(?<=`)fleet ([a-z][^`\n]*)`/g)].map(
      ([, line = '']) => line,
    ),
  );
  expect(lines.length).toBeGreaterThan(300);
  const wrong = lines.filter((line) => {
    try {
      // `HOST…` stands for several words.
      parseCommandLine(
        splitWords(line.replace(/ \\?[|>] .*/, '').replace(/([A-Z]+)…/g, '$1 $1'), 'sh') ?? [],
      );
      return false;
    } catch (error) {
      return error instanceof FleetError && error.code === 'EXCESS_ARGUMENT';
    }
  });
  // That one is written as a comment on a pull request.
  expect(wrong.filter((line) => line !== 'plan COMMIT')).toEqual([]);
});

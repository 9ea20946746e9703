import { describe, expect, test } from 'vitest';
import { parseCommandLine } from '../../src/cli/parse.ts';
import { settingsFrom } from '../../src/cli/settings.ts';
import { FleetError } from '../../src/core/errors.ts';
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

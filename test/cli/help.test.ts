import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { lookAlikes, topics } from '../../src/cli/catalogue/topics.ts';
import type { Command } from '../../src/cli/command.ts';
import { completions } from '../../src/cli/commands/complete.ts';
import { commands, findSubcommand, needsSubcommand, offeredFlags } from '../../src/cli/commands.ts';
import { flagName, takesValue } from '../../src/cli/flags.ts';
import { commandText, exitCodesText, overviewText } from '../../src/cli/help-text.ts';
import { commandLoaders } from '../../src/cli/load-command.ts';
import { parseCommandLine } from '../../src/cli/parse.ts';
import { settingsFrom } from '../../src/cli/settings.ts';
import { unknownAction } from '../../src/cli/unknown-command.ts';
import { exampleMinor } from '../../src/k3s/rules/example-version.ts';
import { supportedReleases } from '../../src/k3s/rules/supported-releases.ts';
import { createPalette } from '../../src/ui/color.ts';
import { fleet } from './run-fleet.ts';

test('help lists every command on stdout and ends with 0', () => {
  const { code, out, err } = fleet([]);
  expect(code).toBe(0);
  expect(err).toBe('');
  for (const { name, hidden } of commands) {
    if (hidden !== true) expect(out).toMatch(new RegExp(`^  ${name} `, 'm'));
  }
  expect(out).not.toContain('__complete');
});

test('help of a command has its flags and the shared ones it takes', () => {
  const { code, out } = fleet(['up', '--help']);
  expect(code).toBe(0);
  expect(out).toContain('--list-steps');
  expect(out).toContain('-i, --inventory <path>');
  expect(fleet(['help', 'up']).out).toBe(out);
});

test('help of an unknown command is an error', () => {
  const { code, err } = fleet(['help', 'pln']);
  expect(code).toBe(64);
  expect(err).toContain('Did you mean `fleet plan`?');
});

test.each(commands)('the code of $name can be loaded', async (command) => {
  expect(commandText(command, createPalette(false))).toContain(command.summary);
  expect(await commandLoaders[command.name]?.()).toBeTypeOf('function');
});

test('the version is one line', () => {
  expect(fleet(['--version'])).toEqual({ code: 0, out: '0.1.0\n', err: '' });
});

const plain = createPalette(false);
const shown = commands.filter(({ hidden }) => hidden !== true);
const pages = shown.flatMap((command) => [command, ...command.subcommands]);
const helpOf = (name: string): string =>
  commandText(pages.find((page) => page.name === name) as Command, plain);
const tooWide = (text: string): string[] => text.split('\n').filter((line) => line.length > 80);

/** The arguments of fleet in a line of shell. */
function argumentsIn(line: string): string[] {
  const [, rest = ''] = /\bfleet ([^|>)]*)/.exec(line) ?? [];
  return [...rest.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
}

test('the overview has each command in one section, on one line, beginning with try', () => {
  const listed = topics.flatMap(({ names }) => names);
  expect(listed.toSorted()).toEqual(shown.map(({ name }) => name).toSorted());
  expect(listed[0]).toBe('try');
  expect(overviewText(plain).match(/^ {2}.*/gm)).toHaveLength(listed.length);
  expect(tooWide(`${overviewText(plain)}\n${exitCodesText(plain)}`)).toEqual([]);
});

describe.each(pages)('the help of $name', (page) => {
  const text = commandText(page, plain);
  const offered = offeredFlags(page);

  test('fits 80 columns, and lists each flag once with the usual ones first', () => {
    expect(tooWide(text)).toEqual([]);
    const listed = [...text.matchAll(/^ {2}(?:-\w, )?--([\w-]+)/gm)].map(([, name]) => name);
    expect(listed.slice(0, page.usual.length)).toEqual(page.usual);
    expect(listed.toSorted()).toEqual(offered.map(flagName).toSorted());
  });

  test('has one or two examples, which parse and use only its flags', () => {
    expect([1, 2]).toContain(page.examples.length);
    for (const [, line] of page.examples) {
      const words = argumentsIn(line);
      const { command, arguments: operands, shared } = parseCommandLine(words);
      settingsFrom(shared, {});
      const run = findSubcommand(command, operands[0]) ?? command;
      expect(needsSubcommand(page) ? page.subcommands : [page], line).toContain(run);
      const known = offeredFlags(run).flatMap(({ flags }) => flags.split(/,? /));
      expect(words.filter((word) => /^--?\w/.test(word) && !known.includes(word))).toEqual([]);
      expect(text.split('\n')).toContain(`  ${line}`);
    }
  });

  test('offers only flags and values that the parser takes', () => {
    const operands = page.arguments.filter(({ name }) => name.startsWith('<')).map(() => 'x');
    for (const flag of offered.filter((one) => flagName(one) !== 'help'))
      for (const value of flag.choices ?? [takesValue(flag) ? '1' : []]) {
        const words = [page.name.split(' '), operands, `--${flagName(flag)}`, value].flat();
        expect(() => parseCommandLine(words), words.join(' ')).not.toThrow();
      }
  });

  test('names no k3s version but that of the examples', () => {
    expect((text.match(/\bv1\.\d+/g) ?? []).filter((minor) => minor !== exampleMinor)).toEqual([]);
  });
});

test('examples name one of the two newest supported minor versions', () => {
  const minorOf = (text: string): number => Number(text.split('.')[1]);
  expect([0, 1]).toContain(minorOf(supportedReleases.newest) - minorOf(exampleMinor));
});

test.each([
  ['status', '`line`'],
  ['status', 'markdown'],
  ['plan', 'text, json, markdown, line'],
  ['remove', '--limit <'],
  ['play', '--playbook-dir'],
  ['rotate token', '--limit'],
  ['rotate certs', '--path'],
  ['snapshot restore', '--limit <'],
  ['snapshot get', '--all'],
  ['airgap verify', '--inventory'],
])('the help of %s does not offer %s, which it refuses', (name, refused) => {
  expect(helpOf(name).replace(/\s+/g, ' ')).not.toContain(refused);
});

test('completion offers what the help offers', async () => {
  const words = async (...typed: string[]): Promise<string[]> =>
    (await completions(typed)).map(([word]) => word);
  expect(await words('status', '-o', '')).toEqual(['text', 'json']);
  expect(await words('drift', '-o', '')).toEqual(['text', 'json', 'line']);
  expect(await words('snapshot', 'get', '--t')).toEqual(['--to', '--timeout']);
  expect(await words('snapshot', 's')).toEqual(['save', 'schedule']);
  expect(await words('snapshot', 'restore', '')).toEqual([':file']);
  expect(await words('help', 'rotate', 'c')).toEqual(['certs', 'ca']);
});

test.each(['validate', 'check', 'ping', 'plan', 'status', 'drift'])(
  '%s says how it differs from similar commands',
  (name) => {
    expect(lookAlikes.map(([one]) => one)).toContain(name);
    for (const [, question] of lookAlikes) expect(helpOf(name)).toContain(question);
  },
);

test.each(['help snapshot get', 'snapshot get --help', '-i x snapshot get name -h'])(
  '`fleet %s` shows the subcommand',
  (line) => {
    expect(fleet(line.split(' '))).toEqual({ code: 0, out: `${helpOf('snapshot get')}\n`, err: '' });
  },
);

test.each(shown.filter(needsSubcommand))(
  '$name refuses an unknown subcommand, as its help does',
  (command) => {
    const { code, err } = fleet([command.name, 'nonsense']);
    expect(code).toBe(64);
    expect(err).toContain(`fleet ${command.name} has no command "nonsense"`);
    expect(fleet(['help', command.name, 'nonsense']).err).toBe(err);
  },
);

test.each([
  ['apply -auto-approve', '`fleet up`'],
  ['apply --config k0sctl.yaml', '`fleet up`'],
  ['install --ip 192.0.2.1', '`fleet up`'],
  ['join', 'inventory, then run `fleet up`'],
  ['destroy', '`fleet reset`'],
  ['get nodes', '`fleet status`'],
  ['diff', '`fleet plan`'],
  ['restore', '`fleet backup restore`'],
  ['pull', '`fleet airgap pull`'],
  ['playbook site.yml', '`fleet play FILE`'],
  ['version', '`fleet --version`'],
  ['ROLLED_BACK', '`fleet explain ROLLED_BACK`'],
  ['constructor', 'See `fleet help`'],
  ['up -auto-approve', '--yes'],
  ['up --dry-run', '`fleet plan`'],
  ['plan -out=lab.plan', '--out'],
  ['up -target=agent1', '--limit'],
  ['snapshot get x --recipent y', '--recipient? See `fleet help snapshot get`'],
])('`fleet %s` points to %s', (line, fix) => {
  expect(() => parseCommandLine(line.split(' '))).toThrow(
    expect.objectContaining({ blame: 'usage', fix: expect.stringContaining(fix) }),
  );
});

test('a value that looks like a flag of Terraform stays a value', () => {
  expect(parseCommandLine(['run', '-a', '-json', '-e', '-var']).own.text('args')).toBe('-json');
});

test('a subcommand is found by the word of another tool', () => {
  expect(unknownAction('snapshot', 'create').fix).toContain('Did you mean `fleet snapshot save`?');
});

test('the hints for other tools name only commands that exist', () => {
  const hints = readFileSync(join(import.meta.dirname, '../../src/ui/other-tools.ts'), 'utf8');
  const named = [...hints.matchAll(/`fleet ([a-z][^`]*)`/g)].map(([, line = '']) => line.split(' '));
  expect(named.length).toBeGreaterThan(40);
  for (const words of named)
    expect(() => parseCommandLine(['--help', ...words]), words.join(' ')).not.toThrow();
});

test.each(['doc service', 'explain api_endpoint'])('`fleet %s` fits 80 columns', (line) => {
  const { code, out } = fleet(line.split(' '));
  expect({ code, wide: tooWide(out) }).toEqual({ code: 0, wide: [] });
});

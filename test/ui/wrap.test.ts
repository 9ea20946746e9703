import { expect, it } from 'vitest';
import { topics } from '../../src/cli/catalogue/topics.ts';
import { errorCodes } from '../../src/cli/error-catalogue.ts';
import { explanations } from '../../src/k3s/preflight/all-checks.ts';
import { terminalColumns, widthOf, wrapProse } from '../../src/ui/wrap.ts';
import { overflowingProse } from './overflow.ts';

it.each([
  ['one two three four five six seven', 'one two three four\n    five six seven'],
  ['  fix: one two three four five', '  fix: one two three\n       four five'],
  ['  does: one two three four five', '  does: one two\n        three four\n        five'],
  ['\x1b[31mone\x1b[39m two three four 5 six', '\x1b[31mone\x1b[39m two three four 5\n    six'],
  ['see /a/very/long/path/to/a/file now', 'see\n    /a/very/long/path/to/a/file\n    now'],
  ['  fix: see /nineteen/character', '  fix: see\n /nineteen/character'],
  ['  + one two three four five', '  + one two three\n      four five'],
  ['  | one two three four five', '  | one two three\n  |   four five'],
  ['東京 東京 東京 東京 東京', '東京 東京 東京 東京\n    東京'],
  ['server-1  41 ok  18 changed', 'server-1\n   41 ok  18 changed'],
  ['  one two three four five', '  one two three four\n    five'],
])('breaks between words: %j', (text, wrapped) => {
  expect(wrapProse(text, 20)).toBe(wrapped);
  expect(wrapProse(wrapped, 20)).toBe(wrapped);
});

it.each([
  ['If so: %. Then go', 'kubectl config delete-context old --kubeconfig b'],
  ['Then run % on the laptop', 'fleet reset --limit agent1'],
  ['Keep a copy: %', 'fleet snapshot get on-demand-server-1'],
  ['Run % and read it', "sudo sh -c 'cat a file. And more'"],
  ['Run % and read it', 'sudo sh -c "echo 1 > a; cat a"'],
  ['Allow it: %', 'ufw allow from 10.42.0.0/16 to any'],
  ['Try %, or not', 'fleet run all -- echo on and on'],
  ['Convert it with % first', 'iconv -f WINDOWS-1252 -t UTF-8 OLD'],
  ['Remove it (%), also here', 'ip route delete 10.0.0.0/8'],
  ['See % for it', '`any words in backticks are kept`'],
])('never breaks a command: %s %s', (sentence, command) => {
  expect(wrapProse(sentence.replace('%', command), 20)).toContain(command);
});

it.each([
  'fleet keeps journals beside every inventory',
  'iptables is version 1.8.0 on this host',
  "git has no commit that the host's history names",
  'ssh refused the login of the user debian',
])('breaks a sentence that names a program: %s', (sentence) => {
  for (const line of wrapProse(sentence, 20).split('\n')) expect(line.length).toBeLessThanOrEqual(20);
});

it('knows every command of fleet', () => {
  for (const name of topics.flatMap(({ names }) => names))
    expect(wrapProse(`And then run fleet ${name} NAME`, 20)).toContain(`fleet ${name} NAME`);
});

it('continues the last cell of a row in its column', () => {
  expect(wrapProse('Pods       shop/web: 0 of 2 run, it cannot be scheduled anywhere', 50)).toBe(
    'Pods       shop/web: 0 of 2 run, it cannot be\n           scheduled anywhere',
  );
});

it('fits the message and the fix of every error and check into 80 columns', () => {
  const texts = [
    ...errorCodes.flatMap(({ messages, fixes }) => [...messages, ...fixes]),
    ...[...explanations.values()].map(({ fix }) => fix),
  ];
  expect(overflowingProse(wrapProse(texts.map((text) => `  fix: ${text}`).join('\n'), 80))).toEqual([]);
});

it('ends for a line of a million spaces or dots', () => {
  const dots = `${'.'.repeat(1_000_000)}x`;
  expect(wrapProse(`a${' '.repeat(1_000_000)}\na ${dots}`, 80)).toBe(`a\na\n    ${dots}`);
});

it('leaves lines whole for files, pipes and terminals without a size', () => {
  const streams = [{ columns: 80 }, { isTTY: true, columns: 0 }, { isTTY: true, columns: 80 }];
  expect(streams.map(terminalColumns)).toEqual([undefined, undefined, 80]);
  expect(wrapProse('word '.repeat(50), undefined)).toBe('word '.repeat(50));
});

it('counts the columns of accents, wide characters and tabs', () => {
  expect(['e\u0301', '→', '東', '🚀', 'a\tb'].map(widthOf)).toEqual([1, 1, 2, 2, 9]);
});

it('keeps the YAML of a fix on its lines', () => {
  const fix = '  fix: Set:\n         args:\n           - --disable=a,b,c';
  expect(wrapProse(fix, 20)).toBe(fix);
});

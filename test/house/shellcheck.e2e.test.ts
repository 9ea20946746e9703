import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { runProgram } from '../../src/core/local-program.ts';
import { provideProgram } from '../fleet/machine.ts';
import { type NodeScript, nodeScripts, probeScripts } from './node-scripts.ts';

/** Rules that are off for all scripts. https://www.shellcheck.net/wiki/SC1007 and so on explain them. */
const excluded: Readonly<Record<number, string>> = {
  1007: '`name= other=` empties variables on purpose',
  1090: 'sourced files exist only on nodes',
  1091: 'sourced files exist only on nodes',
  2012: '`ls -l` reads many links of /proc in one process',
  2013: 'the words are paths of /proc and addresses, which have no blanks',
  2015: '`a && b || c` means "c unless both hold"',
  2016: 'scripts for `bash -c` and awk are in single quotes',
  2034: 'a part of a script sets variables for parts that only a run joins to it',
  2066: 'a list that only a run knows is rendered as one word',
  2094: 'all paths that only a run knows are rendered as the same word',
  2140: 'an interpolated word is quoted by itself, next to other quotes',
  2174: 'the parents of these directories exist on every system, or belong to fleet',
  2283: '`echo =` separates the parts of an output',
  3012: 'dash, BusyBox and bash have `\\>`, and so has POSIX since 2024',
  3013: 'dash, BusyBox and bash have -ef and -nt, and so has POSIX since 2024',
};

/** Findings that are no errors: the rules, a text in the line, and the reason. */
const accepted: readonly (readonly [codes: readonly number[], text: RegExp, reason: string])[] = [
  [
    [2086],
    /\$(?:times|z|options|order|sockets|way|wanted)\b|\$\{stat##/,
    'the variable has several words, or none',
  ],
  [[2027, 2086], /sh\.helm\.release|the download has the/, 'the value is a variable or a plain word'],
  [[2046, 2091], /\$\(sed -n -e/, 'prints one option, or none'],
  [[2231], /\/proc\/\$1\/fd/, '$1 may be a pattern'],
  [[2211], /^\/run\/fleet\/runs\/\S*\*\.action$/, 'a pattern that other scripts use as an argument'],
  [[2018, 2019], /tr A-Z a-z/, 'host names are ASCII'],
  [[2035], /\*\/disable_ipv6/, 'no name of an interface begins with a dash'],
  [[2043], /for f in \/boot\/boot\.txt/, 'a list with one item'],
  [[2164], /^cd -- "\$p" 2>/, 'the step refuses to skip a command whose chdir is missing'],
  [[2209], /found=link|kind=file/, 'a word, not the program'],
  [[2119, 2120], /^(?:read_mounts|on_files)/, 'its arguments are optional'],
  [[2317], /^on_own\(\)/, 'defaults that some scripts replace'],
  [[3025, 3045], /^exec 3<> "\/dev\/tcp|^wait -n /, 'the relay gives this script to bash'],
  [[1010], /ping -M do/, 'an argument of ping'],
  [[2218], /^patient /, 'each use comes with the same definition'],
  [[2067], /-exec "\$UNKNOWN"/, 'the terminator is in the interpolated command'],
  [[2215], /^(?:-[no] |--ignore-not-found)/, 'options that only a run joins to their command'],
  [[1054, 1055, 1072, 1073], /^\{\} \+$/, 'the end of a find command'],
  [[1089], /^"\$UNKNOWN"if command -v curl/, 'the unknown value is empty or ends with a newline'],
];

interface Finding {
  readonly file: string;
  readonly line: number;
  readonly code: number;
  readonly level: string;
  readonly message: string;
}

/** Whether some script sets a variable. Which parts are joined is sometimes decided by a run, so only misspellings can be found. */
function isAssigned(name: string, scripts: readonly NodeScript[]): boolean {
  const assignment = new RegExp(`\\b${name}=|\\b(?:for|read)\\b[^;\\n]* ${name}\\b`);
  return scripts.some(({ text }) => assignment.test(text));
}

/** The findings that are not accepted, and the templates of the scripts that shellcheck could parse. */
async function lint(scripts: readonly NodeScript[]): Promise<{ problems: string[]; checked: Set<string> }> {
  const directory = mkdtempSync(join(tmpdir(), 'fleet-shellcheck-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = scripts.map(({ text }, index) => {
    writeFileSync(join(directory, String(index)), `#!/bin/sh\n${text}\n`);
    return join(directory, String(index));
  });
  const options = ['--norc', '--severity=info', '--format=json1', `--exclude=${Object.keys(excluded)}`];
  const { stdout } = await runProgram('shellcheck', [...options, ...files], { timeoutMs: 600_000 });
  const { comments } = JSON.parse(stdout) as { readonly comments: readonly Finding[] };
  const problems = comments.flatMap(({ file, line, code, message }) => {
    const script = scripts[files.indexOf(file)];
    const text = script?.text.split('\n')[line - 2] ?? '';
    if (accepted.some(([codes, pattern]) => codes.includes(code) && pattern.test(text))) return [];
    if (code === 2154 && isAssigned(message.split(' ')[0] ?? '', scripts)) return [];
    return [`${script?.origins[line - 2]}: SC${code} ${message} ${text.trim()}`];
  });
  const unparsed = new Set(
    comments.filter(({ code, level }) => code < 2000 && level === 'error').map(({ file }) => file),
  );
  const parsed = scripts.filter((_, index) => !unparsed.has(files[index] ?? ''));
  return {
    problems: [...new Set(problems)],
    checked: new Set(parsed.flatMap(({ templates }) => [...templates])),
  };
}

beforeAll(() => provideProgram('shellcheck', 'shellcheck', 'the lint of the scripts for nodes'));

const { scripts, templateCount } = nodeScripts(resolve(import.meta.dirname, '../../src'));

test('shellcheck accepts the scripts for nodes as POSIX sh, and sees nearly all sh templates', async () => {
  const { problems, checked } = await lint(scripts);
  expect(problems).toEqual([]);
  expect(templateCount).toBeGreaterThan(600);
  expect(checked.size / templateCount).toBeGreaterThan(0.98);
});

test('shellcheck accepts the script files of the probes, without any exception', async () => {
  const root = resolve(import.meta.dirname, '../..');
  const files = probeScripts(root).map(({ origins }) => join(root, origins[0]?.replace(/:1$/, '') ?? ''));
  expect(files.length).toBeGreaterThan(2);
  const { stdout, stderr } = await runProgram('shellcheck', ['--norc', ...files], { timeoutMs: 600_000 });
  expect(stdout + stderr).toBe('');
});

test('no script relies on `set -e` for the left side of `&&` or of a pipe, where shells ignore it', () => {
  const unchecked =
    /^\s*(?:cp|mv|rm|ln|mkdir|chmod|chown|cat|tar|openssl|systemctl) [^;|&]*(?:&&|\| )(?!.*\|\|)/;
  const relying = scripts.filter(({ text }) => /\bset -e/.test(text));
  const found = relying.flatMap(({ text, origins }) =>
    text.split('\n').flatMap((line, index) => (unchecked.test(line) ? `${origins[index]}: ${line}` : [])),
  );
  expect(relying.length).toBeGreaterThan(40);
  expect([...new Set(found)]).toEqual([]);
});

test('a mistake is reported with its line, also in a branch of another file', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'fleet-scripts-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const head = "import { sh } from './shell.ts';\n";
  writeFileSync(
    join(directory, 'part.ts'),
    `${head}export const part = (all) => (all ? sh\`:\` :\nsh\`[[ -e "$f" ]]\`);`,
  );
  writeFileSync(
    join(directory, 'step.ts'),
    `${head}import { part } from './part.ts';\nsh\`f=$1\n\${part(all)}\nrm "$g"\`;`,
  );
  const { problems } = await lint(nodeScripts(directory).scripts);
  expect(problems.map((problem) => problem.split(' ', 2).join(' ')).sort()).toEqual([
    'part.ts:3: SC3010',
    'step.ts:4: SC3010',
    'step.ts:5: SC2154',
  ]);
});

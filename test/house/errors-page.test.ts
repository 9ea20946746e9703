import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commands, ownFlagsOf } from '../../src/cli/commands.ts';
import { type Flag, flagGroups } from '../../src/cli/flags.ts';
import { errorCodes } from '../../src/ui/error-codes/error-codes.ts';

/** Flags of other programs that errors speak of: an inventory script's, sops', kubectl's and git's. */
const ofOthers = new Set([
  '--list',
  '--decrypt',
  '--kubeconfig',
  '--context',
  '--ignore-daemonsets',
  '--global',
  '--add',
]);
const flags: readonly Flag[] = [...Object.values(flagGroups).flat(), ...commands.flatMap(ownFlagsOf)];

const docs = (name: string): string => readFileSync(join(import.meta.dirname, '../../docs', name), 'utf8');

/** The page is drawn from the sources: what no command takes must not be what a person is told to try. */
test('every flag that an error names is one that fleet takes', () => {
  const page = docs('reference/errors.md');
  const named = new Set(page.match(/(?<![\w-])--[a-z][a-z-]*[a-z]/g));
  const known = new Set(flags.flatMap((flag) => flag.flags.match(/--[a-z][a-z-]*/g) ?? []));
  expect(named.size).toBeGreaterThan(10);
  expect([...named].filter((flag) => !known.has(flag) && !ofOthers.has(flag))).toEqual([]);
});

test('every refusal of the planner that the docs explain is on the page', () => {
  const explained = docs('troubleshooting.md')
    .split('\n')
    .flatMap((line) => /^\| ((?:`[A-Z_]+`(?:, )?)+) \|/.exec(line)?.[1]?.match(/[A-Z_]+/g) ?? []);
  expect(explained.length).toBeGreaterThan(20);
  const page = docs('reference/errors.md');
  expect(explained.filter((code) => !page.includes(`| <a id="${code.toLowerCase()}"></a>`))).toEqual([]);
});

test('every code has a message and a fix; others go to src/ui/error-codes/written-texts.ts', () => {
  expect(errorCodes.length).toBeGreaterThan(300);
  const incomplete = errorCodes.filter(
    ({ meaning, messages, fixes }) => (meaning === undefined && messages.length === 0) || fixes.length === 0,
  );
  expect(incomplete.map(({ code }) => code)).toEqual([]);
});

/** Environment variables, keys of os-release, kernel options and the codes of libraries. */
const notCodes =
  /^(?:ANSIBLE|AWS|CONFIG|EAI|ERR|FLEET|GIT|K3S|UND|VERSION)_|_PROXY$|^(?:ID_LIKE|MULTIPLE_DOCS|NODE_NAME|OSTREE_VERSION|PRETTY_NAME|SSH_AUTH_SOCK|SSL_CERT_FILE|SYS_RESOURCE|VARIANT_ID)$/;

test('every string in the sources that looks like a code is explained', () => {
  const src = join(import.meta.dirname, '../../src');
  const strings = readdirSync(src, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap(
      (path) =>
        readFileSync(join(src, path), 'utf8').match(/(?<=')[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+(?=')/g) ?? [],
    );
  const known = new Set(errorCodes.map(({ code }) => code));
  expect([...new Set(strings)].filter((name) => !known.has(name) && !notCodes.test(name))).toEqual([]);
});

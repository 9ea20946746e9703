import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commands, ownFlagsOf } from '../../src/cli/commands.ts';
import { type Flag, flagGroups } from '../../src/cli/flags.ts';

/** Flags of other programs that errors name (an inventory script, sops, kubectl, git, k3s, gpg, rpm), and wrong flags in examples. */
const ofOthers = new Set([
  '--list',
  '--decrypt',
  '--kubeconfig',
  '--context',
  '--ignore-daemonsets',
  '--global',
  '--add',
  '--depth',
  '--json',
  '--node-ip',
  '--disable',
  '--docker',
  '--runtime-endpoint',
  '--export',
  '--armor',
  '--addsign',
  '--idempotent',
  '--output-type',
  '--max-pod',
  '--limt',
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

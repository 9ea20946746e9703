import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commands } from '../../src/cli/commands.ts';
import { emptyFolder } from './run-fleet.ts';

function check(lines: readonly string[]) {
  const log = join(emptyFolder(), 'commands.log');
  writeFileSync(log, lines.join('\n'));
  const script = join(import.meta.dirname, 'untested-commands.ts');
  return spawnSync(process.execPath, ['--import', 'tsx', script, log], { encoding: 'utf8' });
}

test('a command or a subcommand that is not in the log is named', () => {
  const all = commands.flatMap(({ name, subcommands }) => [
    `${name} --yes`,
    ...subcommands.map((sub) => sub.name),
  ]);
  expect(check(all)).toMatchObject({ status: 0, stderr: '' });
  expect(check(all.filter((line) => !/^recover |^snapshot restore/.test(line)))).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/: fleet recover, fleet snapshot restore\n$/),
  });
});

/**
 * The last step of `.ci/run`: fails unless each command of fleet has succeeded in a test.
 *
 *     node --import tsx test/cli/untested-commands.ts LOG    # as FLEET_TEST_COMMAND_LOG has named it during the tests
 */
import { readFileSync } from 'node:fs';
import { commands, findCommand, findSubcommand, needsSubcommand } from '../../src/cli/commands.ts';

const succeeded = new Set(
  readFileSync(process.argv[2] ?? '', 'utf8')
    .split('\n')
    .map((line) => {
      const [name = '', action] = line.split(' ');
      const command = findCommand(name);
      return command && (findSubcommand(command, action) ?? command).name;
    }),
);
const all = commands.flatMap((command) => [
  ...(needsSubcommand(command) ? [] : [command]),
  ...command.subcommands,
]);
const untested = all.filter(({ name }) => !succeeded.has(name)).map(({ name }) => `fleet ${name}`);

if (untested.length === 0)
  process.stdout.write(`Each of the ${all.length} commands has succeeded in a test.\n`);
else {
  process.stderr.write(`No test has run these commands to the exit code 0: ${untested.join(', ')}\n`);
  process.exitCode = 1;
}

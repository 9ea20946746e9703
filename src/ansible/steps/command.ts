import { reveal, Secret } from '../../core/secrets/secret.ts';
import { quote } from '../../core/shell.ts';
import { splitWords } from '../../core/words.ts';
import { defineStep, refuse } from '../../engine/step.ts';
import { argumentsOf, flag, ignored, list, secretText, text } from './arguments.ts';
import { guardQueries } from './command-guards.ts';
import {
  commandArguments,
  execScript,
  planSkippedCommand,
  runAlways,
  withChdirAndStdin,
} from './command-outcome.ts';
import { executableIgnored } from './error-codes.ts';

const args = argumentsOf([], {
  cmd: secretText('The command with its arguments. It is not run through a shell.', {
    aliases: ['_raw_params'],
  }),
  argv: list('The command with its arguments as a list, instead of cmd.'),
  ...commandArguments,
  expand_argument_vars: flag(
    'Expands `~` and environment variables such as `$HOME` in the arguments. Default true.',
  ),
  executable: ignored(
    text('Ignored, as in Ansible: the command is not run through a shell. Use the shell step.'),
  ),
});

/** Ansible's `command`: no pipes, patterns or redirections. */
export const commandStep = defineStep({
  name: 'command',
  module: { checkMode: { registersOutput: true }, runsCommand: true },
  summary: 'Runs a program every time, unless creates or removes show that it is not needed.',
  args,
  freeForm: 'cmd',
  examples: [
    `- command: update-initramfs -u`,
    `- command:
    argv: [make, install]
    chdir: /usr/src/tool
    creates: /usr/local/bin/tool`,
  ],
  look: (args) => guardQueries(args),
  plan(observed, args) {
    const line = args.cmd === undefined ? undefined : reveal(args.cmd);
    if ((line === undefined) === (args.argv === undefined)) {
      const refusal = refuse(
        'exactly one of cmd and argv must be given',
        'Write `command: PROGRAM ARGUMENT …`.',
      );
      return { ...refusal, details: { rc: 256 } };
    }
    const words = args.argv ?? splitWords(line ?? '', 'python');
    if (words === undefined)
      return refuse('a quote in the command is not closed', 'Close the quote, or use argv.');
    if (words.length === 0) return refuse('the command is empty', 'Write the program to run.');
    const shown = args.argv === undefined ? String(args.cmd) : words.map(quote).join(' ');
    const command = args.cmd instanceof Secret ? shown : words;
    const script = withChdirAndStdin(execScript(words, args.expand_argument_vars !== false), args);
    const plan = planSkippedCommand(observed, args, command) ?? runAlways(shown, script, command, args);
    if (args.executable === undefined || plan.verdict === 'refuse') return plan;
    return { ...plan, warning: executableIgnored() };
  },
});

import { expandPath } from '../../core/local-system.ts';
import { lines, raw, sh } from '../../core/shell.ts';
import { runnableText } from '../../core/user-text.ts';
import { splitLine, splitWords } from '../../core/words.ts';
import { askControl } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { controlFile } from '../facts/control-file.ts';
import { argumentsOf, text } from './arguments.ts';
import { guardArguments, guardQueries, matchingGuard } from './command-guards.ts';
import { commandArguments, runAlways, withChdirAndStdin } from './command-outcome.ts';
import { missingSource } from './local-source.ts';

const args = argumentsOf(['cmd'], {
  cmd: text('A script on the control node, with its arguments.', { aliases: ['_raw_params'] }),
  executable: text('The program that runs the script, instead of the one in its shebang line.'),
  chdir: commandArguments.chdir,
  ...guardArguments,
});

export const scriptStep = defineStep({
  name: 'script',
  module: { runsCommand: true },
  summary: 'Copies a local script to the host, runs it and removes it.',
  args,
  freeForm: 'cmd',
  examples: [`- script: grow-disk.sh /dev/vda creates=/etc/disk-grown`],
  look: (args, host) => ({
    ...guardQueries({ creates: args.creates, removes: args.removes }),
    source: askControl(
      controlFile(expandPath(splitWords(args.cmd, 'python')?.[0] ?? ''), host.searchPath, 'files'),
    ),
  }),
  plan(observed, args) {
    const guard = matchingGuard(observed, args, true);
    if (guard !== undefined) {
      const reason = `${guard.path} ${guard.state}`;
      return unchanged(reason, {
        skipped: true,
        failed: false,
        msg: `${reason}, matching ${guard.argument} option`,
      });
    }
    const [first, second] = splitLine(args.cmd, 'python')?.words ?? [];
    const name = first?.text ?? '';
    // As in Ansible, the remote shell parses the arguments, so they may contain variables, globs and redirections.
    const words = raw(second === undefined ? '' : args.cmd.slice(second.at));
    const { source } = observed;
    if (source.kind === 'missing') return missingSource(name, source);
    if (source.kind === 'directory' || source.bytes === undefined) {
      return refuse(`${source.path} is not a script of at most 1 MiB`, 'Give the path of a script file.');
    }
    const content = runnableText(source.bytes.toString('utf8'));
    if (content.includes('\0'))
      return refuse(`${source.path} is not a script`, 'Send it with copy and run it with command.');
    const program = args.executable === undefined ? [] : [raw(args.executable)];
    const script = lines(
      sh`t=$(mktemp) || exit 1`,
      sh`trap 'rm -f "$t"' EXIT`,
      sh`printf %s ${content} >"$t" && chmod 700 "$t" || exit 1`,
      withChdirAndStdin(sh`${program} "$t" ${words}`, { chdir: args.chdir }),
    );
    return runAlways(args.cmd, script, args.cmd, args);
  },
});

import { reveal } from '../../core/secrets/secret.ts';
import { dangerOfScript } from '../../engine/approval/detect-dangers.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { type Change, defineStep } from '../../engine/step.ts';
import { argumentsOf, secretText, text } from './arguments.ts';
import { guardQueries } from './command-guards.ts';
import {
  commandArguments,
  commandSubject,
  planSkippedCommand,
  runAlways,
  shellScript,
  withChdirAndStdin,
} from './command-outcome.ts';

const args = argumentsOf(['cmd'], {
  cmd: secretText('The shell script.', { aliases: ['_raw_params'] }),
  executable: text('The shell to use instead of /bin/sh, for instance /bin/bash.'),
  ...commandArguments,
});

export const shellStep = defineStep({
  name: 'shell',
  module: { checkMode: { registersOutput: true }, runsCommand: true },
  summary: 'Runs a shell script every time, unless creates or removes show that it is not needed.',
  args,
  freeForm: 'cmd',
  examples: [
    `- shell: dmesg | grep -c cgroup
  register: cgroups
  changed_when: false`,
  ],
  look: (args) => guardQueries(args),
  plan(observed, args) {
    const shown = String(args.cmd);
    const always = runAlways<typeof observed>(
      firstLine(shown),
      withChdirAndStdin(shellScript(reveal(args.cmd), args.executable), args),
      shown,
      args,
    );
    return planSkippedCommand(observed, args, shown) ?? withDangers(always, shown);
  },
});

/** A plan shows only the first line of a script, so destructive or disruptive later lines are reported separately. */
function withDangers<Observed>(change: Change<Observed>, shown: string): Change<Observed> {
  const [first = '', ...rest] = shown.trim().split('\n');
  const [script] = change.actions;
  if (rest.length === 0 || script.kind !== 'run') return change;
  const dangers = rest.flatMap((line): KnownDanger[] => {
    const kind = dangerOfScript(line);
    return kind === 'none'
      ? []
      : [{ kind, subject: commandSubject(line.trim()), what: `run ${line.trim()}` }];
  });
  const danger = dangers.length > 0 && dangerOfScript(first) === 'none' ? 'none' : undefined;
  return {
    ...change,
    dangers,
    actions: [{ ...script, subject: dangerSubject('shell-script', first), danger }],
  };
}

function firstLine(text: string): string {
  const [first = '', ...rest] = text.trim().split('\n');
  return rest.length === 0 ? first : `${first} …`;
}

import { reveal } from '../../core/secrets/secret.ts';
import { defineStep } from '../../engine/step.ts';
import { argumentsOf, secretText, text } from './arguments.ts';
import { runAlways, shellScript } from './command-outcome.ts';

const args = argumentsOf(['cmd'], {
  cmd: secretText('The shell script.', { aliases: ['_raw_params'] }),
  executable: text('The shell to use instead of /bin/sh, for instance /bin/bash.'),
});

/** No fleet step needs Python on the host, so `raw` differs from `shell` only in its arguments. */
export const rawStep = defineStep({
  name: 'raw',
  module: { runsCommand: true },
  summary: 'Runs a shell script every time.',
  args,
  freeForm: 'cmd',
  examples: [`- raw: uptime`],
  look: () => ({}),
  plan: (_observed, { cmd, executable }) =>
    runAlways(String(cmd), shellScript(reveal(cmd), executable), String(cmd), { strip_empty_ends: false }),
});

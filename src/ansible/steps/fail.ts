import { defineStep, refuse } from '../../engine/step.ts';
import { argumentsOf, text } from './arguments.ts';

const args = argumentsOf([], {
  msg: text('The error message. Default: failed as requested from task.'),
});

export const failStep = defineStep({
  name: 'fail',
  module: { checkMode: { decidesWhatFollows: true } },
  summary: 'Fails the host with a message.',
  args,
  freeForm: 'msg',
  examples: [`- fail: msg="this play is for servers only"\n  when: "'server' not in group_names"`],
  readsOnly: true,
  look: () => ({}),
  plan: (_observed, args) => ({
    ...refuse(
      args.msg ?? 'failed as requested from task',
      'The playbook stops here on purpose. See the `when` of this task.',
    ),
    // Playbooks may compare `msg` with Ansible's default text.
    details: { msg: args.msg ?? 'Failed as requested from task' },
  }),
});

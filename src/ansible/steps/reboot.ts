import { raw } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { change, defineStep } from '../../engine/step.ts';
import { anything, argumentsOf, text, whole } from './arguments.ts';
import { run } from './run-action.ts';

const args = argumentsOf([], {
  reboot_timeout: whole('Time limit for the reboot, in seconds. Default 600.', {
    minimum: 1,
    aliases: ['reboot_timeout_sec'],
  }),
  msg: text('The reason, as the plan shows it.'),
  pre_reboot_delay: whole('Seconds to wait before the reboot.', {
    minimum: 0,
    aliases: ['pre_reboot_delay_sec'],
  }),
  post_reboot_delay: whole('Seconds to wait after the reboot.', {
    minimum: 0,
    aliases: ['post_reboot_delay_sec'],
  }),
  test_command: text('A command that must succeed after the reboot.'),
  connect_timeout: anything('Ignored: see reboot_timeout.', { aliases: ['connect_timeout_sec'] }),
  boot_time_command: anything('Ignored: fleet compares the boot id of the kernel.'),
  search_paths: anything('Ignored: the init system reboots the host.'),
  reboot_command: anything('Ignored: the init system reboots the host.'),
});

export const rebootStep = defineStep({
  name: 'reboot',
  summary: 'Reboots the host and waits until it is reachable again.',
  args,
  examples: [`- reboot: reboot_timeout=300\n  when: cmdline.changed`],
  look: () => ({}),
  plan(_observed, args) {
    const { msg: because = 'a reboot is requested', test_command: test } = args;
    const deadlineMs = (args.reboot_timeout ?? 600) * 1000;
    const pause = (seconds = 0): readonly Action[] =>
      seconds === 0 ? [] : [{ kind: 'pause', durationMs: seconds * 1000 }];
    const reboot: Action = { kind: 'reboot', because, deadlineMs };
    const [first = reboot, ...rest] = [
      ...pause(args.pre_reboot_delay),
      reboot,
      ...pause(args.post_reboot_delay),
      ...(test === undefined ? [] : [{ ...run(`test with ${test}`, raw(test)), deadlineMs }]),
    ];
    return change(because, [first, ...rest], {
      imperative: true,
      touches: 'everything',
      result: () => ({ rebooted: true }),
    });
  },
});

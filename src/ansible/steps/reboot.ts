import { sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { change, defineStep } from '../../engine/step.ts';
import { anything, argumentsOf, ignored, text, whole } from './arguments.ts';
import { run } from './run-action.ts';
import { elapsedSeconds } from './waiting.ts';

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
  test_command: text(
    'A command that is repeated after the reboot until it succeeds, for at most reboot_timeout.',
  ),
  connect_timeout: ignored(anything('Ignored: see reboot_timeout.', { aliases: ['connect_timeout_sec'] })),
  boot_time_command: ignored(anything('Ignored: fleet compares the boot id of the kernel.')),
  search_paths: ignored(anything('Ignored: the init system reboots the host.')),
  reboot_command: ignored(anything('Ignored: the init system reboots the host.')),
});

export const rebootStep = defineStep({
  name: 'reboot',
  nodeEffect: 'reboot',
  summary: 'Reboots the host and waits until it is reachable again.',
  does: 'reboot',
  args,
  examples: [`- reboot: reboot_timeout=300\n  when: cmdline.changed`],
  look: () => ({}),
  plan(_observed, args) {
    const { msg: because = 'a reboot is requested', test_command: test } = args;
    const timeoutS = args.reboot_timeout ?? 600;
    const pause = (seconds = 0): readonly Action[] =>
      seconds === 0 ? [] : [{ kind: 'pause', durationMs: seconds * 1000 }];
    const reboot: Action = { kind: 'reboot', because, deadlineMs: timeoutS * 1000 };
    const [first = reboot, ...rest] = [
      ...pause(args.pre_reboot_delay),
      reboot,
      ...pause(args.post_reboot_delay),
      ...(test === undefined ? [] : [repeatedTest(test, timeoutS)]),
    ];
    return change(because, [first, ...rest], {
      imperative: true,
      touches: 'everything',
      result: (_answers, times) => ({ rebooted: true, elapsed: elapsedSeconds(times) }),
    });
  },
});

/** Time for the attempt that is running when the timeout is reached, so that the error has its output. */
const lastAttemptS = 30;

/** sshd is up before most services are. The time is taken from the uptime, because the clock may jump after a boot. */
function repeatedTest(command: string, timeoutS: number): Action {
  const script = sh`read -r now rest </proc/uptime; end=$((\${now%.*} + ${timeoutS}))
while :; do
  status=0; output=$(eval ${command} 2>&1 </dev/null) || status=$?
  read -r now rest </proc/uptime
  if [ "$status" = 0 ] || [ "\${now%.*}" -ge "$end" ]; then break; fi
  sleep 1
done
[ "$status" = 0 ] || { printf '%s\\n' "$output" >&2; exit "$status"; }`;
  return {
    ...run(`test with ${command}`, script, dangerSubject('reboot-test', command)),
    deadlineMs: (timeoutS + lastAttemptS) * 1000,
  };
}

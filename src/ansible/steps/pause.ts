import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { argumentsOf, flag, text } from './arguments.ts';
import { waits } from './waiting.ts';

const args = argumentsOf([], {
  seconds: text('Seconds to wait.'),
  minutes: text('Minutes to wait.'),
  prompt: text(
    'Shown during the pause. Needs seconds or minutes, because fleet does not prompt during a run. Use vars_prompt for input.',
  ),
  echo: flag('Ignored: fleet does not prompt during a run.'),
});

/** Ansible's `pause`, without interactive prompts. */
export const pauseStep = defineStep({
  name: 'pause',
  summary: 'Waits for some time. To wait for an event, use wait_for.',
  args,
  examples: [`- pause: seconds=5`],
  readsOnly: true,
  look: () => ({}),
  plan(_observed, args) {
    const seconds = Number(args.seconds ?? 0) + 60 * Number(args.minutes ?? 0);
    if (!Number.isFinite(seconds) || seconds < 0)
      return refuse('the pause duration is not a valid number', 'Write for instance seconds: 5.');
    if (seconds === 0 && args.prompt !== undefined) {
      return refuse(
        'pause cannot prompt for input during a run',
        'Use vars_prompt, --step, or pause: seconds=….',
      );
    }
    if (seconds === 0) return unchanged('the duration is 0');
    return waits(
      `waits ${seconds} s${args.prompt === undefined ? '' : `: ${args.prompt}`}`,
      [{ kind: 'pause', durationMs: seconds * 1000 }],
      { delta: seconds },
    );
  },
});

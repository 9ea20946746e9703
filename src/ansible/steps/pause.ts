import { Secret } from '../../core/secrets/secret.ts';
import { type Change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { argumentsOf, flag, text } from './arguments.ts';
import { waits } from './waiting.ts';

const args = argumentsOf([], {
  seconds: text('Seconds to wait.'),
  minutes: text('Minutes to wait.'),
  prompt: text(
    'Without seconds and minutes: the question whose answer becomes `user_input`. Otherwise it is only shown.',
  ),
  echo: flag('Whether the answer is visible while it is typed. A hidden answer is a secret. Default: true.'),
});

/** Whether a `pause` task with these arguments waits for input. It then runs once for all hosts, as in Ansible. */
export function pauseAsks({
  seconds,
  minutes,
}: {
  readonly seconds?: unknown;
  readonly minutes?: unknown;
}): boolean {
  return (seconds ?? minutes ?? undefined) === undefined;
}

export const pauseStep = defineStep({
  name: 'pause',
  summary: 'Waits for some time, or for input on the terminal. To wait for an event, use wait_for.',
  args,
  examples: [`- pause: seconds=5`, `- pause:\n    prompt: API token\n    echo: false\n  register: token`],
  readsOnly: true,
  look: () => ({}),
  plan(_observed, args) {
    if (pauseAsks(args)) return asks(args.prompt, args.echo ?? true);
    const seconds = Number(args.seconds ?? 0) + 60 * Number(args.minutes ?? 0);
    if (!Number.isFinite(seconds) || seconds < 0)
      return refuse('the pause duration is not a valid number', 'Write for instance seconds: 5.');
    if (seconds === 0) return unchanged('the duration is 0');
    return waits(
      `waits ${seconds} s${args.prompt === undefined ? '' : `: ${args.prompt}`}`,
      [{ kind: 'pause', durationMs: seconds * 1000 }],
      { delta: seconds },
    );
  },
});

function asks<Observed>(prompt: string | undefined, echo: boolean): Change<Observed> {
  const text = prompt?.replace(/[:\s]+$/, '') || 'Press Enter to continue, or Ctrl-C to stop';
  const waiting = waits<Observed>('waits for input', [
    { kind: 'pause', durationMs: 0, prompt: { text, isPrivate: !echo } },
  ]);
  return {
    ...waiting,
    result: (answers, times) => {
      const answer = answers[0]?.stdout ?? '';
      return {
        ...waiting.result?.(answers, times),
        echo,
        rc: 0,
        user_input: echo || answer === '' ? answer : new Secret(answer),
      };
    },
  };
}

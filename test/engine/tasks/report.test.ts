import { expect, onTestFinished, test, vi } from 'vitest';
import type { StampedEvent } from '../../../src/engine/event.ts';
import { applied, here, isIsolated, only, play } from '../run-here.ts';

/** Runs tasks on a clock that moves only while a task is acting, by the milliseconds that its name ends in. */
async function durationsOf(tasks: string) {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const onEvent = (event: StampedEvent): void => {
    if (event.kind === 'task-started') vi.advanceTimersByTime(Number(/\d*$/.exec(event.task)?.[0]));
  };
  const { events } = await applied(await here(), play(tasks), { onEvent });
  return only(events, 'task-finished').map(({ task, durationMs }) => `${task}: ${durationMs}`);
}

test.skipIf(!isIsolated)('a task in a batch has only its own duration', async () => {
  const unchanged = 'file: {path: "{{ playbook_dir }}", state: directory}';
  expect(
    await durationsOf(`
- {name: takes 10, shell: "true"}
- {name: unchanged, ${unchanged}}
- {name: takes 2000, shell: "true"}
- {name: skipped, shell: "true", when: false}
- {name: takes 30, pause: {seconds: 0.001}}
- {name: takes 400, shell: "true"}
- {name: registered, ${unchanged}, register: result}
- {name: takes 50, shell: "true"}
- {name: invalid, shell: "{{ missing }}", ignore_errors: true}`),
  ).toEqual([
    'takes 10: 10',
    'unchanged: 0',
    'takes 2000: 2000',
    'skipped: 0',
    'takes 30: 30',
    'takes 400: 400',
    'registered: 0',
    'takes 50: 50',
    'invalid: 0',
  ]);
});

test.skipIf(!isIsolated)('the duration of a task with until covers all its attempts', async () => {
  expect(
    await durationsOf(`
- {name: takes 700, shell: "true"}
- {name: each 100, shell: "true", register: result, until: result.attempts == 3, retries: 3, delay: 0}`),
  ).toEqual(['takes 700: 700', 'each 100: 300']);
});

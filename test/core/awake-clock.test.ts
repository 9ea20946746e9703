import { afterEach, expect, test, vi } from 'vitest';
import { awakeMs } from '../../src/core/awake-clock.ts';
import { startDeadline } from '../../src/core/deadline.ts';
import { passTime } from './pass-time.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

test('counts the time in which the process is awake, and no jump of the clock', () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const start = awakeMs();
  for (const jumpMs of [3_600_000, -7_200_000]) {
    passTime(30);
    vi.setSystemTime(Date.now() + jumpMs);
    awakeMs();
  }
  expect(awakeMs() - start).toBe(60_000);
});

test('a deadline that passed while the process was stopped starts again', () => {
  vi.useFakeTimers();
  const onMissed = vi.fn();
  startDeadline(30_000, onMissed);
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 100_000);
  vi.advanceTimersByTime(59_000);
  expect(onMissed).not.toHaveBeenCalled();
  vi.advanceTimersByTime(2_000);
  expect(onMissed).toHaveBeenCalledOnce();
});

import { setTimeout as pause } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { startDeadline } from '../../src/core/deadline.ts';

test('a deadline beyond the range of a timer is not missed at once', async () => {
  const missed = vi.fn();
  const cancel = startDeadline(2 ** 40, missed);
  await new Promise<void>((resolve) => startDeadline(5, resolve));
  await pause(0);
  cancel();
  expect(missed).not.toHaveBeenCalled();
});

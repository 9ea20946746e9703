import { vi } from 'vitest';
import { awakeMs } from '../../src/core/awake-clock.ts';

/** Advances a fake `Date` in steps, as for a process that is awake. One jump would count as a suspension. */
export function passTime(seconds: number): void {
  for (let passed = 0; passed < seconds; passed += 1) {
    vi.setSystemTime(Date.now() + 1000);
    awakeMs();
  }
}

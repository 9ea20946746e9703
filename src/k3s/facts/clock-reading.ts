import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import type { ClockReading } from '../rules/agreed-time.ts';

/**
 * The host's clock offset from the control node. A round trip to a slow host can take half a minute, so the query includes its
 * send time. Source: `date`.
 */
export const clockReading: Fact<ClockReading> = {
  key: 'host:clock-reading',
  get sh() {
    return sh`echo ${Date.now()}; date +%s`;
  },
  parse: ({ stdout, stderr }) => {
    const [, sentMs, clockS] = /^(\d+)\n(\d+)$/m.exec(stdout) ?? [];
    if (sentMs === undefined || clockS === undefined)
      throw new Error(`date did not print the time: ${JSON.stringify(stdout + stderr)}`);
    // `date` prints whole seconds.
    return { fromS: Number(clockS) - Date.now() / 1000, toS: Number(clockS) + 1 - Number(sentMs) / 1000 };
  },
  volatile: true,
};

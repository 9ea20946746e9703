import { expect, it } from 'vitest';
import { startStateIn } from '../../../src/k3s/facts/start.ts';
import { failureReason, startFailure } from '../../../src/k3s/node/start-failure.ts';

it.each(['file is not a database', 'database disk image is malformed'])(
  'a k3s that repeats "%s" is not waited for, and a restore is advised',
  (reason) => {
    const line = `Said=time="2026-01-01T00:00:00Z" level=error msg="Failed to ping database connection: ${reason}"\n`;
    const state = startStateIn(`ActiveState=activating\nNRestarts=0\n${line.repeat(5)}`);
    const failure = startFailure(state, state);
    expect(failure && failureReason(failure)).toMatch(/SQLite database is damaged.*fleet snapshot restore/);
  },
);

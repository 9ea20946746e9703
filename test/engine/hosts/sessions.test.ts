import { describe, expect, it, vi } from 'vitest';
import { FleetError } from '../../../src/core/errors.ts';
import { type OpenConnection, Sessions } from '../../../src/engine/hosts/sessions.ts';
import type { Connection } from '../../../src/ssh/connection.ts';

describe('connecting to a host', () => {
  const ends: (() => void)[] = [];
  /** Counts the attempts on a host that is down or up. */
  function dialled(host: { isUp: boolean; readonly error?: Error }) {
    const attempts = { count: 0 };
    const open: OpenConnection = {
      connect: async () => {
        attempts.count += 1;
        if (!host.isUp) throw host.error ?? new Error('away');
        const closed = new Promise<undefined>((resolve) => ends.push(() => resolve(undefined)));
        return { closed, close: async () => {} } as unknown as Connection;
      },
      becomeOf: () => undefined,
    };
    return { attempts, sessions: new Sessions(open, () => {}) };
  }

  it('is not tried again for each question if the host is down', async () => {
    const { attempts, sessions } = dialled({ isUp: false });
    for (const user of [undefined, { enabled: true }]) {
      await expect(sessions.of('a', user).connect()).rejects.toThrow('away');
    }
    expect(attempts.count).toBe(1);
  });

  it.each<[string, (sessions: Sessions) => void]>([
    ['a wait', (sessions) => sessions.of('a', undefined).tryAgain()],
    ['the next look at all hosts', (sessions) => sessions.forgetAll()],
  ])('is tried again by %s', async (_who, again) => {
    const host = { isUp: false };
    const { sessions } = dialled(host);
    await expect(sessions.connect('a')).rejects.toThrow('away');
    host.isUp = true;
    again(sessions);
    await expect(sessions.connect('a')).resolves.toBeDefined();
  });

  it('is not tried again for some seconds after a refused login, whoever asks', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    try {
      const host = { isUp: false, error: new FleetError({ code: 'AUTH_FAILED', message: 'refused' }) };
      const { attempts, sessions } = dialled(host);
      const session = sessions.of('a', undefined);
      for (let second = 0; second < 12; second += 1) {
        session.tryAgain();
        await expect(session.connect()).rejects.toThrow('refused');
        vi.setSystemTime(Date.now() + 1000);
      }
      expect(attempts.count).toBe(2);
    } finally {
      vi.useRealTimers();
    }
  });

  it('is tried again if a host that was connected has gone away, as in a reboot', async () => {
    const host = { isUp: true };
    const { attempts, sessions } = dialled(host);
    await sessions.connect('a');
    for (const end of ends) end();
    await new Promise(setImmediate);
    host.isUp = false;
    await expect(sessions.connect('a')).rejects.toThrow('away');
    await expect(sessions.connect('a')).rejects.toThrow('away');
    expect(attempts.count).toBe(3);
  });
});

import { afterEach, describe, expect, it, vi } from 'vitest';
import { Budget } from '../../../src/ansible/jinja/budget.ts';
import { matchAll } from '../../../src/ansible/jinja/regex.ts';
import { sh } from '../../../src/core/shell.ts';
import { checkTimeoutFactor, scaled } from '../../../src/core/timeout-factor.ts';
import { waitUntil } from '../../../src/engine/action.ts';
import { commandFailed } from '../../../src/engine/actions/action-text.ts';
import { waitUntilHolds } from '../../../src/engine/facts/wait.ts';
import type { ChannelOpener } from '../../../src/ssh/channel.ts';
import { connectionLost } from '../../../src/ssh/errors.ts';
import { runScript } from '../../../src/ssh/run-script.ts';
import { resolveTarget } from '../../../src/ssh/target.ts';
import { passTime } from '../../core/pass-time.ts';
import { answering, fact } from '../answering-host.ts';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
});

const advice = expect.stringContaining('FLEET_TIMEOUT_FACTOR');

describe('FLEET_TIMEOUT_FACTOR', () => {
  it('multiplies the deadline of a command, whose error names it', async () => {
    vi.stubEnv('FLEET_TIMEOUT_FACTOR', '10');
    vi.useFakeTimers();
    const opener: ChannelOpener = { host: 'pi', loginUser: 'pi', open: () => new Promise(() => {}) };
    const failed = vi.fn();
    runScript(opener, sh`true`, { deadlineMs: 30_000 }).catch(failed);
    await vi.advanceTimersByTimeAsync(299_000);
    expect(failed).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1001);
    expect(failed.mock.lastCall?.[0]).toMatchObject({
      code: 'COMMAND_TIMED_OUT',
      message: expect.stringContaining('within 300 s'),
      fix: advice,
    });
  });

  it.each([
    ['WAIT_TIMED_OUT', undefined],
    ['CHART_FAILED', (message: string) => ({ code: 'CHART_FAILED' as const, message })],
  ])('multiplies the deadline of a wait, whose error %s names it', async (code, fault) => {
    vi.stubEnv('FLEET_TIMEOUT_FACTOR', '10');
    vi.useFakeTimers({ toFake: ['Date'] });
    const host = answering({ state: ['starting'] });
    const holds = (state: string): string => {
      passTime(60);
      return state;
    };
    const wait = waitUntil({
      what: 'k3s',
      fact: fact<string>('state'),
      holds,
      deadlineMs: 60_000,
      everyMs: 1,
      fault,
    });
    await expect(
      waitUntilHolds(wait, host.session, new AbortController().signal, () => {}),
    ).rejects.toMatchObject({ code, fix: advice });
    expect(host.asked).toHaveLength(10);
  });

  it('multiplies the deadlines of a connection, also those of the inventory', async () => {
    vi.stubEnv('FLEET_TIMEOUT_FACTOR', '3');
    const settings = { name: 'pi', ansible_ssh_args: '-F none', ansible_ssh_timeout: 7 };
    expect(await resolveTarget(settings, { dialTimeoutMs: 2000 })).toMatchObject({
      connectTimeoutMs: 21_000,
      dialTimeoutMs: 6000,
      keepaliveCountMax: 12,
    });
  });

  it.each([
    ['Unable to connect to the server: net/http: request canceled (Client.Timeout exceeded)', true],
    ['error: timed out waiting for the condition', true],
    ['context deadline exceeded', true],
    ['error: unknown flag: --timeout', false],
  ])('is named for a command that says "%s": %s', (stderr, isNamed) => {
    const action = { kind: 'run', what: 'kubectl', script: sh`kubectl` } as const;
    const { fix } = commandFailed(action, { code: 1, stdout: '', stderr });
    expect(fix?.includes('FLEET_TIMEOUT_FACTOR')).toBe(isNamed);
  });

  it('is named when keepalives go unanswered, and not for other lost connections', () => {
    expect(connectionLost('pi', new Error('Keepalive timeout')).fix).toEqual(advice);
    expect(connectionLost('pi', new Error('read ECONNRESET')).fix).not.toEqual(advice);
  });

  it('is named when a template or a regular expression takes too long', () => {
    expect(() => new Budget(-1).spend(1_000_000)).toThrow('FLEET_TIMEOUT_FACTOR');
    expect(() => matchAll(/(a+)+$/g, `${'a'.repeat(60)}!`)).toThrow('FLEET_TIMEOUT_FACTOR');
  });

  it('never yields a delay at which a timer fires at once', () => {
    vi.stubEnv('FLEET_TIMEOUT_FACTOR', '100');
    expect(scaled(36 * 600_000)).toBe(2 ** 31 - 1);
  });

  it.each(['0', '-2', '1.5', '5x', ' 5', '101', 'true'])('cannot be "%s"', (text) => {
    expect(() => checkTimeoutFactor(text)).toThrow(`from 1 to 100, not "${text}"`);
  });
});

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { FleetError } from '../../../src/core/errors.ts';
import { raw } from '../../../src/core/shell.ts';
import { type Delay, waitUntil } from '../../../src/engine/action.ts';
import { storeWaitResult, waitUntilHolds } from '../../../src/engine/facts/wait.ts';
import { afterWave } from '../../../src/engine/rolling/after-wave.ts';
import { BetweenWaves } from '../../../src/engine/rolling/between-waves.ts';
import type { RunContext } from '../../../src/engine/tasks/run-context.ts';
import type { RolloutWave } from '../../../src/engine/waves.ts';
import { passTime } from '../../core/pass-time.ts';
import { answering, fact } from '../answering-host.ts';

const state = fact<string>('state');
const mayHold = fact<boolean>('may-hold');
const isReady = {
  what: 'it',
  fact: state,
  holds: (now: string) => now === 'ready' || now,
  deadlineMs: 60_000,
};

async function waited(host: ReturnType<typeof answering>, more: object = {}): Promise<readonly string[]> {
  const reasons: string[] = [];
  const { signal } = new AbortController();
  const wait = waitUntil({ ...isReady, everyMs: 1, ...more });
  const known = await waitUntilHolds(
    wait,
    host.session,
    signal,
    (why) => reasons.push(why),
    {
      run: (script) =>
        host.session
          .batch([{ script }], { deadlineMs: 1000 })
          .then(() => ({ stdout: '', stderr: '', code: 0 })),
    },
    async () => undefined,
  );
  storeWaitResult(wait, known, host.session);
  return reasons;
}

describe('a wait', () => {
  it('asks until its condition holds, and reports each reason once', async () => {
    const host = answering({ state: ['off', 'off', 'starting', 'ready'] });
    expect(await waited(host)).toEqual(['off', 'starting']);
    expect(host.asked).toHaveLength(4);
  });

  it('starts its deadline again with each stage, and passes at the deadline only if it is optional', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const slow = (more: object) => {
      const holds = (now: string) => {
        passTime(40);
        return isReady.holds(now);
      };
      return waited(answering({ state: ['one', 'two', 'three', 'ready'] }), { holds, ...more });
    };
    let stage = 0;
    expect(await slow({ progress: () => ++stage })).toEqual(['one', 'two', 'three']);
    await expect(slow({ progress: () => 1 })).rejects.toMatchObject({ code: 'WAIT_TIMED_OUT' });
    expect(await slow({ isOptional: true })).toEqual(['one']);
  });

  it('shows the reason of a delay, and pauses its deadline unless the delay has stalled', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const delayed = (...delays: (Delay | undefined)[]) => {
      const delay = {
        current: undefined as Delay | undefined,
        update: async () => {
          passTime(40);
          delay.current = delays.shift();
        },
      };
      return waited(answering({ state: ['one', 'two', 'three', 'ready'] }), { delay });
    };
    const importing = { reason: 'importing', isStalled: false };
    expect(await delayed(undefined, importing, importing)).toEqual(['one', 'importing']);
    await expect(delayed(undefined, importing, undefined)).rejects.toThrow(/for it: three/);
    await expect(delayed(undefined, { reason: 'stuck', isStalled: true })).rejects.toThrow(/for it: stuck/);
  });

  it('spares a costly question until a cheap one says that the condition may hold', async () => {
    const host = answering({ 'may-hold': [false, false, true], state: ['starting', 'ready'] });
    expect(await waited(host, { glance: mayHold })).toEqual(['starting']);
    expect(host.asked).toEqual(['may-hold', 'may-hold', 'may-hold', 'state', 'may-hold', 'state']);
  });

  it('pauses between its questions, except after the first one that the cheap question has announced', async () => {
    const host = answering({ 'may-hold': [true], state: ['starting', 'starting', 'ready'] });
    const stop = new AbortController();
    const wait = waitUntil({ ...isReady, glance: mayHold });
    // Only a pause lets this happen.
    setImmediate(() => stop.abort());
    await expect(waitUntilHolds(wait, host.session, stop.signal, () => {})).rejects.toMatchObject({
      code: 'INTERRUPTED',
    });
    expect(host.asked).toEqual(['may-hold', 'state', 'may-hold', 'state']);
  });

  it('asks after some seconds in any case, because the cheap question may never say so', async () => {
    const host = answering({ 'may-hold': [false], state: ['ready'] });
    await waited(host, { glance: mayHold });
    expect(host.asked.filter((key) => key === 'state')).toHaveLength(1);
  });

  it('has tried again what does not end by itself, and tells its own error', async () => {
    const host = answering({ state: ['failed', 'failed', 'starting', 'ready'] });
    const scripts: string[] = [];
    host.session.batch = async (items) => {
      scripts.push(...items.map(({ script }) => script.text));
      return [];
    };
    const retry = (now: string) => (now === 'failed' ? raw('again') : undefined);
    await waited(host, { retry });
    expect(scripts).toEqual(['again', 'again']);
    const fault = (message: string) => ({ code: 'OWN', message, fix: 'do this' });
    const hopeless = (now: string) => `it is ${now}`;
    await expect(waited(answering({ state: ['off'] }), { hopeless, fault })).rejects.toMatchObject({
      ...fault('it is off'),
      host: 'a',
    });
  });

  describe('for a host that is out of reach', () => {
    const lost = new FleetError({ code: 'CONNECT_TIMED_OUT', message: 'no login', host: 'a' });

    /** Each answer takes 50 s. */
    function slow(state: readonly unknown[]): ReturnType<typeof answering> {
      const host = answering({ state });
      vi.useFakeTimers({ toFake: ['Date'] });
      onTestFinished(() => void vi.useRealTimers());
      const { ask } = host.session;
      host.session.ask = async (facts) => {
        passTime(50);
        const [[key, known] = []] = await ask(facts);
        const value = known !== undefined && 'value' in known ? known.value : undefined;
        return new Map([[String(key), value instanceof FleetError ? { error: value } : { value }]]);
      };
      return host;
    }
    const long = { deadlineMs: 3_600_000 };

    it('ends after two minutes, with the reason', async () => {
      await expect(waited(slow(['off', lost]), long)).rejects.toMatchObject({
        code: 'CONNECT_TIMED_OUT',
        message: 'the host has been unreachable for 150 s, during the wait for it: no login',
      });
    });

    it('goes on if the host comes back, and while it answers slowly', async () => {
      const host = slow(['off', lost, lost, 'off', lost, lost, 'off', 'off', 'off', 'off', 'ready']);
      expect((await waited(host, long)).length).toBeGreaterThan(0);
    });

    it('goes on until the deadline if the host itself is waited for', async () => {
      const host = slow([lost, lost, lost, lost, lost, 'ready']);
      expect(await waited(host, { ...long, awaitsHost: true })).toEqual(['no login']);
    });
  });

  it('keeps what its last answer tells of another question', async () => {
    const host = answering({ state: ['starting', 'ready'] });
    const other = fact<number>('letters');
    await waited(host, { tells: { fact: other, from: (now: string) => now.length } });
    expect(host.facts.get('letters')).toEqual({ value: 5 });
  });
});

describe('a gate after a wave', () => {
  const passed = async (host: ReturnType<typeof answering>): Promise<void> => {
    const gate = { host: 'a', askedOn: 'a', wait: waitUntil(isReady) };
    const wave = {
      kind: 'restart',
      hosts: ['a'],
      because: '',
      awaits: [],
      disruption: '',
      gates: () => [gate],
    };
    const context = {
      sessionOf: () => host.session,
      stateOf: () => ({}),
      signal: new AbortController().signal,
      emit: () => {},
    };
    await afterWave(
      context as unknown as RunContext,
      wave as RolloutWave,
      new BetweenWaves(context as unknown as RunContext, [], new Set()),
    );
  };

  it('asks nothing if the answer is known, and nothing was done on any host since', async () => {
    const host = answering({ state: ['ready'] });
    host.facts.set(fact('state'), { value: 'ready' });
    await passed(host);
    expect(host.asked).toEqual([]);
    host.clock.acted(['b']);
    await passed(host);
    expect(host.asked).toEqual(['state']);
  });

  it('asks again if the known answer was another', async () => {
    const host = answering({ state: ['ready'] });
    host.facts.set(fact('state'), { value: 'starting' });
    await passed(host);
    expect(host.asked).toEqual(['state']);
  });
});

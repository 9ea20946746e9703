import { raw } from '../../src/core/shell.ts';
import type { Fact } from '../../src/engine/fact.ts';
import { ActionClock } from '../../src/engine/hosts/action-clock.ts';
import { FactStore } from '../../src/engine/hosts/fact-store.ts';
import type { HostSession } from '../../src/engine/hosts/host-session.ts';

/** A question that only an `answering` host can answer. */
export const fact = <Value>(key: string): Fact<Value> => ({
  key,
  sh: raw(key),
  parse: () => {
    throw new Error('the session answers itself');
  },
  volatile: true,
});

/** A host that gives these answers in order, each last one for ever, and notes what it is asked. */
export function answering(answers: Readonly<Record<string, readonly unknown[]>>) {
  const asked: string[] = [];
  const clock = new ActionClock();
  const facts = new FactStore(clock, 'a');
  const session = {
    host: 'a',
    facts,
    tryAgain: () => {},
    ask: async ([{ key }]: readonly [Fact<unknown>]) => {
      const given = answers[key] ?? [];
      const value = given[Math.min(asked.filter((one) => one === key).length, given.length - 1)];
      asked.push(key);
      return new Map([[key, { value }]]);
    },
  } as unknown as HostSession;
  return { asked, clock, facts, session };
}

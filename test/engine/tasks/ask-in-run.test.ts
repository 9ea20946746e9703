import { expect, it } from 'vitest';
import { askInRun } from '../../../src/engine/tasks/ask-in-run.ts';
import type { RunContext } from '../../../src/engine/tasks/run-context.ts';
import { answering, fact } from '../answering-host.ts';

it('hosts outside of the run, and failed ones, are not queried', async () => {
  const { session, asked } = answering({ state: ['on'] });
  const states: Readonly<Record<string, object>> = { healthy: {}, failed: { failed: new Error('down') } };
  const context = { knownStateOf: (host: string) => states[host], sessionOf: () => session };
  const ask = askInRun(context as unknown as RunContext, undefined);
  const results = await Promise.all(
    ['healthy', 'failed', 'excluded'].map((host) => ask(host, fact('state'))),
  );
  expect(results).toEqual(['on', undefined, undefined]);
  expect(asked).toHaveLength(1);
});

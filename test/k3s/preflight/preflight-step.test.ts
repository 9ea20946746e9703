import { expect, it, vi } from 'vitest';
import { k3sPreflightStep } from '../../../src/k3s/preflight/preflight-step.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { nodesOf } from '../rules/inventory-of.ts';

it.each([
  ['once', {}, 1],
  ['once more after retests', { 'retest apiPort': new Map(), 'retest reached': new Map() }, 2],
])('reads the results of each node %s, however many nodes ask', async (_how, retests, times) => {
  const hostNamed = await nodesOf({ agents: ['a1'] });
  const facts = new Map();
  const read = vi.spyOn(facts, 'get');
  const observed = { facts, release: mustParseVersion('v1.34.1+k3s1'), serverReports: new Map() };
  for (const host of ['s1', 'a1'].map(hostNamed)) {
    k3sPreflightStep.followUp?.(observed, {}, host);
    k3sPreflightStep.plan({ ...observed, ...retests }, {}, host);
  }
  expect(read.mock.calls.filter(([name]) => name === 's1')).toHaveLength(times);
});

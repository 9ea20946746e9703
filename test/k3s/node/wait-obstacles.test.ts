import { afterEach, expect, it, vi } from 'vitest';
import { scaled } from '../../../src/core/timeout-factor.ts';
import { startStateIn } from '../../../src/k3s/facts/start.ts';
import { nodeWait } from '../../../src/k3s/node/readiness.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { passTime } from '../../core/pass-time.ts';
import { nodesOf } from '../rules/inventory-of.ts';

afterEach(() => void vi.useRealTimers());

const unauthorized = 'Unauthorized';
const invalid = 'x509: certificate has expired or is not yet valid: current time 2030-01-01T00:00:00Z';

it.each([
  ['active', unauthorized, 'a certificate is rejected'],
  ['active', `${invalid} is after 2029-01-01T00:00:00Z`, 'a certificate is rejected'],
  ['active', `${invalid} is before 2031-01-01T00:00:00Z`, undefined],
  ['active', 'connection refused', undefined],
  ['activating', unauthorized, undefined],
  ['inactive\nJob=', 'connection refused', 'nothing is starting it'],
  ['inactive\nJob=71', 'connection refused', undefined],
  ['inactive', 'connection refused', undefined],
])('the wait for a node that is %j with "%s" ends: %s', async (state, unavailable, reason) => {
  const wait = nodeWait(k3sNode((await nodesOf({}))('s1')), 's1');
  const blocked = { process: startStateIn(`ActiveState=${state}\n`), value: { unavailable } };
  const free = { process: startStateIn('ActiveState=active\n'), value: { nodes: [] } };
  vi.useFakeTimers({ toFake: ['Date'] });
  const verdicts = [blocked, free, blocked, blocked].map((now) => {
    passTime(scaled(10));
    return wait.hopeless?.(now, blocked);
  });
  expect(verdicts).toEqual([undefined, undefined, undefined, reason && expect.stringContaining(reason)]);
});

import { expect, test } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import type { Wait } from '../../../src/engine/action.ts';
import { k3sNode } from '../../../src/k3s/node/node.ts';
import { hasLeader, withLease } from '../../../src/k3s/workloads/controller-manager.ts';
import { drainActions } from '../../../src/k3s/workloads/drain.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { serverNode } from '../rules/seen-of.ts';

const fact = withLease({ key: 'rest', sh: sh`:`, parse: ({ stdout }) => ({ stdout }) }, '/data');

function reading(seconds?: readonly [acquired: string, renewed: string]) {
  const [acquireTime, renewTime] = seconds?.map((second) => `2027-01-04T23:09:${second}.639723Z`) ?? [];
  const json = seconds === undefined ? '' : JSON.stringify({ spec: { acquireTime, renewTime } });
  return fact.parse({ stdout: `lease ${json}\nrest\n`, stderr: '', code: 0 } as never);
}

test.each([
  ['a leader that renews its Lease', ['00', '12'], 2, true],
  ['a leader that has stopped', ['00', '10'], 10, false],
  ['a new leader whose controllers are starting', ['27', '29'], 20, false],
  ['that leader soon after', ['27', '31'], 22, true],
  ['an API that does not answer', undefined, 5, false],
  ['a Lease that nobody uses any more', ['00', '10'], 600, true],
] as const)('%s', (_what, seconds, elapsedS, expected) => {
  expect(hasLeader(reading(['00', '10']).lease, { reading: reading(seconds), elapsedS })).toBe(expected);
});

test('without leader election nothing is awaited, and the other fact gets only its own output', () => {
  expect(reading()).toEqual({ stdout: 'rest\n', lease: undefined });
  expect(hasLeader(undefined, { reading: reading(), elapsedS: 0 })).toBe(true);
});

test('a drain begins only after a renewal', async () => {
  const view = k3sNode((await nodesOf())('s1'));
  const [wait] = drainActions(view, serverNode('s1'), { purpose: 'reboot', server: undefined });
  const poll = (renewed: string) =>
    (wait as Wait).holds({ unavailable: 'no workloads', lease: reading(['00', renewed]).lease });
  expect([poll('10'), poll('10')]).toEqual(Array(2).fill(expect.stringContaining('Lease')));
  expect(String(poll('12'))).not.toContain('Lease');
  expect(String(poll('10'))).not.toContain('Lease');
});

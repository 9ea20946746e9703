import { expect, test } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import { hasLeader, withLease } from '../../../src/k3s/workloads/controller-manager.ts';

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

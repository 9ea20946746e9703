import { expect, test } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import { hasLeader, withLease } from '../../../src/k3s/drain/controller-manager.ts';
import { drainActions } from '../../../src/k3s/drain/drain.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { serverNode } from '../rules/seen-of.ts';
import { stateOf } from '../workloads/objects.ts';

const fact = withLease<object>({
  key: 'rest',
  read: async () => ({ rest: true }),
  unavailable: ({ message }) => ({ unavailable: message }),
  volatile: true,
});
const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';

function reading(seconds?: readonly [acquired: string, renewed: string]) {
  const [acquireTime, renewTime] = seconds?.map((second) => `2027-01-04T23:09:${second}.639723Z`) ?? [];
  return readFrom({ [leases]: seconds === undefined ? [] : [{ spec: { acquireTime, renewTime } }] }, fact);
}

test.each([
  ['a leader that renews its Lease', ['00', '12'], 2, true],
  ['a leader that has stopped', ['00', '10'], 10, false],
  ['a new leader whose controllers are starting', ['27', '29'], 20, false],
  ['that leader soon after', ['27', '31'], 22, true],
  ['an API that does not answer', undefined, 5, false],
  ['a Lease that nobody uses any more', ['00', '10'], 600, true],
] as const)('%s', async (_what, seconds, elapsedS, expected) => {
  expect(hasLeader((await reading(['00', '10'])).lease, { reading: await reading(seconds), elapsedS })).toBe(
    expected,
  );
});

test('without leader election nothing is awaited', async () => {
  expect(await reading()).toEqual({ rest: true, lease: undefined });
  expect(hasLeader(undefined, { reading: await reading(), elapsedS: 0 })).toBe(true);
});

test('a Lease that cannot be read is not a cluster without leader election', async () => {
  expect(await readFrom({ [leases]: new ApiFailure('refused') }, fact)).toEqual({ unavailable: 'refused' });
});

test('a drain begins only after a renewal', async () => {
  const view = k3sNode((await nodesOf())('s1'));
  const [wait] = drainActions(view, serverNode('s1'), { purpose: 'reboot', server: undefined });
  const poll = async (renewed: string) =>
    (wait as Wait).holds({ ...stateOf([]), lease: (await reading(['00', renewed])).lease });
  expect((wait as Wait).holds({ unavailable: 'refused' })).toContain('refused');
  expect([await poll('10'), await poll('10')]).toEqual(Array(2).fill(expect.stringContaining('Lease')));
  expect(String(await poll('12'))).not.toContain('Lease');
  expect(String(await poll('10'))).not.toContain('Lease');
});

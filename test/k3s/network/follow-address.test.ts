import { afterEach, expect, it, vi } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import { followAddress } from '../../../src/k3s/network/follow-address.ts';
import { passTime } from '../../core/pass-time.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { nodesOf } from '../rules/inventory-of.ts';

afterEach(() => void vi.useRealTimers());

const hostName = { type: 'Hostname', address: 's1' };

/** The wait on a host that has moved to 10.0.0.22, and its readings of a Node. */
async function moved() {
  const [wait] = followAddress((await nodesOf({}))('s1'), 's1') as [Wait];
  const reading = (address: string, announced: string | undefined) => {
    const node = {
      metadata: { name: 's1', resourceVersion: '7', annotations: { 'k3s.io/internal-ip': announced } },
      status: { addresses: [{ type: 'InternalIP', address }, hostName] },
    };
    return readFrom({ '/api/v1/nodes': [node] }, wait.fact, () => ({
      stdout: '2: eth0    inet 10.0.0.22/24 scope global eth0\n',
    }));
  };
  return { wait, reading };
}

it.each([
  ['has the address', '10.0.0.22', '10.0.0.22', true],
  ['belongs to another cloud controller', '10.0.0.2', undefined, true],
  ['has not announced the address yet', '10.0.0.2', '10.0.0.2', 'it has a former one'],
])('a Node that %s is left alone', async (_case, address, announced, verdict) => {
  const { wait, reading } = await moved();
  const now = await reading(address, announced);
  expect(wait.holds(now)).toBe(verdict);
  if (verdict !== true) expect(wait.retry?.(now)).toBeUndefined();
});

it('the announced address is copied, and k3s must outlive that', async () => {
  const { wait, reading } = await moved();
  const addresses = [{ type: 'InternalIP', address: '10.0.0.22' }, hostName];
  expect(wait.retry?.(await reading('10.0.0.2', '10.0.0.22'))).toMatchObject([
    { path: '/api/v1/nodes/s1/status', body: { metadata: { resourceVersion: '7' }, status: { addresses } } },
  ]);
  const after = await reading('10.0.0.22', '10.0.0.22');
  vi.useFakeTimers({ toFake: ['Date'] });
  wait.written?.([]);
  expect(wait.holds(after)).toBe('k3s may still exit');
  passTime(3);
  expect(wait.holds(after)).toBe(true);
});

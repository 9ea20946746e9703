import { expect, it } from 'vitest';
import { inState, type ServerData } from '../../../src/k3s/facts/server-data.ts';
import { readyServer, type ServerState } from '../../../src/k3s/snapshots/server-states.ts';
import { k3sSnapshotStep } from '../../../src/k3s/snapshots/snapshot.ts';
import { identitiesOf } from '../rules/identities-of.ts';
import { type AnyPlan, nodesOf } from '../rules/inventory-of.ts';
import { member, noData, uninitialized } from '../rules/seen-of.ts';

const unmounted = { state: 'unmounted', hasCredentials: false } as const;
const lost: readonly ServerData[] = [
  inState(member, { state: 'removed' }),
  inState(member, { state: 'missing', hasCredentials: false }),
  inState(member, { state: 'missing', hasCredentials: true }),
  inState(member, { state: 'damaged', unusedFiles: 'sqlite', hasCredentials: true }),
  inState(member, { ...unmounted, unusedFiles: undefined, hasOldCopy: false }),
  inState(member, { ...unmounted, unusedFiles: 'sqlite', hasOldCopy: true }),
];

async function saving(data: ServerData): Promise<AnyPlan> {
  const observed = {
    hostName: { inUse: 's1' },
    data,
    binary: {},
    api: true,
    identities: identitiesOf(['s1']),
  };
  return k3sSnapshotStep.plan(observed as never, {}, (await nodesOf())('s1')) as AnyPlan;
}

it.each(lost)('a snapshot of a $state database is refused with that reason', async (data) => {
  expect(await saving(data)).toMatchObject({
    verdict: 'refuse',
    because: `s1 has no usable database (${data.state})`,
  });
});

it('an etcd that still runs is saved although its files are damaged', async () => {
  expect((await saving({ ...uninitialized, running: true })).verdict).toBe('change');
});

it.each([...lost.map((data) => ({ data, code: 'NO_SERVER_ANSWERS' })), { data: noData, code: 'NO_CLUSTER' }])(
  'without an API, a server that is $data.state gives $code',
  ({ data, code }) => {
    const server = { host: { name: 's1' }, data, api: 'refused' } as ServerState;
    expect(() => readyServer([server])).toThrow(expect.objectContaining({ code }));
  },
);

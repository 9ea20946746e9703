import { expect, it } from 'vitest';
import type { K3sNodes } from '../../../src/k3s/facts/nodes.ts';
import { serverData } from '../../../src/k3s/facts/server-data.ts';
import { k3sRemovedMemberStep } from '../../../src/k3s/node/removed-member.ts';
import { directories } from '../rules/identities-of.ts';
import { actionsIn, decided, nodesOf, settled } from '../rules/inventory-of.ts';
import { dataOn, member, running, serverNode, stopped, uninitialized } from '../rules/seen-of.ts';

const servers = ['s1', 's2', 's3'];
const hostName = { inUse: 's1', onDisk: 's1' };
const told = (...names: string[]) => ({ nodes: names.map((name) => serverNode(name)) });
const seen = {
  service: stopped,
  data: { ...member, running: false },
  hostName,
  nodes: new Map<string, K3sNodes>([
    ['s1', { unavailable: 'refused' }],
    ['s2', told('s2', 's3')],
  ]),
};

it('a stopped server whose Node was deleted hears of it from the other members, and joins again', async () => {
  const host = (await nodesOf({ servers }))('s1');
  const plan = decided(k3sRemovedMemberStep, seen, host);
  expect(actionsIn(plan)).toEqual([
    'start k3s',
    'wait up to 360 s for k3s to start, or to hear that its etcd member was removed',
  ]);
  expect(settled(k3sRemovedMemberStep, seen, host).verdict).toBe('unchanged');
  // What the next step will see: the tombstone.
  const left = serverData(directories).parse({
    stdout: 'found db/etcd/tombstone\nservice running\n',
    stderr: '',
    code: 0,
  });
  expect(plan).toMatchObject({ after: { data: { state: left.state } } });
});

it('one that has started at boot is only waited for', async () => {
  const host = (await nodesOf({ servers }))('s1');
  const plan = decided(k3sRemovedMemberStep, { ...seen, service: { ...running, state: 'activating' } }, host);
  expect(actionsIn(plan)).toEqual([
    'wait up to 360 s for k3s to start, or to hear that its etcd member was removed',
  ]);
});

it('one that runs without an API is restarted, so that it hears of it', async () => {
  const host = (await nodesOf({ servers }))('s1');
  const observed = { ...seen, service: running };
  expect(actionsIn(decided(k3sRemovedMemberStep, observed, host))[0]).toBe('restart k3s');
  expect(settled(k3sRemovedMemberStep, observed, host).verdict).toBe('unchanged');
});

it.each([
  ['its Node exists', { nodes: new Map([['s2', told('s1', 's2')]]) }],
  [
    'k3s runs and its API answers',
    {
      service: running,
      nodes: new Map([
        ['s1', told('s2')],
        ['s2', told('s2')],
      ]),
    },
  ],
  ['it has only other files', { data: uninitialized }],
  ['it has no data', { data: dataOn.none }],
  ['nobody knows the Nodes', { nodes: new Map([['s2', { unavailable: 'no quorum' }]]) }],
])('nothing is started where %s', async (_why, more) => {
  const host = (await nodesOf({ servers }))('s1');
  expect(decided(k3sRemovedMemberStep, { ...seen, ...more }, host).verdict).toBe('unchanged');
});

it('a k3s whose files are newer than the datastore is reported with advice for its host', async () => {
  const plan = decided(k3sRemovedMemberStep, seen, (await nodesOf({ servers }))('s1'));
  const wait = plan.verdict === 'change' ? plan.actions.find((action) => action.kind === 'wait') : undefined;
  const poll = { process: { state: 'failed', restarts: 0, lastLog: 'ca.crt newer than datastore' } };
  expect(wait?.hopeless?.(poll, poll)).toContain('On s1 run `for f in ca.crt; do sudo mv');
});

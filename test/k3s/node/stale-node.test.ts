import { expect, it } from 'vitest';
import type { Wait } from '../../../src/engine/action.ts';
import { waitUntilHolds } from '../../../src/engine/facts/wait.ts';
import type { HostSession } from '../../../src/engine/hosts/host-session.ts';
import { classifyServer, inState, type ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sStaleNodeStep } from '../../../src/k3s/node/stale-node.ts';
import { type Disk, makeDisk } from '../facts/server-disks.ts';
import { type AnyPlan, decided, nodesOf } from '../rules/inventory-of.ts';
import { member, noData, serverNode } from '../rules/seen-of.ts';

/** For a server that has a node password, and whose Node is not Ready. */
async function planned(data: ServerData, servers: string[] = ['s1', 's2']): Promise<AnyPlan> {
  const nodes = new Map([['s2', { nodes: [serverNode('s1', { ready: false, addresses: ['10.0.0.1'] })] }]]);
  const observed = { hostName: { inUse: 's1' }, data, hasPassword: true, nodes };
  return decided(k3sStaleNodeStep, observed, (await nodesOf({ servers }))('s1'));
}

it('a server whose disk is not mounted keeps its Node and its etcd member', async () => {
  const remains = { unusedFiles: undefined, hasCredentials: false };
  const unmounted = inState(noData, { state: 'unmounted', hasOldCopy: false, ...remains });
  expect((await planned(unmounted)).verdict).toBe('unchanged');
});

/** Runs the first action of the deletion. @returns the code of its error */
async function checked(now: ServerData, servers?: string[]): Promise<string | undefined> {
  const plan = await planned(noData, servers);
  const wait = (plan.verdict === 'change' ? plan.actions[0] : undefined) as Wait;
  const session = {
    host: 's1',
    facts: { forget: () => {} },
    tryAgain: () => {},
    ask: async () => new Map([[wait.fact.key, { value: now }]]),
  } as unknown as HostSession;
  return waitUntilHolds(wait, session, new AbortController().signal, () => {}).then(
    () => undefined,
    (error: { code?: string }) => error.code ?? String(error),
  );
}

const wal = { 'DB/etcd/member/wal/0.wal': 'x' };
const sqlite: Disk = { server: { member: undefined }, files: { 'DB/state.db': 'x' } };
const replans = 'CHANGED_MEANWHILE';

it.each<[string, Disk, string | undefined, string[]?]>([
  ['nothing', {}, undefined],
  ['snapshots', { files: { 'DB/snapshots/a': 'x' } }, undefined],
  ['a tombstone', { files: { ...wal, 'DB/etcd/tombstone': '' } }, undefined],
  ['no write-ahead log', { files: { 'DB/etcd/member/wal/0.tmp': 'x' } }, undefined],
  ['SQLite, which a joining server does not use', sqlite, undefined],
  ['SQLite, as the only server', sqlite, replans, ['s1']],
  ['an etcd member', { files: wal }, replans],
  ['no disk', { server: { mount: '/mnt/ssd' } }, replans],
])('just before its Node is deleted, a server has %s', async (_what, disk, code, servers) => {
  expect(await checked(classifyServer(await makeDisk(disk).report()), servers)).toBe(code);
});

it('a member whose removal is only in the log has not joined meanwhile', async () => {
  expect(await checked(inState(member, { state: 'removed', database: 'etcd' }))).toBeUndefined();
});

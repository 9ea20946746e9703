import { describe, expect, it } from 'vitest';
import { identifyCluster, type ObservedIdentities } from '../../../src/k3s/planner/cluster-identity.ts';
import { parseReached } from '../../../src/k3s/preflight/facts/reach.ts';
import { k3sRestoreBeginStep } from '../../../src/k3s/restore/restore-begin.ts';
import { k3sRestoreMembersStep } from '../../../src/k3s/restore/restore-members.ts';
import type { RecoveryDecision } from '../../../src/k3s/restore/rules/recovery-decision.ts';
import { recoveryRequest } from '../../../src/k3s/restore/rules/restore-plan.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { disk, spaceOn, withFreeKiB } from '../disk/space-fixtures.ts';
import {
  away,
  type Found,
  missing,
  moved,
  observedOf,
  planOf,
  ready,
  starting,
} from '../recovery/observed-of.ts';
import { actionsIn, decided, nodesOf } from '../rules/inventory-of.ts';
import { serverNode } from '../rules/seen-of.ts';
import { planFor } from './rules/restore-requests.ts';

const inputsOf = (decision: RecoveryDecision) => ({
  restore_plan: planFor(recoveryRequest(decision, undefined)),
});

const silent = [
  { machine: 's2', address: '10.0.0.2', port: 22, isListed: true },
  { machine: 's3', address: '10.0.0.3', port: 2380, isListed: false },
];

describe('the beginning of a recovery', () => {
  async function begun(servers: Found[], more: object = {}, from?: string) {
    const observed = observedOf(servers);
    const plan = { ...planOf(observed, from), silent };
    const host = (await nodesOf({ servers: plan.nodes, inputs: inputsOf(plan) }))(plan.source);
    const identities = new Map([...observed.identity.observed].filter(([, server]) => server));
    const room = { neededBytes: 100 };
    return decided(
      k3sRestoreBeginStep,
      { identities, generation: 'next', room, apis: new Map(), reached: new Map(), ...more },
      host,
    );
  }
  const reached = (line: string) => ({ reached: new Map([['a1', parseReached(`tcp ${line}\n`)]]) });

  it.each<[string, object, RegExp]>([
    ['machines that are off', reached('10.0.0.2 22 silent'), /^s1 is the source: it is the only/],
    ['an agent reaches one', reached('10.0.0.3 2380 open'), /^a1 still reaches s3 at 10.0.0.3:2380/],
    ['a machine without sshd', reached('10.0.0.2 22 refused'), /^a1 still reaches s2/],
    ['another machine at an old address', reached('10.0.0.3 2380 refused'), /^s1 is the source/],
    ['no write-ahead log', { room: undefined }, /s1: its etcd data is damaged/],
    ['no room', { room: { neededBytes: 2e6 }, space: withFreeKiB(1000) }, /^a copy of the database/],
    ['the quorum is back', { apis: new Map([['s1', { nodes: [] }]]) }, /s1 has changed since/],
  ])('%s', async (_what, more, because) => {
    expect((await begun([starting, away, away], more)).because).toMatch(because);
  });

  it.each([
    ['v1.33.3+k3s1', /needs 401 MB there for .*the copy of db\/etcd.*a backup of db\/etcd/],
    ['v1.36.3+k3s1', /^s1 is the source/],
  ])('with %s and 300 MB free for an etcd directory of 200 MB', async (version, because) => {
    const bytesOf = { etcd: 8e6, etcdDirectory: 200e6 };
    const space = spaceOn(disk(300e6), { bytesOf, release: mustParseVersion(version) });
    expect((await begun([starting, away, away], { space })).because).toMatch(because);
  });

  it('makes the side that was not chosen stale', async () => {
    const sides = ['s1', 's2'].map((host) => ({ knows: [host], generations: [host, 'initial'] }));
    const plan = await begun(sides, {}, 's2');
    const after = identifyCluster(
      (plan.verdict === 'change' && plan.after?.identities) as ObservedIdentities,
    );
    expect(after.servers.map(({ state }) => state)).toEqual(['stale', 'current']);
  });

  it('stops a held server before its guard would let it start', async () => {
    expect(actionsIn(await begun([{ ...missing, isHeld: true }, ready, ready]))[0]).toMatch(/^stop k3s.*s1/);
  });
});

it('k3s_restore_members removes voters last, and deletes only the Nodes of lost machines', async () => {
  const observed = observedOf([ready, ready, { hasMoved: true }, moved, away]);
  const plan = planOf(observed);
  const host = (await nodesOf({ servers: plan.nodes, inputs: inputsOf(plan) }))('s1');
  const nodes = ['s1', 's3', 's4', 'fifth'].map((name) => ({ ...serverNode(name), addresses: ['10.0.0.5'] }));
  const facts = { etcd: observed.servers[0]?.etcd, nodes: { nodes }, names: new Map() };
  expect(decided(k3sRestoreMembersStep, facts, host)).toMatchObject({
    does: [
      ...['s5', 's4', 's3'].map((node) => `remove the etcd member ${node}-00000001`),
      'delete the Node fifth',
    ],
  });
});

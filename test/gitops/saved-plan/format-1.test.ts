import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Approval } from '../../../src/engine/approval/approval.ts';
import { type Danger, dangerSubject } from '../../../src/engine/danger.ts';
import type { StampedEvent } from '../../../src/engine/event.ts';
import { differencesFrom } from '../../../src/gitops/saved-plan/compare.ts';
import { readPlan } from '../../../src/gitops/saved-plan/format.ts';
import { migrateEvents } from '../../../src/gitops/saved-plan/format-1.ts';
import { writtenRecord } from '../../../src/k3s/facts/written-files.ts';
import { checkedJob } from '../../../src/queue/job.ts';

const source = { play: 'Nodes', host: 'a1', task: 'Clean up' };
const task = (more: object) =>
  ({
    ...source,
    kind: 'task-finished',
    at: '',
    sequence: 1,
    step: 'file',
    status: 'would-change',
    because: '',
    durationMs: 0,
    ...more,
  }) as StampedEvent;
const planOf = (event: StampedEvent) => ({ tokenDigest: '', events: [event] });
const tree = (path: string, what = `remove ${path} and all below it`): Danger => ({
  kind: 'removes',
  subject: dangerSubject('tree', path),
  what,
});
const undecided = task({
  knownAfterApply: true,
  dangers: [
    {
      kind: 'removes',
      what: 'Clean up: this may remove something, which is decided only after an earlier change',
    },
  ],
});

test('a stored plan gets the fields that its sentences held', async () => {
  const { clusters } = await readPlan(join(import.meta.dirname, '../../cli/saved-plans/one-cluster.plan'));
  const events = clusters.flatMap((cluster) => cluster.events);
  expect(events).toContainEqual(expect.objectContaining({ writes: expect.arrayContaining([writtenRecord]) }));
  const wave = { number: 1, wave: 'upgrade', hosts: [], because: '', awaits: [] };
  const waves = [
    { ...wave, what: 'install k3s', disruption: 'none: nothing runs yet' },
    { ...wave, what: 'upgrade k3s v1.35.1+k3s1 → v1.36.3+k3s1', disruption: 'the API is away' },
  ];
  expect(migrateEvents([{ kind: 'waves-planned', waves } as unknown as StampedEvent])).toMatchObject([
    {
      waves: [
        { installs: true, harmless: true, versions: [] },
        {
          installs: undefined,
          harmless: undefined,
          versions: [{ from: 'v1.35.1+k3s1', to: 'v1.36.3+k3s1' }],
        },
      ],
    },
  ]);
});

test('it runs while its dangers have the same words, and is stale otherwise', () => {
  const [event] = migrateEvents([
    task({ digest: 'a', dangers: [{ kind: 'removes', what: 'remove /srv and all below it' }] }),
  ]);
  const differences = (digest: string, danger: Danger) =>
    differencesFrom(
      planOf(event as StampedEvent),
      planOf(task({ digest, identity: 'b', dangers: [danger] })),
    );
  expect(differences('a', tree('/srv'))).toEqual([]);
  expect(differences('c', tree('/srv'))).toHaveLength(1);
  expect(differences('a', tree('/srv', 'delete /srv'))).toHaveLength(1);
  expect(differences('a', tree('/home'))).toHaveLength(1);
});

test('an undecided task approves only its own removals', () => {
  const approval = new Approval(migrateEvents([undecided]));
  expect(approval.unnamed([tree('/srv')], source)).toEqual([]);
  expect(approval.unnamed([tree('/srv')], { ...source, task: 'Other' })).toHaveLength(1);
  expect(approval.unnamed([{ ...tree('/srv'), kind: 'interrupts' }], source)).toHaveLength(1);
});

test('a job of format 1 approves what it names, and its saved plan is migrated', () => {
  const job = checkedJob(
    {
      format: 1,
      commit: 'a'.repeat(40),
      inventory: 'one.yml',
      cluster: 'one',
      operation: 'up',
      invocation: '1',
      approval: [
        '["removes","remove /srv and all below it","a1"]',
        '["downgrades","web from 2.0.0 to 1.0.0",null]',
      ],
      saved: planOf(undecided),
    },
    ['up'],
  );
  expect(new Approval([], job.approval).unnamed([tree('/srv'), tree('/home')], source)).toEqual([
    tree('/home'),
  ]);
  const downgrade: Danger = {
    kind: 'downgrades',
    subject: dangerSubject('chart', 'web'),
    what: 'downgrade web from 2.0.0 to 1.0.0',
    cluster: true,
  };
  expect(new Approval([], job.approval).unnamed([downgrade], source)).toEqual([]);
  expect(job.saved?.events).toMatchObject([{ dangers: [{ undecided: true }] }]);
});

test('a danger that several hosts share gets its plural', () => {
  const dangers = [{ kind: 'removes', what: 'delete the node a1 and its node password', cluster: true }];
  expect(migrateEvents([task({ dangers })])).toMatchObject([
    { dangers: [{ plural: 'delete the nodes a1 and their node passwords' }] },
  ]);
});

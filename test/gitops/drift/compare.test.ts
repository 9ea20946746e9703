import { describe, expect, test } from 'vitest';
import type { DriftItem } from '../../../src/gitops/drift/cluster-drift.ts';
import { compareWithBaseline, type DriftCheck, type FoundItem } from '../../../src/gitops/drift/compare.ts';
import type { Baseline } from '../../../src/gitops/drift/report-file.ts';

const [monday, tuesday] = ['2026-12-14T03:00:00.000Z', '2026-12-15T03:00:00.000Z'];

const about = { name: 'lab', fleet: '1.0.0', key: 'k', settings: 's', machines: ['m'], at: tuesday };

const one = (task: string, digest: string, host = 'server-1'): FoundItem => ({
  host,
  play: 'Nodes',
  task,
  digest,
});

const last = (...drift: readonly FoundItem[]): Baseline => ({
  ...about,
  at: monday,
  drift: drift.map((item) => ({ ...item, since: monday })),
});

const look = (found: readonly FoundItem[], more: Partial<DriftCheck> = {}): DriftCheck => ({
  ...about,
  found,
  isOver: () => true,
  errors: [],
  ...more,
});

const tasks = (items: readonly DriftItem[]): readonly string[] => items.map(({ task }) => task);

describe('a look compared with the one before', () => {
  test('tells new, known and gone drift apart, and since when it is there', () => {
    const before = last(one('Swap', 'a'), one('Forwarding', 'b'));
    const { drift, next } = compareWithBaseline(before, look([one('Swap', 'a'), one('Labels', 'c')]));
    expect(drift).toMatchObject({
      lastLook: monday,
      new: [{ task: 'Labels', host: 'server-1', since: tuesday }],
      known: [{ task: 'Swap', since: monday }],
      gone: [{ task: 'Forwarding', since: monday }],
    });
    expect(next.drift.map(({ task, since }) => [task, since])).toEqual([
      ['Swap', monday],
      ['Labels', tuesday],
    ]);
  });

  test('takes everything for new without one', () => {
    const { drift } = compareWithBaseline(undefined, look([one('Swap', 'a')]));
    expect(drift).toMatchObject({ new: [{ task: 'Swap' }], known: [], gone: [] });
    expect(drift).not.toHaveProperty('lastLook');
  });

  test('tells again what was changed once more in another way', () => {
    const { drift } = compareWithBaseline(last(one('Swap', 'a')), look([one('Swap', 'b')]));
    expect(drift).toMatchObject({ new: [{ task: 'Swap', since: tuesday }], known: [], gone: [] });
  });

  test.each([
    ['token', { key: 'new' }],
    ['release of fleet', { fleet: '1.1.0' }],
  ])('knows drift by its task after a change of the %s, which changes all digests', (_what, changed) => {
    const { drift, next } = compareWithBaseline(last(one('Swap', 'a')), look([one('Swap', 'x')], changed));
    expect(drift).toMatchObject({ new: [], known: [{ task: 'Swap', since: monday }], gone: [] });
    const after = compareWithBaseline(next, look([one('Swap', 'y')], changed));
    expect(tasks(after.drift.new)).toEqual(['Swap']);
  });

  test('keeps what could not be looked at, until it can', () => {
    const before = last(one('Swap', 'a', 'agent-1'), one('Swap', 'b', 'agent-2'));
    const isOver = ({ host }: { readonly host: string }): boolean => host !== 'agent-2';
    const { drift, next } = compareWithBaseline(before, look([], { isOver }));
    expect(drift).toMatchObject({ gone: [{ host: 'agent-1' }], unseen: [{ host: 'agent-2' }] });
    expect(compareWithBaseline(next, look([one('Swap', 'b', 'agent-2')])).drift).toMatchObject({
      new: [],
      known: [{ host: 'agent-2', since: monday }],
    });
  });

  test('says whether the inventory has changed in between', () => {
    expect(compareWithBaseline(last(), look([])).drift.inventoryChanged).toBe(false);
    expect(compareWithBaseline(last(), look([], { settings: 'other' })).drift.inventoryChanged).toBe(true);
  });
});

import { describe, expect, it } from 'vitest';
import { chooseClusters, clusterMatcher } from '../../src/clusters/choose.ts';
import { membersWith } from './members.ts';

const members = membersWith({
  'shop-1': { site: 'north', owner: 'Jane Doe' },
  'shop-2': { site: 'south' },
  'shop-10': { site: 'north' },
  office: { site: 'north-west' },
});
const chosen = (pattern: string): string[] => chooseClusters(members, pattern).map(({ name }) => name);

describe('--cluster with --all', () => {
  it.each([
    ['shop-1', ['shop-1']],
    ['context-office', ['office']],
    ['shop-*', ['shop-1', 'shop-2', 'shop-10']],
    ['~shop-\\d$', ['shop-1', 'shop-2']],
    ['site=north', ['shop-1', 'shop-10']],
    ['site=north*', ['shop-1', 'shop-10', 'office']],
    ['owner=Jane Doe', ['shop-1']],
    ['site=north*:!office', ['shop-1', 'shop-10']],
    ['shop-*:&site=north', ['shop-1', 'shop-10']],
    ['office,shop-2', ['shop-2', 'office']],
    ['all', ['shop-1', 'shop-2', 'shop-10', 'office']],
  ])('%s', (pattern, names) => {
    expect(chosen(pattern)).toEqual(names);
  });

  it('takes the cluster with exactly this name, whatever else matches', () => {
    const same = membersWith({ 'a*': {}, ab: {} });
    expect(chooseClusters(same, 'a*').map(({ name }) => name)).toEqual(['a*']);
  });

  it('names the clusters and labels that there are', () => {
    expect(() => chosen('site=nroth')).toThrow(
      expect.objectContaining({
        code: 'CLUSTER_UNKNOWN',
        message: 'there is no cluster and no label "site=nroth"',
        fix: expect.stringMatching(/shop-1, shop-2.*site=north/),
      }),
    );
  });

  it('counts an unreadable inventory in, unless another cluster is named', () => {
    const [first, ...more] = members;
    if (first === undefined) throw new Error('no members');
    const all = [{ ...first, isUnread: true as const }, ...more];
    expect(chooseClusters(all, 'site=south').map(({ name }) => name)).toEqual(['shop-1', 'shop-2']);
    expect(chooseClusters(all, 'shop-2').map(({ name }) => name)).toEqual(['shop-2']);
  });
});

describe('--cluster of a worker', () => {
  it.each([
    ['site=north', ['shop-1', 'shop-10']],
    ['site=west', []],
    ['closed-shop,office', ['office']],
    ['site=north:!closed-shop', ['shop-1', 'shop-10']],
    ['site=north:&site=west', []],
  ])('%s, where what is unknown matches nothing', (pattern, names) => {
    expect(clusterMatcher(members)(pattern).map(({ name }) => name)).toEqual(names);
  });
});

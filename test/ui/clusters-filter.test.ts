import { describe, expect, test } from 'vitest';
import { type ClusterFilter, clusterFilter, type PageCluster } from '../../src/ui/clusters-page/filter.ts';

function cluster(name: string, over: Partial<PageCluster> = {}): PageCluster {
  return {
    name,
    state: 'well',
    labels: {},
    versions: ['v2'],
    inventory: 'i.yml',
    flags: '-i i.yml',
    ...over,
  };
}

const filter: ClusterFilter = clusterFilter(
  [
    cluster('a', { labels: { site: 'north', state: 'bavaria' } }),
    cluster('b', { labels: { site: 'south' }, versions: ['v2', 'v1'], state: 'failed' }),
    cluster('c', { labels: { site: 'north' }, versions: ['v1'], state: 'failed' }),
    cluster('d', { versions: [], drift: 3 }),
  ],
  { states: ['failed', 'well'], versions: ['v2', 'v1'] },
);

const names = (address: string): string =>
  filter
    .find(filter.read(address))
    .clusters.map(({ name }) => name)
    .join('');

describe('the filters of the page over all clusters', () => {
  test.each([
    ['', 'bcad'],
    ['#sort=name', 'abcd'],
    ['#sort=-name', 'dcba'],
    ['#sort=version', 'abcd'],
    ['#sort=-version', 'dcab'],
    ['#sort=drift', 'dabc'],
    ['#state=failed', 'bc'],
    ['#state=failed&site=north', 'c'],
    ['#site=north,south', 'bca'],
    ['#site=', 'd'],
    ['#version=v1', 'bc'],
    ['#version=', 'd'],
    ['#label.state=bavaria', 'a'],
    ['#q=NORTH%20site', 'ca'],
    ['#nowhere=x', ''],
    ['#%E0%A4%A&q=%', ''],
  ])('%s finds %s', (address, found) => {
    expect(names(address)).toBe(found);
  });

  test('count for each value how many clusters it would show beside the other filters', () => {
    const { counts } = filter.find(filter.read('#state=failed&site=north'));
    expect(Object.fromEntries(counts.get('state') ?? [])).toEqual({ well: 1, failed: 1 });
    expect(Object.fromEntries(counts.get('site') ?? [])).toEqual({ north: 1, south: 1, '': 0 });
    expect(Object.fromEntries(counts.get('version') ?? [])).toEqual({ v2: 0, v1: 1, '': 0 });
  });

  test.each([
    '#',
    '#state=failed,well&site=north',
    '#version=v1.36.3+k3s1&q=no%20room&sort=-name&cluster=shop-1',
    '#a%26b=c%2Cd,e%3Df',
  ])('%s is read and written alike', (address) => {
    expect(filter.write(filter.read(address))).toBe(address);
  });
});

import { describe, expect, test } from 'vitest';
import type { ClusterRow } from '../../src/clusters/cluster-row.ts';
import { clustersTable } from '../../src/ui/clusters-table.ts';
import { createPalette } from '../../src/ui/color.ts';
import { tableText } from '../../src/ui/table.ts';
import { diskFull, manyRows, row } from './clusters-rows.ts';

function drawn(rows: readonly ClusterRow[], width?: number): string[] {
  return tableText(clustersTable(rows), createPalette(false), width).split('\n');
}

describe('the table of clusters', () => {
  test('begins with what needs a person, and sorts names as people count', () => {
    const rows = [
      row('shop-10'),
      row('shop-9'),
      row('shop-2', { state: 'changed', drift: 4, labels: {} }),
      row('shop-3', { state: 'failed', nodes: { ready: 2, all: 3 }, drift: undefined, fault: diskFull }),
    ];
    expect(drawn(rows)).toEqual([
      'CLUSTER  STATE    READY  K3S           DRIFT        LABELS      REASON',
      'shop-3   failed   2/3    v1.36.3+k3s1  ?            site=north  DISK_FULL: no room for 68 MB under /usr/local/bin',
      'shop-2   drifted  3/3    v1.36.3+k3s1  4 to change',
      'shop-9   ok       3/3    v1.36.3+k3s1  none         site=north',
      'shop-10  ok       3/3    v1.36.3+k3s1  none         site=north',
    ]);
  });

  test('of a plan counts changes and names versions, and calls nothing drift', () => {
    const planned = { labels: {}, nodes: undefined };
    const rows = [
      row('shop-1', { ...planned, versions: [] }),
      row('shop-2', { ...planned, state: 'changed', drift: 5, versions: ['v1.35.2+k3s1 → v1.36.3+k3s1'] }),
    ];
    expect(tableText(clustersTable(rows, 'plan'), createPalette(false), 80).split('\n')).toEqual([
      'CLUSTER  PLAN         K3S',
      'shop-2   5 to change  v1.35.2+k3s1 → v1.36.3+k3s1',
      'shop-1   no changes   -',
    ]);
  });

  test('leaves out columns in which nothing is known', () => {
    expect(drawn([row('a', { labels: {} })])[0]).toBe('CLUSTER  STATE  READY  K3S           DRIFT');
    expect(drawn([row('a', { labels: {}, nodes: undefined, versions: [], drift: undefined })])).toEqual([
      'CLUSTER  STATE',
      'a        ok',
    ]);
  });

  test.each([80, 100, 120])('fits a terminal of %i columns, with every name in full', (width) => {
    const rows = manyRows(50).map((one) => ({ ...one, name: `customer-of-the-northern-region-${one.name}` }));
    const lines = drawn(rows, width);
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(width);
    for (const { name } of rows) expect(lines.filter((line) => line.startsWith(`${name} `))).toHaveLength(1);
  });
});

import type { ClusterRow } from '../../src/clusters/cluster-row.ts';
import type { ErrorCode } from '../../src/core/declare-error.ts';

/** A cluster that is well, or what is given instead. */
export function row(name: string, over: Partial<ClusterRow> = {}): ClusterRow {
  return {
    name,
    labels: { site: 'north' },
    inventory: `clusters/${name}.yml`,
    state: 'well',
    versions: ['v1.36.3+k3s1'],
    nodes: { ready: 3, all: 3 },
    drift: 0,
    ...over,
  };
}

export const diskFull = {
  code: 'DISK_FULL' as ErrorCode,
  message: 'no room for 68 MB under /usr/local/bin',
  fix: 'Free some space: df -h /usr/local/bin',
  host: 'server3',
} as const;

/** As many clusters as wanted, with every state, several versions and labels. */
export function manyRows(count: number): readonly ClusterRow[] {
  const sites = ['north', 'south', 'east', 'west', 'harbour'];
  return Array.from({ length: count }, (_, at) => {
    const name = `shop-${String(at + 1).padStart(String(count).length, '0')}`;
    const labels = { site: sites[at % sites.length] ?? '', tier: at % 20 === 0 ? 'canary' : 'normal' };
    const versions = [at % 3 === 0 ? 'v1.35.7+k3s1' : 'v1.36.3+k3s1'];
    if (at % 37 === 5) {
      return row(name, { labels, versions, state: 'failed', nodes: { ready: 2, all: 3 }, fault: diskFull });
    }
    if (at % 23 === 7) return row(name, { labels, versions, state: 'changed', drift: 1 + (at % 5) });
    if (at % 41 === 9) return row(name, { labels, versions, state: 'postponed', fault: windowClosed });
    return row(name, { labels, versions });
  });
}

export const windowClosed = {
  code: 'OUTSIDE_WINDOW' as ErrorCode,
  message: 'the next maintenance window opens on Sunday at 02:00',
} as const;

import { describe, expect, test } from 'vitest';
import type { ClusterDrift, DriftItem } from '../../src/gitops/drift/cluster-drift.ts';
import { createPalette } from '../../src/ui/color.ts';
import { driftLine, driftLineOfAll } from '../../src/ui/drift-line.ts';
import { driftsView, driftView } from '../../src/ui/drift-view.ts';

const plain = createPalette(false);

const item = (task: string, host: string, more: Partial<DriftItem> = {}): DriftItem => ({
  play: 'Nodes',
  task,
  host,
  since: '2026-12-14T03:00:00.000Z',
  ...more,
});

const drift = (cluster: string, more: Partial<ClusterDrift> = {}): ClusterDrift => ({
  cluster,
  lastLook: '2026-12-14T03:00:00.000Z',
  inventoryChanged: false,
  new: [],
  known: [],
  gone: [],
  unseen: [],
  errors: [],
  ...more,
});

const edited = drift('lab', {
  new: [
    item('Swap', 'agent-1', { because: 'it is on' }),
    item('Swap', 'agent-2', { because: 'it is on' }),
    { task: 'the cluster has a node that the inventory does not contain: guest', since: '2026-12-14' },
  ],
  known: [item('Labels', 'server-1')],
  gone: [item('Forwarding', 'server-1', { item: 'net.ipv4.ip_forward' })],
});
const dead = drift('shop', {
  errors: [{ code: 'HOST_UNREACHABLE', message: 'it cannot be reached', host: 'shop-a' }],
});

describe('one cluster', () => {
  test('has its news first, with like hosts together', () => {
    expect(driftView(edited, plain).split('\n')).toEqual([
      'lab: 3 new, 1 known, 1 gone (last check 2026-12-14 03:00 UTC; the inventory has not changed since)',
      '  New',
      '    Swap  agent-1, agent-2',
      '      it is on',
      '    the cluster has a node that the inventory does not contain: guest',
      '  Gone',
      '    Forwarding (net.ipv4.ip_forward)  server-1  since 2026-12-14',
      '  Known',
      '    Labels  server-1  since 2026-12-14',
    ]);
  });

  test('fits into one line, whatever names are in it', () => {
    expect(driftLine(edited)).toBe(
      'lab: 3 new (Swap: agent-1, agent-2; the cluster has a node that the inventory does not contain: guest), 1 known, 1 gone (Forwarding: server-1)',
    );
    expect(driftLine(drift('lab'))).toBe('lab: no drift');
    expect(driftLine(dead)).toBe('shop: shop-a failed (HOST_UNREACHABLE)');
    const many = Array.from({ length: 50 }, (_, at) => item(`Task\n${at}`, `host\u001b[31m${at % 7}`));
    const line = driftLine(drift('a\nb', { new: many }));
    expect(line).toMatch(/^a ⏎ b: 50 new \(.*; 47 more\)$/);
    expect(line.length).toBeLessThan(200);
  });
});

describe('several clusters', () => {
  const all = [drift('quiet'), edited, dead];

  test('are summed up in one line, with those that need a look and those that are not there any more', () => {
    expect(driftLineOfAll(all, ['old'])).toBe(
      '3 clusters: 3 new (lab), 1 known, 1 gone (lab), 1 failed (shop), no longer present: old',
    );
    expect(driftLineOfAll([drift('quiet')], [])).toBe('1 cluster: no drift');
  });

  test('are shown with their news only', () => {
    const text = driftsView(all, [], plain);
    expect(text).not.toContain('quiet');
    expect(text).not.toContain('  Known');
    expect(text).toContain('\n\nshop: shop-a failed (HOST_UNREACHABLE)');
  });
});

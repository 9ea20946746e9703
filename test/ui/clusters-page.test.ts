import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import { clustersPage } from '../../src/ui/clusters-page.ts';
import { FakePage } from './clusters-browser.ts';
import { diskFull, manyRows, row } from './clusters-rows.ts';

const at = new Date('2026-11-20T12:00:00Z');
const few = [
  row('shop-10', { labels: { site: 'south' }, versions: ['v1.35.10+k3s1'] }),
  row('shop-9', { versions: ['v1.35.9+k3s1'] }),
  row('shop-2', { state: 'changed', drift: 4, labels: { site: 'south' } }),
  row('shop-3', { state: 'failed', nodes: { ready: 2, all: 3 }, fault: diskFull }),
];

describe('the page over all clusters', () => {
  test('shows what needs a person first, and names as people count', () => {
    expect(new FakePage(clustersPage(few, at)).names()).toEqual(['shop-3', 'shop-2', 'shop-9', 'shop-10']);
  });

  test('has few rows at a time, those that the window shows', () => {
    const page = new FakePage(clustersPage(manyRows(10_000), at), '#sort=name');
    expect(page.names().length).toBeLessThan(30);
    page.scroll(40 * 5_000);
    expect(page.names()).toContain('shop-05001');
    expect(page.names().length).toBeLessThan(30);
    // The row with the focus stays, so that the next Tab begins there.
    page.button('shop-05001').focus();
    page.scroll(0);
    expect(page.names().at(-1)).toBe('shop-05001');
  });

  test('filters by state, and its address says so', () => {
    const page = new FakePage(clustersPage(few, at));
    page.button('drifted').does('click');
    expect(page.names()).toEqual(['shop-2']);
    page.button('failed').does('click');
    expect(page.names()).toEqual(['shop-3', 'shop-2']);
    expect(page.address).toBe('#state=drifted,failed');
    expect(page.byId('found').textContent).toBe('2 of 4 clusters');
    page.byId('clear').does('click');
    expect(page.names()).toHaveLength(4);
  });

  test('opens from a link with its filters and the details of a cluster', () => {
    const page = new FakePage(clustersPage(few, at), '#site=north&q=DISK&cluster=shop-3');
    expect(page.names()).toEqual(['shop-3']);
    const text = page.byId('rows').textContent;
    expect(text).toContain('Free some space: df -h /usr/local/bin');
    expect(text).toContain('fleet status -i clusters/shop-3.yml');
    expect(page.activeElement?.textContent).toBe('shop-3');
  });

  test('shows nothing for a label that no cluster has, and a filter to take it back', () => {
    const page = new FakePage(clustersPage(few, at), '#region=north');
    expect(page.names()).toEqual([]);
    expect(page.byId('choosers').textContent).toContain('regionallnorth (0)none (4)');
  });

  test('opens and closes a cluster, and moves with the arrow keys', () => {
    const page = new FakePage(clustersPage(few, at));
    page.button('shop-2').does('click');
    expect(page.address).toBe('#cluster=shop-2');
    expect(page.byId('rows').textContent).toContain('fleet up -i clusters/shop-2.yml');
    page.button('shop-2').does('keydown', { key: 'ArrowDown' });
    expect(page.activeElement?.textContent).toBe('shop-9');
    page.button('shop-2').does('click');
    expect(page.byId('rows').textContent).not.toContain('fleet up');
  });

  test('names the cluster in commands if its inventory has several', () => {
    const rows = [row("the baker's", { inventory: 'all shops.yml', isOneOfSeveral: true })];
    const page = new FakePage(clustersPage(rows, at), "#cluster=the baker's");
    expect(page.byId('rows').textContent).toContain(
      `fleet status -i 'all shops.yml' --cluster 'the baker'\\''s'`,
    );
  });

  test('keeps foreign text as text', () => {
    const evil = `</script><!--<script>alert(1)//"'&\u202e\u2028\u001b[31m`;
    const odd = row(evil, {
      labels: { [evil]: evil, ['__proto__']: 'x' },
      inventory: evil,
      versions: [evil],
      state: 'failed',
      fault: {
        code: evil as ErrorCode,
        message: evil,
        fix: evil,
        host: evil,
        step: evil,
        where: { file: evil },
      },
    });
    const html = clustersPage([odd], at);
    expect(html.match(/<\/?script/g)).toHaveLength(4);
    expect(html).not.toMatch(/<!--|[\u202e\u2028\u001b]/);
    expect(new FakePage(html).names()).toEqual([
      `</script><!--<script>alert(1)//"'&\\u202e\\u2028\\u001b[31m`,
    ]);
  });

  test('loads nothing, and runs no script but its own', () => {
    const html = clustersPage(few, at);
    expect(html).not.toMatch(/<link|<img|src=|@import|url\(/);
    const [, script = ''] = /<script>(.*?)<\/script>/s.exec(html) ?? [];
    const digest = createHash('sha256').update(script).digest('base64');
    expect(html).toContain(`default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-${digest}'`);
  });
});

/** Runs the table "Which data survives" of docs/internals.md. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type Cure, findCure } from '../../../src/k3s/recovery/etcd-cure.ts';
import { recordedServer } from '../rules/identities-of.ts';
import { away, type Found, missing, moved, observedOf, ready, starting, stopped } from './observed-of.ts';

const page = readFileSync(new URL('../../../docs/internals.md', import.meta.url), 'utf8');
const [, table = ''] = /^\| s1 \| s2 \| s3 \| result \| why \|\n.*\n((?:\|.*\n)+)/m.exec(page) ?? [];
const rows = table
  .trim()
  .split('\n')
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .map(([, s1 = '', s2 = '', s3 = '', result = '']) => ({ cells: [s1, s2, s3], result }));

const generations: Readonly<Record<string, readonly string[]>> = { A: ['A'], B: ['B', 'A'], C: ['C', 'A'] };

function conditionsOn(host: string): Readonly<Record<string, Found>> {
  const member = `${host}-7f7f7f7f`;
  const alone = (cluster: string) => ({ member, live: { cluster, members: [member] } });
  return {
    ready,
    waiting: starting,
    stopped,
    unreachable: away,
    'new-address': moved,
    damaged: { ...starting, fault: 'damaged' },
    'no database': missing,
    tombstone: { ...stopped, disk: { found: [...recordedServer(host).found, 'db/etcd/tombstone'] } },
    'no-record': { ...stopped, disk: { record: undefined } },
    'force-new-cluster': { knows: [host], disk: alone('uid') },
    'other cluster ID': { knows: [host], disk: { ...alone('other'), ca: 'other', record: undefined } },
  };
}

/** A member list has the servers of one generation. */
function serversOf(cells: readonly string[]): readonly Found[] {
  const parsed = cells.map((cell, index) => {
    const [, generation = 'A', condition = '', revision] = /^(?:([ABC]) )?(.+?)(?: (\d+))?$/.exec(cell) ?? [];
    return { host: `s${index + 1}`, generation, condition, revision };
  });
  return parsed.map(({ host, generation, condition, revision }) => {
    const found = conditionsOn(host)[condition];
    if (found === undefined) throw new Error(`unknown condition ${condition}`);
    const knows = parsed
      .filter((one) => generation === 'A' || one.generation === generation)
      .map((one) => one.host);
    const gone = parsed.map((one) => one.host).filter((one) => !knows.includes(one));
    const [own, ...ancestors] = generations[generation] ?? [];
    const { record } = recordedServer(host, { generation: own, ancestors, gone });
    return { knows, revision: Number(revision ?? 100), ...found, disk: { record, ...found.disk } };
  });
}

function resultOf(cure: Cure): string {
  if (cure.next !== 'recover') return cure.next === 'refuse' ? `\`${cure.problem.code}\`` : cure.next;
  const { resets, source, voters } = cure.plan;
  return resets ? `force-new-cluster on ${source}` : `quorum of ${voters.join(', ')}`;
}

test('the page has the table', () => {
  expect(rows.length).toBeGreaterThan(10);
});

test.each(rows)('$cells: $result', ({ cells, result }) => {
  expect(resultOf(findCure(observedOf(serversOf(cells))))).toBe(result);
});

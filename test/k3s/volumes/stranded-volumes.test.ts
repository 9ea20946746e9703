import { expect, test } from 'vitest';
import { strandedVolumes } from '../../../src/k3s/volumes/stranded-volumes.ts';
import { assessed } from '../../engine/assessed.ts';
import { agentNode } from '../rules/seen-of.ts';

const nodes = Object.entries({ a: 'east', b: 'east', c: 'west' }).map(([host, zone]) =>
  agentNode(host, { marks: { labels: { host, zone }, taints: [], byFleet: { labels: [], taints: [] } } }),
);
const cluster = { server: 's1', nodes };
const tiedTo = (key: string, value: string) => ({
  volumes: [
    {
      name: 'pv',
      claim: 'shop/db',
      terms: [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }],
    },
  ],
});

test.each([
  [['a'], 'host', 'a', ['a']],
  [['a'], 'host', 'b', []],
  [['a'], 'host', 'long-gone', []],
  [['a'], 'zone', 'east', []],
  [['b', 'a'], 'zone', 'east', ['a, b']],
])('without %j, a volume for the %s %s', (leaving, key, value, tied) => {
  expect(assessed([strandedVolumes(leaving, cluster)], tiedTo(key, value))).toEqual(
    tied.map(
      (names) => `removes: lose access to the PersistentVolume pv (claim shop/db), which is tied to ${names}`,
    ),
  );
});

test('a restore and a failed query give warnings', () => {
  expect(assessed([strandedVolumes(['a'], cluster, 'warnings')], tiedTo('host', 'a')).join()).toMatch(
    /^VOLUME_WITHOUT_NODE/,
  );
  expect(assessed([strandedVolumes(['a'], cluster)], {}).join()).toMatch(/^VOLUMES_UNKNOWN/);
});

test('the subject of a danger has the volume, its claim and its nodes', () => {
  const { volumes } = tiedTo('zone', 'east');
  expect(strandedVolumes(['b', 'a'], cluster).assess({ volumes: new Map([['s1', volumes]]) })).toMatchObject({
    dangers: [{ subject: { type: 'stranded-volume', values: ['pv', 'shop/db', 'a', 'b'] } }],
  });
});

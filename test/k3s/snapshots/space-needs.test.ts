import { expect, it } from 'vitest';
import { newDatabaseNeeds } from '../../../src/k3s/disk/snapshot-space.ts';
import { whyNoSpace } from '../../../src/k3s/disk/space.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { withRoomToSave } from '../../../src/k3s/snapshots/server-states.ts';
import { disk, spaceOn } from '../disk/space-fixtures.ts';
import { nodesOf } from '../rules/inventory-of.ts';
import { dataOn } from '../rules/seen-of.ts';

it('a restored etcd needs room for the copy that k3s reads at its start', () => {
  const space = spaceOn(disk(1.5e9));
  expect(whyNoSpace('s1', space, newDatabaseNeeds('etcd', 1e9))?.because).toContain('needs 2.1 GB');
  expect(whyNoSpace('s1', space, newDatabaseNeeds('sqlite', 1e9))).toBeUndefined();
});

it.each([
  ['sqlite', 2.1e9, 1],
  ['sqlite', 1.9e9, 0],
  ['etcd', 3.1e9, 1],
  ['etcd', 2.9e9, 0],
] as const)(
  '1 GB of %s with %d bytes free: %i server saves it before a restore',
  async (datastore, free, count) => {
    const host = (await nodesOf())('s1');
    const server = {
      host,
      node: k3sNode(host),
      data: dataOn[datastore],
      space: spaceOn(disk(free), { bytesOf: { [datastore]: 1e9 } }),
    };
    expect(withRoomToSave([server as never], 'nightly')).toHaveLength(count);
  },
);

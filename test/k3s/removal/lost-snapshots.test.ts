import { expect, test } from 'vitest';
import type { KeptPath } from '../../../src/k3s/facts/traces.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { lostSnapshots } from '../../../src/k3s/removal/lost-snapshots.ts';
import { nodesOf } from '../rules/inventory-of.ts';

const folder = '/var/lib/rancher/k3s/server/db/snapshots';

test.each<[readonly string[], readonly KeptPath[], readonly string[]]>([
  [['a-1', 'b-2', 'c-3'], [], ['delete 3 snapshots']],
  [['a-1', 'notes'], [{ kind: 'file', path: `${folder}/notes` }], ['delete 1 snapshot']],
  [['a-1'], [{ kind: 'snapshots', path: folder }], []],
  [[], [], []],
])('of the files %j, with %j kept, a removal says %j', async (names, kept, dangers) => {
  const snapshots = { folder, files: names.map((name) => ({ name })) };
  const checks = lostSnapshots(k3sNode((await nodesOf({}))('s1')), kept);
  expect(checks.flatMap(({ assess }) => assess({ snapshots }).dangers ?? []).map(({ what }) => what)).toEqual(
    dangers,
  );
});

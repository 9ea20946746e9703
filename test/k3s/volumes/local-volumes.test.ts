import { expect, test } from 'vitest';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { k3sClaimsAbsentStep } from '../../../src/k3s/removal/claims-absent.ts';
import { pinnedVolumes } from '../../../src/k3s/volumes/facts/pinned-volumes.ts';
import { lostVolumes, volumesIn } from '../../../src/k3s/volumes/local-volumes.ts';
import { assessed } from '../../engine/assessed.ts';
import { readFrom } from '../../kubernetes/api-with.ts';
import { decided, nodesOf, writesIn } from '../rules/inventory-of.ts';
import { agentNode } from '../rules/seen-of.ts';

const directory = '/var/lib/rancher/k3s/storage/pvc-1_shop_data-db-0';
const volumeOn = (values: string[], more = {}) => ({
  name: 'pvc-1',
  uid: 'volume-uid',
  claim: 'shop/data-db-0',
  claimUid: 'claim-uid',
  capacity: '10Gi',
  isReleased: false,
  isDeleted: false,
  terms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }] }],
  ...more,
});

test.each([
  ['both sizes', [volumeOn(['a1'])], new Map([[directory, { usedBytes: 48e6 }]]), ' (10Gi, 48.0 MB used)'],
  ['no API', undefined, new Map([[directory, { usedBytes: 48e6 }]]), ' (48.0 MB used)'],
  ['a slow disk', [volumeOn(['a1'])], new Map(), ' (10Gi)'],
])('each claim has a line in the plan: %s', async (_, lists, used, sizes) => {
  const node = k3sNode((await nodesOf({ agents: ['a1'] }))('a1'));
  expect(assessed(lostVolumes(node, [directory, '/srv/pvc-2']), { lists, used })).toEqual([
    `removes: delete the data of the claim shop/data-db-0${sizes}`,
    'removes: delete the data of /srv/pvc-2 (no volume owns it, so it may be the only copy of its data)',
  ]);
});

test.each([
  ['is tied to the node', ['a1'], ['a1', 'a2'], ['pvc-1']],
  ['is tied to the node, which an earlier run has deleted', ['a1'], ['a2'], ['pvc-1']],
  ['was moved to another node', ['a2'], ['a1', 'a2'], []],
  ['was moved to a node that is gone', ['a3'], ['a1', 'a2'], []],
  ['can be mounted by another node too', ['a1', 'a2'], ['a1', 'a2'], []],
])('the directory of a PersistentVolume that %s', (_, tiedTo, names, deleted) => {
  const nodes = names.map((name) => agentNode(name, { marks: undefined }));
  expect(volumesIn([directory], 'a1', { volumes: [volumeOn(tiedTo)], nodes })).toEqual(deleted);
});

test.each([
  ['with its claim', {}, true],
  ['without the claim that has taken the name of its former one', { isReleased: true }, false],
])('a volume is deleted %s', async (_, more, hasClaim) => {
  const inputs = { deleted_volumes: ['pvc-1'], staying: ['s1'] };
  const host = (await nodesOf({ agents: ['a1'], inputs }))('a1');
  const observed = { traces: { volumes: [directory] }, lists: new Map([['s1', [volumeOn(['a1'], more)]]]) };
  const plan = decided(k3sClaimsAbsentStep, observed, host);
  expect(plan).toMatchObject({ actions: [{ deletesData: ['the PersistentVolume pvc-1'] }] });
  const deleted = (path: string, uid: string) => ({
    method: 'DELETE',
    path,
    body: { preconditions: { uid } },
  });
  expect(writesIn(plan)).toMatchObject([
    ...(hasClaim ? [deleted('/api/v1/namespaces/shop/persistentvolumeclaims/data-db-0', 'claim-uid')] : []),
    deleted('/api/v1/persistentvolumes/pvc-1', 'volume-uid'),
  ]);
});

test('only the volumes with a node affinity are pinned', async () => {
  const volume = volumeOn(['a1'], { isReleased: true });
  const pinned = {
    metadata: { name: 'pvc-1', uid: 'volume-uid' },
    spec: {
      claimRef: { namespace: 'shop', name: 'data-db-0', uid: 'claim-uid' },
      capacity: { storage: '10Gi' },
      nodeAffinity: { required: { nodeSelectorTerms: volume.terms } },
    },
    status: { phase: 'Released' },
  };
  const volumes = [pinned, { metadata: { name: 'nfs' }, spec: {} }];
  expect(await readFrom({ '/api/v1/persistentvolumes': volumes }, pinnedVolumes)).toEqual([volume]);
  expect(await readFrom({}, pinnedVolumes)).toBeUndefined();
});

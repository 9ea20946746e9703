import { describe, expect, test } from 'vitest';
import { k3sAppliedManifestsStep } from '../../../src/k3s/manifests/applied-manifests.ts';
import { incompleteManifests } from '../../../src/k3s/manifests/facts/missing-objects.ts';
import { objectHeads, parseManifest } from '../../../src/k3s/manifests/rules/manifest-objects.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { readFrom, type Served } from '../../kubernetes/api-with.ts';
import { actionsIn, decided, nodesOf } from '../rules/inventory-of.ts';

const content = `apiVersion: v1
kind: Namespace
metadata: {name: db}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pg

  # a comment
  namespace: db
spec:
  volumeClaimTemplates:
    - metadata: {name: data}
---
{"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "seed"}, "spec": {"ttlSecondsAfterFinished": 60}}
`;
const local = [{ path: '/infra/db.yaml', content, sha256: 'sum' }];

const resource = (name: string, kind: string, namespaced = true) => ({
  name,
  kind,
  namespaced,
  verbs: ['list'],
});
const statefulSet = { metadata: { namespace: 'db', name: 'pg' } };
const addons = '/apis/k3s.cattle.io/v1/namespaces/kube-system/addons';
const complete: Served = {
  '/api/v1': {
    resources: [
      resource('namespaces', 'Namespace', false),
      resource('persistentvolumeclaims', 'PersistentVolumeClaim'),
    ],
  },
  '/apis/apps/v1': { resources: [resource('statefulsets', 'StatefulSet')] },
  '/apis/batch/v1': { resources: [resource('jobs', 'Job')] },
  '/api/v1/namespaces': [{ metadata: { name: 'db' } }],
  '/api/v1/persistentvolumeclaims': [],
  '/apis/apps/v1/statefulsets': [statefulSet],
  '/apis/batch/v1/jobs': [],
  [addons]: [{ metadata: { name: 'db' }, spec: { checksum: 'sum' } }],
};
const withoutSet = { '/apis/apps/v1/statefulsets': [] };
const read = (served: Served) =>
  readFrom({ ...complete, ...served }, incompleteManifests([{ key: '', read: async () => local }]));

describe('the objects of a manifest', () => {
  test.each<[string, Served]>([
    ['only a finished Job is gone', {}],
    [
      'one has lost the label of k3s',
      { ...withoutSet, '/apis/apps/v1/namespaces/db/statefulsets/pg': statefulSet },
    ],
    ['k3s has yet to apply it', { ...withoutSet, [addons]: [] }],
    ['the API cannot tell', { '/apis/apps/v1': new ApiFailure('unavailable', { status: 503 }) }],
    [
      'another tool has taken over',
      {
        ...withoutSet,
        '/api/v1/namespaces': [
          { metadata: { name: 'db', labels: { 'kustomize.toolkit.fluxcd.io/name': 'apps' } } },
        ],
      },
    ],
  ])('are complete if %s', async (_name, served) => {
    expect(await read(served)).toEqual([]);
  });

  test('are created again after their namespace was deleted, and the plan names the empty claims', async () => {
    const incomplete = await read({ ...withoutSet, '/api/v1/namespaces': [] });
    const states = { manifests: [{ name: 'db.yaml', state: 'applied', reason: '' }] };
    const host = (await nodesOf({ vars: { ansible_check_mode: true, extra_manifests: ['/infra/db.yaml'] } }))(
      's1',
    );
    const plan = decided(k3sAppliedManifestsStep, { local, airgap: [], states, incomplete }, host);
    expect(plan).toMatchObject({
      does: ['apply db.yaml again, to create Namespace db, StatefulSet db/pg, and run the Job seed again'],
      warning: { message: 'new claims are empty: db/data-pg-0' },
    });
    expect(plan).not.toHaveProperty('changesNothing');
    expect(actionsIn(plan).slice(0, 2)).toEqual([
      'reset the checksum of the Addon db',
      'have k3s apply db.yaml',
    ]);
  });

  test('get no new claim where the old one has stayed', async () => {
    const claim = { '/api/v1/namespaces/db/persistentvolumeclaims/data-pg-0': { metadata: {} } };
    expect(await read({ ...withoutSet, ...claim })).toMatchObject([
      { missing: ['StatefulSet db/pg'], newClaims: [] },
    ]);
  });
});

test.each([
  content,
  content.replaceAll('\n', '\r\n'),
  content.trimEnd(),
  `\ufeff${content}`,
  'data: {a: &name web}\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: *name',
  'apiVersion: v1\nkind: List\nmetadata: {name: all}\nitems:\n- {apiVersion: v1, kind: Secret, metadata: {name: a}}\n',
])('the heads of objects have the names that the whole manifest has (%#)', (text) => {
  const namesIn = (objects: ReturnType<typeof objectHeads>) =>
    objects.map(({ kind, namespace, name }) => [kind, namespace, name]);
  expect(namesIn(objectHeads(text))).toEqual(namesIn(parseManifest(text).objects));
  expect(objectHeads(text)).not.toEqual([]);
});
